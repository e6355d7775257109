/**
 * Plans and RolloutPolicies in every state, as the controller leaves them in a sandbox, and what
 * GitOps tools are to say about each.
 */
import type { JsonObject } from '../../src/base/json.ts'
import { createWorld } from './controller/harness.ts'
import { agents, agentsOnly, calm, type Story, storyOf } from './controller/story.ts'
import { agentsPolicy } from './policy.ts'
import { HOUR, MINUTE } from './time.ts'

/** `kubectl` and Flux, Fleet, and Argo CD with Drover's health check. */
export interface Said {
  readonly kstatus: 'Current' | 'InProgress' | 'Failed'
  readonly fleet: 'ready' | 'transitioning' | 'error'
  readonly argo: 'Healthy' | 'Progressing' | 'Suspended' | 'Degraded'
}

const DONE: Said = { kstatus: 'Current', fleet: 'ready', argo: 'Healthy' }
const GOES_ON: Said = { kstatus: 'InProgress', fleet: 'transitioning', argo: 'Progressing' }
const ASKED_TO_WAIT: Said = { kstatus: 'Failed', fleet: 'error', argo: 'Suspended' }
const STUCK: Said = { kstatus: 'Failed', fleet: 'error', argo: 'Degraded' }

export interface State {
  readonly said: Said
  /** Brings the Plan `agents`, or the RolloutPolicy `careful`, into the state. */
  readonly tell: (s: Story) => Promise<void>
  readonly kind?: 'RolloutPolicy'
}

const says = (s: Story, reason: string) => (): boolean =>
  s.condition('agents', 'Complete').includes(reason)
const NODES = ['agent-1', 'agent-2', 'agent-3']

/** Opens in three hours, every day. */
const window = (s: Story): object => {
  const at = (hours: number): string =>
    new Date(s.sandbox.clock.wall() + hours * HOUR).toISOString().slice(11, 16)
  const days = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun']
  return { window: { days, startTime: at(3), endTime: at(5), timeZone: 'UTC' } }
}

