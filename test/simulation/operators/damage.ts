/** Releases that start, and then break the applications or an agent. */
import { whenAborted } from '../../../src/base/abort.ts'
import type { Sandbox } from '../../../src/sandbox/cluster.ts'
import type { ImageProgram, Machine } from '../../../src/sandbox/machines/model.ts'
import type { WorkloadSpec } from '../../../src/sandbox/standard-cluster.ts'
import { pause } from '../../../src/sandbox/timers.ts'
import type { Dice } from '../dice.ts'
import { isServerMachine, type MachineLedger } from './ledger.ts'

/** Drover takes two failing workloads for a fault of the release. */
const APPLICATIONS = ['web', 'api']

export type Harm =
  /** New pods crash on the release. */
  | { readonly kind: 'Applications'; readonly afterMs: number }
  /** An agent reports the release, but is not Ready. */
  | { readonly kind: 'AgentNotReady' }
  /** The agents go silent when a server gets the release. */
  | { readonly kind: 'AgentLost' }

export interface Damage {
  readonly kind: Harm['kind']
  readonly subject: string
  readonly release: string
  /** When the first machine began to install the release. */
  readonly causedAt: number
  readonly from: number
  until?: number
}

export interface Harms {
  readonly byRelease: Map<string, Harm>
  readonly damage: readonly Damage[]
  /** No release that has done harm does so any longer. */
  repair(): void
}

/** With one pod that may not run twice, a drain neither detaches a pod nor waits for another. */
export function drawApplications(dice: Dice): WorkloadSpec[] {
  const home = dice.chance(0.75) ? dice.pick(['server-1', 'agent-1', 'agent-1']) : undefined
  const namespace = dice.pick(['default', 'default', 'kube-system'])
  return APPLICATIONS.map((name) => ({
    name,
    namespace,
    replicas: 1,
    graceSeconds: 1,
    strategy: { type: 'Recreate' },
    template: home === undefined ? {} : { nodeSelector: { 'kubernetes.io/hostname': home } },
  }))
}

export const isUnrepaired = ({ until }: Damage): boolean => until === undefined

export function startHarms(
  sandbox: Sandbox,
  ledger: MachineLedger,
  note: (text: string) => void,
): Harms {
  const { clock, machines } = sandbox
  const byRelease = new Map<string, Harm>()
  const damage: Damage[] = []
  const damageTo = (subject: string): Damage | undefined =>
    damage.find((found) => found.subject === subject && isUnrepaired(found))

  function begin(kind: Harm['kind'], subject: string, release: string): void {
    if (damageTo(subject) !== undefined) return
    const causedAt = ledger.starts.find(({ version }) => version === release)?.at ?? 0
    damage.push({ kind, subject, release, causedAt, from: clock.wall() })
    note(`${release} breaks ${subject} (${kind})`)
  }

  function end(subject: string): void {
    const found = damageTo(subject)
    if (found === undefined) return
    found.until = clock.wall()
    note(`the damage to ${subject} is over`)
  }

  function harmAgent(agent: Machine, release: string): void {
    if (damageTo(agent.name)?.kind === 'AgentLost') return
    agent.trouble.notReady = byRelease.get(release)?.kind === 'AgentNotReady'
    if (agent.trouble.notReady) begin('AgentNotReady', agent.name, release)
    else end(agent.name)
  }

  function loseAgents(release: string): void {
    for (const agent of machines.values()) {
      if (isServerMachine(agent)) continue
      agent.trouble.badRelease = true
      agent.restartService()
      begin('AgentLost', agent.name, release)
    }
  }

  ledger.onChange(({ machine, version }) => {
    if (!isServerMachine(machine)) harmAgent(machine, version)
    else if (byRelease.get(version)?.kind === 'AgentLost') loseAgents(version)
  })
  sandbox.programs.set(
    'registry.example/app',
    applicationProgram(byRelease, {
      onAllDown: (release) => begin('Applications', 'the applications', release),
      onOneUp: () => end('the applications'),
    }),
  )

  function repair(): void {
    for (const { subject, release } of damage.filter(isUnrepaired)) {
      byRelease.delete(release)
      const agent = machines.get(subject)
      if (agent !== undefined) Object.assign(agent.trouble, { notReady: false, badRelease: false })
      // An application is repaired only when its container starts again.
      if (agent !== undefined) end(subject)
    }
  }
  return { byRelease, damage, repair }
}

function applicationProgram(
  byRelease: ReadonlyMap<string, Harm>,
  { onAllDown, onOneUp }: { onAllDown: (release: string) => void; onOneUp: () => void },
): ImageProgram {
  const down = new Set<string | undefined>()
  return async ({ metadata }, { running }, io) => {
    const application = metadata.labels?.['app']
    const harm = byRelease.get(running)
    if (harm?.kind !== 'Applications') {
      down.delete(application)
      onOneUp()
      await whenAborted(io.killed)
      return 0
    }
    await pause(io.clock, down.has(application) ? 0 : harm.afterMs, io.killed)
    if (io.killed.aborted) return 0
    down.add(application)
    if (down.size === APPLICATIONS.length) onAllDown(running)
    return 1
  }
}
