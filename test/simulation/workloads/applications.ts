/** The applications that a seed chooses from, and how their containers behave. */
import type { Container } from '../../../src/kube/objects/types.ts'
import type { ImageProgram } from '../../../src/sandbox/machines/model.ts'
import type { WorkloadSpec } from '../../../src/sandbox/standard-cluster.ts'
import type { Dice } from '../dice.ts'

export const SERVICE_IMAGE = 'registry.example/service'

export interface Application extends WorkloadSpec {
  readonly trait?:
    | 'AllPodsCrash'
    | 'OnePodCrashes'
    /** The pods of its newest template crash, and the old ones still serve. */
    | 'StuckRollout'
    /** A quota allows no more pods than it has replicas. */
    | 'Quota'
    | 'OptsOut'
}

const NO_SURGE = { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } }
const ON_ONE_NODE = { nodeSelector: { 'kubernetes.io/hostname': 'agent-1' } }

export const applicationsFor = (dice: Dice, nodes: number): readonly Application[] => [
  { name: 'single', replicas: 1 },
  { name: 'several', replicas: dice.int(2, 4) },
  { name: 'large', replicas: 8 },
  {
    name: 'slow',
    replicas: dice.int(1, 2),
    readyAfterMs: dice.pick([30_000, 30_000, 30_000, 150_000]),
  },
  { name: 'min-available', replicas: dice.int(1, 2), minAvailable: 1 },
  { name: 'max-unavailable', replicas: dice.int(1, 3), maxUnavailable: 1 },
  {
    name: 'ask-first',
    replicas: 1,
    ...dice.pick([{ maxUnavailable: 0 }, { minAvailable: '100%' }]),
  },
  { name: 'broken', replicas: dice.int(1, 2), trait: 'AllPodsCrash' },
  { name: 'half-broken', replicas: dice.int(2, 3), trait: 'OnePodCrashes' },
  { name: 'stuck', replicas: dice.int(1, 2), trait: 'StuckRollout' },
  { name: 'quota', replicas: dice.int(1, 2), trait: 'Quota' },
  { name: 'opts-out', replicas: 1, trait: 'OptsOut' },
  {
    name: 'no-surge',
    replicas: dice.int(1, 2),
    strategy: dice.pick([NO_SURGE, { type: 'Recreate' }]),
  },
  { name: 'pinned', replicas: dice.int(1, 2), template: ON_ONE_NODE },
  { name: 'pool', replicas: dice.int(1, 3), template: { nodeSelector: { pool: 'odd' } } },
  { name: 'spread', replicas: nodes + dice.int(-1, 1), spread: true },
  { name: 'stateful', kind: 'StatefulSet', replicas: dice.int(1, 3) },
  { name: 'local', kind: 'StatefulSet', replicas: dice.int(1, 4), localVolume: true },
]

export const serviceContainer = ({ readyAfterMs = 5000 }: Application, tag: string): Container => ({
  name: 'main',
  image: `${SERVICE_IMAGE}:${tag}`,
  readinessProbe: { initialDelaySeconds: readyAfterMs / 1000 },
})

/** The image's tag is the application's trait. No container starts after an upgrade to `badRelease`. */
export function serviceProgram(badRelease: string | undefined): ImageProgram {
  let crashingPod: string | undefined
  return async ({ metadata }, machine, { version, killed, clock, random }) => {
    if (version === 'OnePodCrashes') crashingPod ??= metadata.uid
    if (version === 'AllPodsCrash' || metadata.uid === crashingPod) return 1
    if (machine.running === badRelease && machine.spec.version !== badRelease) return 1
    await new Promise((resolve) => killed.addEventListener('abort', resolve, { once: true }))
    // The pod stays Ready while it shuts down.
    await clock.sleep(random() * 8000)
    return 0
  }
}
