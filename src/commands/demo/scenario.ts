/** What the demo upgrades: the Plans of the RKE2 documentation, workloads, and shortened times. */
import { formatPlanState } from '../../api/memory.ts'
import type { JsonObject } from '../../base/json.ts'

export const NAMESPACE = 'system-upgrade'
/** Name of the context in the kubeconfig. */
export const CLUSTER = 'sandbox'
export const SERVERS = 3
export const AGENTS = 5
export const FROM = 'v1.33.4+rke2r1'
export const TARGET = 'v1.33.5+rke2r1'
export const PLANS = { server: 'server-plan', agent: 'agent-plan' } as const

/** The workload whose PodDisruptionBudget blocks a drain until it has a second healthy replica. */
export const BLOCKING_WORKLOAD = 'ledger'
const WORKER_LABEL = 'node-role.kubernetes.io/worker'

/**
 * The Plans for servers and agents from examples/rke2/by-channel.yaml, with the demo's channel.
 * The agents are drained and upgraded two at a time, so that there is more to see.
 */
export function plans(channel: string) {
  const image = 'rancher/rke2-upgrade'
  const common = { serviceAccountName: 'system-upgrade', upgrade: { image }, channel }
  return [
    plan(PLANS.server, {
      concurrency: 1,
      cordon: true,
      nodeSelector: {
        matchExpressions: [
          { key: 'node-role.kubernetes.io/control-plane', operator: 'In', values: ['true'] },
        ],
      },
      tolerations: [
        'CriticalAddonsOnly',
        'node-role.kubernetes.io/control-plane',
        'node-role.kubernetes.io/etcd',
      ].map((key) => ({
        key,
        operator: 'Exists',
      })),
      ...common,
    }),
    plan(PLANS.agent, {
      concurrency: 2,
      cordon: true,
      drain: { force: true },
      nodeSelector: {
        matchExpressions: ['control-plane', 'etcd'].map((role) => ({
          key: `node-role.kubernetes.io/${role}`,
          operator: 'DoesNotExist',
        })),
      },
      prepare: { image, args: ['prepare', PLANS.server] },
      ...common,
    }),
  ]
}

function plan(name: string, spec: JsonObject) {
  return {
    apiVersion: 'upgrade.cattle.io/v1',
    kind: 'Plan',
    metadata: { name, namespace: NAMESPACE },
    spec,
  }
}

/**
 * The Plans' persisted state, with the durations of an earlier upgrade: 2 s to drain a node and 5 s
 * to upgrade it. Without it, the view would estimate the times of real machines.
 */
export const PLAN_STATE = formatPlanState({
  v: 1,
  upgrades: { hash: 'before', took: [[2, 5]], earlier: [], pullSeconds: 1 },
})

/** The workloads select the agents by these labels. */
export const AGENT_LABELS = { [WORKER_LABEL]: 'true' } as const

/**
 * `ledger` has one replica and a budget that requires one, so its node cannot be drained until
 * another replica is added.
 */
export const WORKLOADS = [
  {
    name: 'shop',
    replicas: 6,
    minAvailable: 4,
    readyAfterMs: 1000,
    graceSeconds: 1,
    template: { nodeSelector: AGENT_LABELS },
  },
  {
    name: 'search',
    replicas: 3,
    maxUnavailable: 2,
    readyAfterMs: 1000,
    graceSeconds: 1,
    template: { nodeSelector: AGENT_LABELS },
  },
  {
    name: BLOCKING_WORKLOAD,
    replicas: 1,
    minAvailable: 1,
    readyAfterMs: 1000,
    graceSeconds: 1,
    template: { nodeSelector: AGENT_LABELS },
  },
  { name: 'node-exporter', kind: 'DaemonSet', replicas: 1 },
] as const

/** With this seed the drain is blocked in the middle of the rollout, while other nodes continue. */
export const SEED = 1

/** How long the blocked drain is shown before the demo adds a replica. */
export const BLOCKED_FOR_MS = 3000

/** Times of the simulated machines in milliseconds, much shorter than real ones. */
export const HEARTBEAT_MS = 1000
export const MACHINE = {
  pullMs: 500,
  restartMs: [500, 1500],
  replaceMs: [300, 1000],
  lateReplaceMs: 500,
  bootMs: [2000, 5000],
} as const

/** The controller's environment. SHORTENED lists everything that differs from the defaults. */
export const ENVIRONMENT: Readonly<Record<string, string>> = {
  SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: NAMESPACE,
  DROVER_VERIFY_MIN_READY: '1s',
  DROVER_STATUS_DELAY: '500ms',
  DROVER_METRICS_ADDRESS: '',
}

/** Printed at the start, so that these times are not mistaken for real ones. */
export const SHORTENED: readonly string[] = [
  'a node must be Ready for 1 s after its upgrade instead of 10 s (DROVER_VERIFY_MIN_READY)',
  "a Plan's status is updated within 0.5 s instead of 25 s (DROVER_STATUS_DELAY)",
  'simulated machines send a heartbeat every 1 s instead of 10 s, pull an image in 0.5 s, ' +
    'and restart in 0.5 to 1.5 s',
]
