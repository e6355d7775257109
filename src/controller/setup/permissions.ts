import { ADD_ON_NAMESPACE, WORKLOAD_KINDS } from '../gather/workloads.ts'
import { STATIC_PODS } from '../watch/static-pods.ts'

/**
 * Verbs that the controller needs on one kind of resource. Tests check that the manifests grant
 * exactly these permissions.
 */
export interface Permission {
  /** API group; empty = core. */
  readonly group: string
  /** Plural, with `/subresource` for a subresource. */
  readonly resource: string
  readonly verbs: readonly Verb[]
  /** Undefined for all namespaces, and for resources without a namespace. */
  readonly namespace?: string
  /** Only objects of these names. */
  readonly names?: readonly string[]
  /** What it is needed for. Logged when it is missing. */
  readonly why: string
}

export type Verb = 'get' | 'list' | 'watch' | 'create' | 'update' | 'patch' | 'delete'

/** Where kubelets renew their Leases. */
const NODE_LEASES = 'kube-node-lease'

/**
 * The permissions that the controller needs in every cluster, beyond those that every account has:
 * Kubernetes lets each account query its own permissions (ClusterRole `system:basic-user`). Two
 * more are needed only in some: locking kured (manifests/components/kured), and creating the CRDs
 * where they are not installed with the controller, as under Rancher's chart.
 * @param ownNamespace the controller's namespace, which also contains the Plans that it manages
 * @param lease the name of its Lease
 */