/** By name, as in `a Plan that is done`. */
export const STATES: Readonly<Record<string, State>> = {
  'no controller has seen yet': {
    said: GOES_ON,
    async tell(s) {
      s.crash()
      await s.apply(agents())
    },
  },
  'waits for its window': {
    said: DONE,
    async tell(s) {
      await s.apply(agents(window(s)))
      await s.until('it waits', says(s, 'Waiting'))
    },
  },
  'waits for its next window, with one node done': {
    said: DONE,
    async tell(s) {
      await s.apply(agents())
      await s.until('one is done', () => NODES.some((node) => s.label(node) !== undefined))
      await s.patchPlan('agents', window(s))
      await s.until('it waits', says(s, 'Waiting'))
    },
  },
  'waits for a Plan that waits for its window': {
    said: DONE,
    async tell(s) {
      await s.apply(agents(window(s), {}, 'servers'))
      await s.apply(
        agents({ prepare: { image: 'rancher/rke2-upgrade', args: ['prepare', 'servers'] } }),
      )
      await s.until('it waits', says(s, 'WaitingForPlan'))
      await s.wait(MINUTE)
    },
  },
  'waits for the end of a freeze': {
    said: DONE,
    async tell(s) {
      await s.apply(
        agentsPolicy({
          exclusions: [
            { from: '2000-01-01T00:00:00Z', to: '2100-01-01T00:00:00Z', reason: 'freeze' },
          ],
        }),
      )
      await s.apply(agents())
      await s.until('it waits', says(s, 'Excluded'))
    },
  },
  'gets no answer from its channel': {
    // Fleet takes SUC's reason `Error` for an error.
    said: { ...GOES_ON, fleet: 'error' },
    async tell(s) {
      await s.apply(agents({ version: null, channel: 'https://channels.example/stable' }))
      await s.until('it is reported', () =>
        s.condition('agents', 'LatestResolved').startsWith('False'),
      )
    },
  },
  'upgrades a node': {
    said: GOES_ON,
    async tell(s) {
      await s.apply(agents())
      await s.until('a node is away', () => s.jobs().some(({ status }) => status?.active === 1))
    },
  },
  'waits for approval': {
    said: ASKED_TO_WAIT,
    async tell(s) {
      await s.apply(agentsPolicy({ waves: [{ name: 'canary', size: 1, approval: 'Manual' }] }))
      await s.apply(agents())
      await s.until('it waits', says(s, 'AwaitingApproval'))
    },
  },
  'is paused': {
    said: ASKED_TO_WAIT,
    async tell(s) {
      await s.apply(agents({}, { 'drover.io/paused': 'incident 7' }))
      await s.until('it waits', says(s, 'Paused'))
    },
  },
  'failed on a node': {
    said: STUCK,
    async tell(s) {
      for (const machine of s.sandbox.machines.values()) machine.trouble.programFailures = 3
      await s.apply(agents())
      await s.until('it failed', says(s, 'JobFailed'))
    },
  },
  'is not valid': {
    said: STUCK,
    async tell(s) {
      await s.apply(agents({ postCompleteDelay: '-1s' }))
      await s.until('it is refused', () => s.condition('agents', 'Validated').startsWith('False'))
    },
  },
  'is done': {
    said: DONE,
    async tell(s) {
      await s.apply(agents())
      await s.until('it is done', () => s.complete('agents'))
    },
  },
  'is done, and soaks its version': {
    said: GOES_ON,
    async tell(s) {
      await s.apply(agentsPolicy({ release: { soak: '1h' } }))
      await s.apply(agents())
      await s.until('it is done', () => s.complete('agents'))
    },
  },
  'has a soak, and waits for its window': {
    said: GOES_ON,
    async tell(s) {
      await s.apply(agentsPolicy({ release: { soak: '1h' } }))
      await s.apply(agents(window(s)))
      await s.until('it waits', says(s, 'Waiting'))
    },
  },
  'was edited after it was done': {
    said: GOES_ON,
    async tell(s) {
      await s.apply(agents())
      await s.until('it is done', () => s.complete('agents'))
      s.crash()
      await s.patchPlan('agents', { version: 'v1.33.5+rke2r1' })
    },
  },
  'governs a Plan': {
    kind: 'RolloutPolicy',
    said: DONE,
    async tell(s) {
      await s.apply(agentsPolicy({}))
      await s.apply(agents())
      await s.until('it is in force', () => policyReady(s).startsWith('True InForce'))
    },
  },
  'cannot be read': {
    kind: 'RolloutPolicy',
    said: STUCK,
    async tell(s) {
      await s.apply(agentsPolicy({ windows: [{ start: '0 22 * * Saturdays', duration: '6h' }] }))
      await s.until('it is reported', () => policyReady(s).startsWith('False PolicyUnreadable'))
    },
  },
  'conflicts with another': {
    kind: 'RolloutPolicy',
    said: STUCK,
    async tell(s) {
      await s.apply(agentsPolicy({}))
      await s.apply(agentsPolicy({}, 'other'))
      await s.apply(agents())
      await s.until('it is reported', () => policyReady(s).startsWith('False PolicyConflict'))
    },
  },
}

interface Conditioned {
  readonly status?: {
    readonly conditions?: readonly {
      readonly type: string
      readonly status: string
      readonly reason: string
    }[]
  }
}

function policyReady(s: Story): string {
  const found = s.sandbox.server.peek('rolloutpolicies.drover.io', 'careful', 'system-upgrade') as
    | Conditioned
    | undefined
  const ready = found?.status?.conditions?.find(({ type }) => type === 'Ready')
  return ready === undefined ? '' : `${ready.status} ${ready.reason}`
}

/** Returns the object in this state, from a cluster of its own on virtual time. */
export async function reach({ kind, tell }: State): Promise<JsonObject> {
  const world = await createWorld({ cluster: agentsOnly, sandbox: calm })
  try {
    const story = storyOf(world)
    await story.begin()
    await tell(story)
    const [resource, name] =
      kind === 'RolloutPolicy'
        ? ['rolloutpolicies.drover.io', 'careful']
        : ['plans.upgrade.cattle.io', 'agents']
    return structuredClone(
      world.sandbox.server.peek(resource, name, 'system-upgrade'),
    ) as unknown as JsonObject
  } finally {
    await world.stop()
  }
}
