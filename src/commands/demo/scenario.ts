/** What the demo upgrades: the Plans of the RKE2 documentation, workloads, and shortened times. */
import { END_OF_LIFE } from '../../api/releases/end-of-life.ts'
import { formatPlanState } from '../../api/state/plan-state.ts'
import type { JsonObject } from '../../base/json.ts'
import { SETTINGS_CONFIG_MAP } from '../install/manifest.ts'
import { withFirstSettings } from '../install/objects.ts'

export const NAMESPACE = 'system-upgrade'
/** Name of the context in the kubeconfig. */
export const CLUSTER = 'sandbox'
export const SERVERS = 3
export const AGENTS = 5

/** The newest minor version that Drover knows, which is the last to reach its end of life. */
export const DEMO_MINOR = `v1.${Math.max(...END_OF_LIFE.map(({ minor }) => minor))}`
export const FROM = `${DEMO_MINOR}.1+rke2r1`
/** Does not start on the simulated machines. That says nothing about a real release of this name. */
export const BAD_RELEASE = `${DEMO_MINOR}.2+rke2r1`
export const TARGET = `${DEMO_MINOR}.3+rke2r1`
/** What the channels offer after the demo. */
export const NEXT_VERSION = `${DEMO_MINOR}.4+rke2r1`

export const PLANS = { server: 'server-plan', agent: 'agent-plan' } as const

const WORKER_LABEL = 'node-role.kubernetes.io/worker'

/**
 * The Plans for servers and agents from examples/rke2/by-channel.yaml, with the demo's release.
 * The agents are drained and upgraded two at a time, so that there is more to see.
 */
export function plans(release: { readonly channel: string } | { readonly version: string }) {
  const image = 'rancher/rke2-upgrade'
  const common = { serviceAccountName: 'system-upgrade', upgrade: { image }, ...release }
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
 * The Plans' state, with the durations of an earlier upgrade: 3 s to drain a node and 8 s
 * to upgrade it. Without it, the view would estimate the times of real machines.
 */
export const PLAN_STATE = formatPlanState({
  v: 1,
  upgrades: { hash: 'before', took: [[3, 8]], earlier: [], pullSeconds: 1 },
})

/** The workloads select the agents by these labels. */
export const AGENT_LABELS = { [WORKER_LABEL]: 'true' } as const

const ON_AGENTS = {
  readyAfterMs: 1000,
  graceSeconds: 1,
  template: { nodeSelector: AGENT_LABELS },
} as const

/** A plain drain would interrupt `ledger`, which has one replica and no PodDisruptionBudget. */
export const APPLICATIONS = [
  { ...ON_AGENTS, name: 'shop', replicas: 4, maxUnavailable: 2 },
  { ...ON_AGENTS, name: 'ledger', replicas: 1 },
] as const

export const WORKLOADS = [
  ...APPLICATIONS,
  // The network probe needs it.
  {
    name: 'coredns',
    namespace: 'kube-system',
    labels: { 'k8s-app': 'kube-dns' },
    replicas: 2,
    spread: true,
    readyAfterMs: 1000,
    graceSeconds: 1,
  },
  { name: 'node-exporter', kind: 'DaemonSet', replicas: 1 },
] as const

export const SEED = 1

/** How long the rolled-back node is shown before the good release follows. */
export const READING_MS = 14_000

/** About half of the demo's simulated time. It is less than a Lease lasts, for other commands. */
export const TIME_LAPSE_MS = 70_000

/** Times of the simulated machines in milliseconds, much shorter than real ones. */
export const HEARTBEAT_MS = 1000
export const MACHINE = {
  pullMs: 500,
  restartMs: [500, 1500],
  replaceMs: [300, 1000],
  lateReplaceMs: 500,
  bootMs: [2000, 5000],
} as const

type Variables = Readonly<Record<string, string>>

const FIRST_SETTINGS = withFirstSettings({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name: SETTINGS_CONFIG_MAP },
})['data'] as Variables

export const DROVER_IMAGE = 'drover'

/** The settings of a first `drover install`, for a controller that has no pod. */
export const ENVIRONMENT: Variables = {
  ...FIRST_SETTINGS,
  SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: NAMESPACE,
  DROVER_SUPERVISE_IMAGE: DROVER_IMAGE,
}

/** Shorter than the defaults, so that the demo ends in about a minute. */
export const SHORT_WAITS = {
  controller: { DROVER_VERIFY_MIN_READY: '1s', DROVER_STATUS_DELAY: '500ms' },
  payload: { DROVER_PAYLOAD_STABLE: '1s', DROVER_PAYLOAD_DOWN: '4s' },
} as const