export function neededPermissions(ownNamespace: string, lease: string): readonly Permission[] {
  return [
    {
      group: 'upgrade.cattle.io',
      resource: 'plans',
      verbs: ['list', 'watch'],
      why: 'needed to read Plans, and to detect upgrades by Plans in other namespaces',
    },
    {
      group: 'upgrade.cattle.io',
      resource: 'plans',
      verbs: ['get', 'patch'],
      namespace: ownNamespace,
      why:
        'needed to save the state of a rollout in an annotation of the Plan, and to ' +
        'reread the Plan before upgrading a control-plane node',
    },
    {
      group: 'upgrade.cattle.io',
      resource: 'plans/status',
      verbs: ['patch'],
      namespace: ownNamespace,
      why: "needed to record the selected nodes and the progress in a Plan's status",
    },
    {
      group: 'drover.io',
      resource: 'rolloutpolicies',
      verbs: ['list', 'watch'],
      namespace: ownNamespace,
      why: 'needed to read RolloutPolicies',
    },
    {
      group: 'drover.io',
      resource: 'rolloutpolicies/status',
      verbs: ['patch'],
      namespace: ownNamespace,
      why: 'needed to report which Plans a RolloutPolicy applies to',
    },
    {
      group: '',
      resource: 'nodes',
      verbs: ['list', 'watch', 'patch'],
      why: 'needed to select, cordon and label nodes',
    },
    {
      group: '',
      resource: 'namespaces',
      verbs: ['list', 'watch'],
      why:
        "needed to read the annotation drover.io/hold on the controller's namespace, " +
        "to read the cluster ID that is sent to release channels, and to detect that a Plan's " +
        'namespace was deleted',
    },
    { group: '', resource: 'pods', verbs: ['list', 'delete'], why: 'needed to drain nodes' },
    {
      group: '',
      resource: 'pods',
      verbs: ['watch'],
      namespace: STATIC_PODS.namespace,
      why:
        'needed to check that etcd and the API server are running again on upgraded RKE2 ' +
        'control-plane nodes',
    },
    {
      group: 'batch',
      resource: 'jobs',
      verbs: ['list'],
      namespace: ADD_ON_NAMESPACE,
      why: 'needed to report charts that an upgrade breaks',
    },
    {
      group: '',
      resource: 'events',
      verbs: ['list'],
      namespace: ADD_ON_NAMESPACE,
      why: 'needed to see that a release changes no chart, instead of waiting for five minutes',
    },
    ...WORKLOAD_KINDS.map(
      (kind): Permission => ({
        group: 'apps',
        resource: `${kind.toLowerCase()}s`,
        verbs: ['list'],
        why: 'needed to report workloads that an upgrade breaks',
      }),
    ),
    {
      group: 'apps',
      resource: 'replicasets',
      verbs: ['list'],
      why: 'needed to protect ReplicaSets that have no Deployment',
    },
    {
      group: '',
      resource: 'pods',
      verbs: ['patch'],
      why: "needed to start the replacement of a Deployment's only pod before its eviction",
    },
    {
      group: '',
      resource: 'services',
      verbs: ['list'],
      why: 'needed to check that a pod keeps its traffic while its replacement starts',
    },
    { group: '', resource: 'pods/eviction', verbs: ['create'], why: 'needed to drain nodes' },
    {
      group: 'apps',
      resource: 'daemonsets',
      verbs: ['get'],
      why: "needed to check during a drain whether a pod's DaemonSet still exists",
    },
    {
      group: 'policy',
      resource: 'poddisruptionbudgets',
      verbs: ['list'],
      why: 'needed to predict and report which PodDisruptionBudgets block a drain',
    },
    {
      group: 'storage.k8s.io',
      resource: 'volumeattachments',
      verbs: ['list'],
      why: 'needed to wait for volumes to detach, if a RolloutPolicy requires it',
    },
    {
      group: '',
      resource: 'pods',
      verbs: ['create', 'watch'],
      namespace: ownNamespace,
      why: 'needed to pre-pull images, and to validate upgrade pods with a server-side dry run',
    },
    {
      group: '',
      resource: 'pods/log',
      verbs: ['get'],
      namespace: ownNamespace,
      why: 'needed to save the last log lines of a failed upgrade',
    },
    {
      group: 'batch',
      resource: 'jobs',
      verbs: ['list', 'watch', 'create', 'patch', 'delete'],
      namespace: ownNamespace,
      why: 'needed to run upgrade Jobs',
    },
    {
      group: '',
      resource: 'secrets',
      verbs: ['get', 'list', 'watch'],
      namespace: ownNamespace,
      why:
        'needed to detect changes to Secrets, and to read those that Plans and ' +
        'RolloutPolicies refer to',
    },
    {
      group: 'coordination.k8s.io',
      resource: 'leases',
      verbs: ['create'],
      namespace: ownNamespace,
      why: 'needed for leader election',
    },
    {
      group: 'coordination.k8s.io',
      resource: 'leases',
      verbs: ['get', 'update'],
      namespace: ownNamespace,
      names: [lease],
      why: 'needed for leader election',
    },
    {
      group: 'coordination.k8s.io',
      resource: 'leases',
      verbs: ['get'],
      namespace: NODE_LEASES,
      why: 'needed to read node Leases to check that nodes are responding',
    },
    {
      group: 'coordination.k8s.io',
      resource: 'leases',
      verbs: ['watch'],
      namespace: NODE_LEASES,
      why: "needed to see a node's heartbeat at once, instead of within five seconds",
    },
    {
      group: 'k3s.cattle.io',
      resource: 'etcdsnapshotfiles',
      verbs: ['list'],
      why: 'needed to check for a recent etcd snapshot, if a RolloutPolicy requires one',
    },
    {
      group: '',
      resource: 'events',
      verbs: ['create', 'patch'],
      why: 'needed to record events',
    },
    {
      group: 'apiextensions.k8s.io',
      resource: 'customresourcedefinitions',
      verbs: ['get', 'patch'],
      names: ['plans.upgrade.cattle.io', 'rolloutpolicies.drover.io'],
      why: 'needed to keep the CRDs up to date',
    },
    {
      group: 'apiextensions.k8s.io',
      resource: 'customresourcedefinitions',
      verbs: ['list'],
      why: 'needed to record the bundled CRDs before an upgrade, so that a rollback deletes none',
    },
  ]
}
