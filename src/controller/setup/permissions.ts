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
 * @param own the controller's namespace, which is that of the Plans it acts on
 * @param lease the name of its Lease
 */
export function neededPermissions(own: string, lease: string): readonly Permission[] {
  return [
    {
      group: 'upgrade.cattle.io',
      resource: 'plans',
      verbs: ['list', 'watch'],
      why: 'reading Plans; slots are counted over all namespaces',
    },
    {
      group: 'upgrade.cattle.io',
      resource: 'plans',
      verbs: ['get', 'patch'],
      namespace: own,
      why: "remembering a rollout in the Plan's annotation, and looking at the Plan again before a server is started",
    },
    {
      group: 'upgrade.cattle.io',
      resource: 'plans/status',
      verbs: ['patch'],
      namespace: own,
      why: 'claiming nodes and reporting',
    },
    {
      group: 'drover.io',
      resource: 'rolloutpolicies',
      verbs: ['list', 'watch'],
      namespace: own,
      why: 'reading RolloutPolicies',
    },
    {
      group: 'drover.io',
      resource: 'rolloutpolicies/status',
      verbs: ['patch'],
      namespace: own,
      why: 'saying what a RolloutPolicy governs',
    },
    {
      group: '',
      resource: 'nodes',
      verbs: ['list', 'watch', 'patch'],
      why: 'choosing, cordoning and labelling nodes',
    },
    {
      group: '',
      resource: 'namespaces',
      verbs: ['list', 'watch'],
      why: 'reading annotation drover.io/hold of the namespace and the cluster ID for release channels, and finding nodes that a deleted namespace has left',
    },
    { group: '', resource: 'pods', verbs: ['list', 'delete'], why: 'draining nodes' },
    {
      group: '',
      resource: 'pods',
      verbs: ['watch'],
      namespace: STATIC_PODS.namespace,
      why: 'seeing etcd and the API server of each RKE2 server come back',
    },
    { group: '', resource: 'pods/eviction', verbs: ['create'], why: 'draining nodes' },
    {
      group: 'apps',
      resource: 'daemonsets',
      verbs: ['get'],
      why: 'draining nodes: the pods of a DaemonSet that is gone need force',
    },
    {
      group: 'policy',
      resource: 'poddisruptionbudgets',
      verbs: ['list'],
      why: 'forecasting drains and naming what blocks them',
    },
    {
      group: 'storage.k8s.io',
      resource: 'volumeattachments',
      verbs: ['list'],
      why: 'waiting for volumes to be detached, where a RolloutPolicy asks for it',
    },
    {
      group: '',
      resource: 'pods',
      verbs: ['create', 'watch'],
      namespace: own,
      why: 'pulling images ahead and trying apply pods',
    },
    {
      group: '',
      resource: 'pods/log',
      verbs: ['get'],
      namespace: own,
      why: 'keeping the last lines of a failed upgrade',
    },
    {
      group: 'batch',
      resource: 'jobs',
      verbs: ['list', 'watch', 'create', 'patch', 'delete'],
      namespace: own,
      why: 'running upgrades',
    },
    {
      group: '',
      resource: 'secrets',
      verbs: ['get', 'list', 'watch'],
      namespace: own,
      why: "following the Plans' Secrets; only those named in a Plan, or in a RolloutPolicy for a webhook or a gate, are read whole",
    },
    {
      group: 'coordination.k8s.io',
      resource: 'leases',
      verbs: ['create'],
      namespace: own,
      why: 'electing a leader',
    },
    {
      group: 'coordination.k8s.io',
      resource: 'leases',
      verbs: ['get', 'update'],
      namespace: own,
      names: [lease],
      why: 'electing a leader',
    },
    {
      group: 'coordination.k8s.io',
      resource: 'leases',
      verbs: ['get'],
      namespace: NODE_LEASES,
      why: "seeing a node's heartbeat",
    },
    {
      group: 'k3s.cattle.io',
      resource: 'etcdsnapshotfiles',
      verbs: ['list'],
      why: 'looking for a recent etcd snapshot, where a RolloutPolicy asks for it',
    },
    { group: '', resource: 'events', verbs: ['create', 'patch'], why: 'events on Plans and nodes' },
    {
      group: 'apiextensions.k8s.io',
      resource: 'customresourcedefinitions',
      verbs: ['get', 'patch'],
      names: ['plans.upgrade.cattle.io', 'rolloutpolicies.drover.io'],
      why: 'keeping the CRDs up to date',
    },
  ]
}
