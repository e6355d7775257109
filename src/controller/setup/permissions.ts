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
  /** What does not work without it. */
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
      why: 'reading Plans, and detecting upgrades by Plans in other namespaces',
    },
    {
      group: 'upgrade.cattle.io',
      resource: 'plans',
      verbs: ['get', 'patch'],
      namespace: ownNamespace,
      why: 'saving rollout state on a Plan, and rereading the Plan before upgrading a server',
    },
    {
      group: 'upgrade.cattle.io',
      resource: 'plans/status',
      verbs: ['patch'],
      namespace: ownNamespace,
      why: "recording the selected nodes and the progress in a Plan's status",
    },
    {
      group: 'drover.io',
      resource: 'rolloutpolicies',
      verbs: ['list', 'watch'],
      namespace: ownNamespace,
      why: 'reading RolloutPolicies',
    },
    {
      group: 'drover.io',
      resource: 'rolloutpolicies/status',
      verbs: ['patch'],
      namespace: ownNamespace,
      why: 'reporting which Plans a RolloutPolicy applies to',
    },
    {
      group: '',
      resource: 'nodes',
      verbs: ['list', 'watch', 'patch'],
      why: 'selecting, cordoning and labeling nodes',
    },
    {
      group: '',
      resource: 'namespaces',
      verbs: ['list', 'watch'],
      why: "reading the namespace's drover.io/hold annotation, identifying the cluster to release channels, and releasing nodes after a Plan's namespace is deleted",
    },
    { group: '', resource: 'pods', verbs: ['list', 'delete'], why: 'draining nodes' },
    {
      group: '',
      resource: 'pods',
      verbs: ['watch'],
      namespace: STATIC_PODS.namespace,
      why: 'checking that etcd and the API server are running again on upgraded RKE2 servers',
    },
    { group: '', resource: 'pods/eviction', verbs: ['create'], why: 'draining nodes' },
    {
      group: 'apps',
      resource: 'daemonsets',
      verbs: ['get'],
      why: "checking during a drain whether a pod's DaemonSet still exists",
    },
    {
      group: 'policy',
      resource: 'poddisruptionbudgets',
      verbs: ['list'],
      why: 'predicting and reporting which PodDisruptionBudgets block a drain',
    },
    {
      group: 'storage.k8s.io',
      resource: 'volumeattachments',
      verbs: ['list'],
      why: 'waiting for volumes to detach, if a RolloutPolicy requires it',
    },
    {
      group: '',
      resource: 'pods',
      verbs: ['create', 'watch'],
      namespace: ownNamespace,
      why: 'pre-pulling images, and checking upgrade pods with a dry run',
    },
    {
      group: '',
      resource: 'pods/log',
      verbs: ['get'],
      namespace: ownNamespace,
      why: 'saving the last log lines of a failed upgrade',
    },
    {
      group: 'batch',
      resource: 'jobs',
      verbs: ['list', 'watch', 'create', 'patch', 'delete'],
      namespace: ownNamespace,
      why: 'running upgrade Jobs',
    },
    {
      group: '',
      resource: 'secrets',
      verbs: ['get', 'list', 'watch'],
      namespace: ownNamespace,
      why: 'detecting changes to Secrets, and reading those that Plans and RolloutPolicies refer to',
    },
    {
      group: 'coordination.k8s.io',
      resource: 'leases',
      verbs: ['create'],
      namespace: ownNamespace,
      why: 'leader election',
    },
    {
      group: 'coordination.k8s.io',
      resource: 'leases',
      verbs: ['get', 'update'],
      namespace: ownNamespace,
      names: [lease],
      why: 'leader election',
    },
    {
      group: 'coordination.k8s.io',
      resource: 'leases',
      verbs: ['get'],
      namespace: NODE_LEASES,
      why: 'checking the heartbeats of nodes',
    },
    {
      group: 'k3s.cattle.io',
      resource: 'etcdsnapshotfiles',
      verbs: ['list'],
      why: 'checking for a recent etcd snapshot, if a RolloutPolicy requires one',
    },
    { group: '', resource: 'events', verbs: ['create', 'patch'], why: 'recording events' },
    {
      group: 'apiextensions.k8s.io',
      resource: 'customresourcedefinitions',
      verbs: ['get', 'patch'],
      names: ['plans.upgrade.cattle.io', 'rolloutpolicies.drover.io'],
      why: 'keeping the CRDs up to date',
    },
  ]
}
