/** The applications that a seed chooses from. */
import type { Container } from '../../../src/kube/objects/types.ts'
import type { WorkloadSpec } from '../../../src/sandbox/standard-cluster.ts'
import type { Dice } from '../dice.ts'

export const SERVICE_IMAGE = 'registry.example/service'

export interface Dependency {
  readonly application: string
  readonly when: 'AtStart' | 'Always'
  readonly otherwise: 'NotReady' | 'Crashes'
}

export interface Application extends WorkloadSpec {
  readonly needs?: Dependency
  readonly trait?:
    | 'AllPodsCrash'
    | 'OnePodCrashes'
    /** The pods of its newest template crash, and the old ones still serve. */
    | 'StuckRollout'
    /** One quota allows these applications no more pods than they have replicas. */
    | 'Quota'
    | 'OptsOut'
    /** Only the pod with the lock is Ready. It keeps the lock until it is gone. */
    | 'ReadyAsLeader'
    | 'HostPort'
    /** It does not declare its host port, and exits if that is in use. */
    | 'BindsPort'
    | 'RunByOperator'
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

export const OPERATED_DATABASE: Application = {
  name: 'operated',
  replicas: 1,
  trait: 'RunByOperator',
  template: {
    ...ON_ONE_NODE,
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'operated' } }],
  },
}

/** Those whose replacement can depend on the old pod, or on the drained node. */
export const entangledApplicationsFor = (dice: Dice, nodes: number): readonly Application[] => [
  OPERATED_DATABASE,
  { name: 'database', kind: 'StatefulSet', replicas: 1, localVolume: true },
  { name: 'leader', replicas: dice.pick([1, 1, 2]), trait: 'ReadyAsLeader' },
  { name: 'host-port', replicas: dice.int(1, nodes), trait: 'HostPort' },
  {
    name: 'binds-port',
    replicas: dice.int(1, 2),
    trait: 'BindsPort',
    template: { hostNetwork: true },
  },
  { name: 'same-quota', replicas: dice.int(1, 2), trait: 'Quota' },
  {
    name: 'skew',
    replicas: dice.int(1, nodes),
    template: {
      topologySpreadConstraints: [
        {
          maxSkew: 1,
          topologyKey: dice.pick(['kubernetes.io/hostname', 'pool']),
          whenUnsatisfiable: 'DoNotSchedule',
          labelSelector: { matchLabels: { app: 'skew' } },
        },
      ],
    },
  },
]

/** An application needs only an earlier one, so there is no cycle. */
export const withDependencies = (dice: Dice, applications: readonly Application[]): Application[] =>
  applications.map((application, index) => {
    if (index === 0 || dice.chance(0.5)) return application
    const needs: Dependency = {
      application: dice.pick(applications.slice(0, index)).name,
      when: dice.pick(['AtStart', 'Always']),
      otherwise: dice.pick(['NotReady', 'Crashes']),
    }
    return { ...application, needs }
  })

export const hasHiddenDependency = ({ needs, trait }: Application): boolean =>
  needs !== undefined || trait === 'ReadyAsLeader' || trait === 'BindsPort'

export const serviceContainer = (
  { readyAfterMs = 5000, trait }: Application,
  tag: string,
): Container => ({
  name: 'main',
  image: `${SERVICE_IMAGE}:${tag}`,
  readinessProbe: { initialDelaySeconds: readyAfterMs / 1000 },
  ...(trait === 'HostPort' ? { ports: [{ containerPort: 80, hostPort: 80 }] } : {}),
})
