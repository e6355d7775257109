/**
 * One rollout, played again and again, and each time the controller is killed at another of its
 * writes. Random worlds kill controllers, too, but which writes they hit is a matter of luck.
 *
 * Each crash is played once with a restart, and once with a failover. Events and the Lease do not
 * count as writes. Seeds from 10000 are supervised, and those from 20000 prepare nodes ahead.
 */
import { rolloutPolicy } from '../support/policy.ts'
import { missing } from './counters.ts'
import { PHASES } from './phases.ts'
import { ACK_AFTER, ACK_BEFORE, OPS } from './policy-surroundings.ts'
import type { RunResult } from './run.ts'
import { NAMESPACE, type Scenario } from './scenario.ts'
import { OWN_IMAGE_ENV, SUPERVISED_ENV } from './supervision.ts'

const OLD = 'v1.33.3+rke2r1'
const NEW = 'v1.33.4+rke2r1'
const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane'
/** The first server of the supervised rollout, so that a backup Job runs on a member. */
const WITHOUT_ETCD = 'server-3'

/** From this seed on, the same crashes strike a supervised rollout. */
const FIRST_SUPERVISED = 10_000
/** From this one on, it has no gate or hook, which would keep nodes from being prepared ahead. */
const FIRST_AHEAD = 2 * FIRST_SUPERVISED

/**
 * Four seeds for each write, which is counted from 1, as `crashAroundWrite` does. So with the seeds
 * 0 to 3, nobody is killed.
 */
const crashOf = (seed: number) => ({
  write: Math.floor((seed % FIRST_SUPERVISED) / 4),
  isSupervised: seed >= FIRST_SUPERVISED,
  isAhead: seed >= FIRST_AHEAD,
  side: seed % 2 === 0 ? ('crashBefore' as const) : ('crashAfter' as const),
  /** A second controller takes over the lead. Else the killed one comes back. */
  relieved: seed % 4 >= 2,
})

/** What an undisturbed rollout consists of. Without it, there would be nothing to crash at. */
const ROLLOUT = [
  ...['dryRun', 'claim', 'work', 'prepare', 'cordon', 'evict', 'begin', 'run', 'uncordon'].map(
    (what) => `write ${what}`,
  ),
  'hold Complete',
  'seen gate NodeStart',
  'seen gate WaveEnd',
  'seen hook before',
  'seen hook after',
]

const SUPERVISED_ROLLOUT = [...ROLLOUT, 'seen own snapshot', 'seen snapshot on a member']

const AHEAD_ROLLOUT = ['hold Complete', 'seen server prepared ahead', 'seen agent prepared ahead']

interface Undisturbed {
  readonly first: number
  readonly expected: readonly string[]
}

/** The seeds without a crash. Adding 2 gives a second controller. */
export const UNDISTURBED: readonly Undisturbed[] = [
  { first: 0, expected: ROLLOUT },
  { first: 2, expected: ROLLOUT },
  { first: FIRST_SUPERVISED, expected: SUPERVISED_ROLLOUT },
  { first: FIRST_SUPERVISED + 2, expected: SUPERVISED_ROLLOUT },
  { first: FIRST_AHEAD, expected: AHEAD_ROLLOUT },
]

/** What all crash points together have to exercise. */
export const CRASHES = [
  'kill crashBefore',
  'kill crashAfter',
  ...PHASES.map((phase) => `kill × ${phase}`),
  'writes of controller 2',
]

/**
 * The seeds of every crash. None when the rollout breaks a promise or leaves something out even if
 * nobody is killed: `wrong` says what.
 */
export async function crashPoints(
  play: (scenario: Scenario) => Promise<RunResult>,
  rollouts: readonly Undisturbed[] = UNDISTURBED,
): Promise<{ readonly seeds: readonly number[]; readonly wrong: readonly string[] }> {
  const seeds: number[] = []
  for (const { first, expected } of rollouts) {
    const { violations, counters } = await play(crashWorld(first))
    const wrong = [
      ...violations.map(({ message }) => message),
      ...missing(counters, expected).map((what) => `never: ${what}`),
    ]
    if (wrong.length > 0)
      return {
        seeds: [],
        wrong: wrong.map((words) => `seed ${first} (${tellCrash(first)}): ${words}`),
      }
    const writes = counters['writes of controller 1'] ?? 0
    for (let write = 1; write <= writes; write += 1)
      seeds.push(first + 4 * write, first + 4 * write + 1)
  }
  return { seeds: seeds.toSorted((a, b) => a - b), wrong: [] }
}

export function tellCrash(seed: number): string {
  const { write, side, relieved, isSupervised, isAhead } = crashOf(seed)
  const killed =
    write === 0
      ? 'nobody is killed'
      : `killed ${side === 'crashBefore' ? 'before' : 'after'} write ${write}`
  const crash = relieved ? `${killed}, with a second controller` : killed
  if (isAhead) return `prepared ahead, ${crash}`
  return isSupervised ? `supervised, ${crash}` : crash
}

/** The same rollout for every seed, up to the write that the controller does not survive. */
export function crashWorld(seed: number): Scenario {
  const { write, side, relieved, isSupervised, isAhead } = crashOf(seed)
  const supervisedEnv = isAhead ? OWN_IMAGE_ENV : SUPERVISED_ENV
  return {
    seed: 1,
    // Machines and drains take so long that the next leader often finds them in the middle of it.
    machines: (['server', 'agent'] as const).flatMap((role) =>
      [1, 2, 3].map((i) => ({
        name: `${role}-${i}`,
        role,
        version: OLD,
        pullMs: 20_000,
        restartMs: [20_000, 70_000] as const,
        ...(isSupervised && `${role}-${i}` === WITHOUT_ETCD
          ? { roles: ['control-plane' as const] }
          : {}),
      })),
    ),
    workloads: [
      {
        name: 'app',
        replicas: 3,
        spread: true,
        maxUnavailable: 1,
        graceSeconds: 45,
        readyAfterMs: 1_000,
      },
    ],
    plans: [
      plan('server-plan', {
        concurrency: 1,
        nodeSelector: { matchExpressions: [{ key: CONTROL_PLANE, operator: 'Exists' }] },
      }),
      plan('agent-plan', {
        concurrency: 2,
        nodeSelector: { matchExpressions: [{ key: CONTROL_PLANE, operator: 'DoesNotExist' }] },
        prepare: {
          image: 'rancher/rke2-upgrade',
          args: ['prepare', 'server-plan'],
          // Upstream's plain `prepare` gets no Job.
          ...(isAhead ? {} : { envs: [{ name: 'TZ', value: 'UTC' }] }),
        },
      }),
    ],
    policies: isAhead ? [] : [policy],
    surroundings: { gateObjects: ['first'], hooks: 'soon' },
    batches: [],
    leftovers: [],
    eagerOperator: false,
    // That a controller dies is no reason for an upgrade to fail.
    unattended: true,
    secrets: [],
    channels: {},
    controllers: relieved
      ? [
          { skewMs: 0, startMs: 0 },
          { skewMs: 0, startMs: 1_000 },
        ]
      : [{ skewMs: 0, startMs: 0 }],
    splitBrain: false,
    env: {
      SYSTEM_UPGRADE_CONTROLLER_NAME: 'system-upgrade-controller',
      SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: 'system-upgrade',
      SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH: '60',
      DROVER_VERIFY_MIN_READY: '1ms',
      DROVER_LEASE_DURATION: '30s',
      DROVER_LEASE_RENEW_DEADLINE: '20s',
      DROVER_LEASE_RETRY: '5s',
      DROVER_METRICS_ADDRESS: '',
      ...(isSupervised ? supervisedEnv : {}),
    },
    rates: {},
    crashRate: 0,
    // Whoever is relieved comes back when the other one leads.
    happenings: [
      {
        atMs: 0,
        action: {
          do: 'crashAroundWrite',
          controller: 0,
          write,
          side,
          backAfterMs: relieved ? 60_000 : 1_000,
        },
      },
    ],
    calmMs: 0,
  }
}

const plan = (name: string, spec: object): Scenario['plans'][number] => ({
  apiVersion: 'upgrade.cattle.io/v1',
  kind: 'Plan',
  metadata: { name, namespace: NAMESPACE },
  spec: {
    version: NEW,
    serviceAccountName: 'system-upgrade',
    upgrade: { image: 'rancher/rke2-upgrade' },
    tolerations: [{ operator: 'Exists' }],
    drain: { force: true, deleteEmptydirData: true },
    ...spec,
  },
})

const policy: Scenario['policies'][number] = rolloutPolicy({
  soak: '5s',
  waves: [{ name: 'canary', size: 1, soak: '10s' }],
  gates: [
    {
      name: 'first',
      at: ['NodeStart', 'WaveEnd'],
      object: {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        namespace: OPS,
        name: 'first',
        expect: [{ path: '.data.state', operator: 'in', values: ['green'] }],
      },
    },
  ],
  hooks: {
    before: [{ name: 'cmdb', ackAnnotation: ACK_BEFORE }],
    after: [{ name: 'smoke-test', ackAnnotation: ACK_AFTER }],
  },
})
