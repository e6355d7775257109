/**
 * Names of labels, annotations and API groups that other programs depend on. SUC's are those of
 * v0.20; Drover's begin with `drover.io/`.
 */

export const PLAN_API_VERSION = 'upgrade.cattle.io/v1'
export const PLAN_PATH_PREFIX = '/apis/upgrade.cattle.io/v1'

export const plansPath = (namespace: string): string =>
  `${PLAN_PATH_PREFIX}/namespaces/${namespace}/plans`

export const POLICY_PATH_PREFIX = '/apis/drover.io/v1alpha1'

export const policiesPath = (namespace: string): string =>
  `${POLICY_PATH_PREFIX}/namespaces/${namespace}/rolloutpolicies`

export const LABEL_HOSTNAME = 'kubernetes.io/hostname'
export const LABEL_OS = 'kubernetes.io/os'
/** On Jobs and pods: the controller's name. Pods with this label are never drained. */
export const LABEL_CONTROLLER = 'upgrade.cattle.io/controller'
export const LABEL_EXCLUSIVE = 'upgrade.cattle.io/exclusive'
export const LABEL_NODE = 'upgrade.cattle.io/node'
export const LABEL_PLAN = 'upgrade.cattle.io/plan'
export const LABEL_VERSION = 'upgrade.cattle.io/version'
/**
 * On Nodes: the hash of the Plan's last finished run; `disabled` excludes the node. On Jobs: the
 * hash that they were created for.
 */
export const planLabel = (planName: string): string => `plan.upgrade.cattle.io/${planName}`
export const ANNOTATION_TTL = 'upgrade.cattle.io/ttl-seconds-after-finished'
export const ANNOTATION_DIGEST = 'upgrade.cattle.io/digest'

/**
 * Prefix of the labels and annotations that SUC's apply library puts on its Jobs. Without them, SUC
 * would replace a running upgrade Job after a migration back to SUC.
 */
export const OBJECTSET = 'objectset.rio.cattle.io'
/** Label on the Jobs that this library owns. */
export const LABEL_OBJECTSET = `${OBJECTSET}/hash`

/**
 * When Rancher upgrades an imported cluster, it makes every Plan without the label `rancher-managed`
 * require this label, which no node has. It restores only the Plans of its system agent. Source:
 * rancher/rancher, pkg/controllers/management/k3sbasedupgrade/deployPlans.go.
 */
export const LABEL_RANCHER_DISABLE = 'upgrade.cattle.io/disable'
/**
 * Rancher's upgrade Plans require this label. Rancher sets it on an old node when that Node object
 * next changes, which can be minutes after it wrote the Plans. Source: rancher/rancher,
 * pkg/controllers/managementuser/nodesyncer/nodessyncer.go.
 */
export const LABEL_RANCHER_UPGRADE = 'upgrade.cattle.io/kubernetes-upgrade'

/** On kured's DaemonSet: kured's lock. */
export const ANNOTATION_KURED = 'weave.works/kured-node-lock'
/** On Nodes: the node record, see api/state/record.ts. */
export const ANNOTATION_RECORD = 'drover.io/node-upgrade'
/**
 * On Nodes: the request that the policy's hooks acknowledge by writing the same value into their
 * own annotations.
 */
export const ANNOTATION_HOOK = 'drover.io/hook-request'
/** On Nodes that are being upgraded, so that a quorum read can list them cheaply. */
export const LABEL_IN_FLIGHT = 'drover.io/in-flight'
/** On Plans: the Plan's state (api/state/plan-state.ts). */
export const ANNOTATION_PLAN_STATE = 'drover.io/rollout'
/** On Plans: the records of their rollouts (api/state/history.ts). */
export const ANNOTATION_HISTORY = 'drover.io/history'
/**
 * On Jobs and their pods: `<planUID>/<attempt>/<retry value>`. A Job without it does not belong to
 * Drover.
 */
export const ANNOTATION_ATTEMPT = 'drover.io/attempt'
/** On Jobs: the ID of the claim for which the Job was created. */
export const ANNOTATION_CLAIM = 'drover.io/claim'
/** On Drover's helper pods and prepare Jobs: their role, and on some the node and the Plan. */
export const LABEL_ROLE = 'drover.io/role'
/** The role of a pod that prepares a node before its claim. */
export const AHEAD_ROLE = 'prepare-ahead'
export const LABEL_OUR_NODE = 'drover.io/node'
export const LABEL_OUR_PLAN = 'drover.io/plan'
/** On pull pods: a digest of what they pull, and how. */
export const LABEL_PULLS = 'drover.io/pulls'
/** On the pods that check a node for images: the ID of the list, and the number of the attempt. */
export const LABEL_IMAGE_LIST = 'drover.io/image-list'
export const LABEL_IMAGE_ATTEMPT = 'drover.io/image-attempt'
/** On the pods of a supervised upgrade, which run the payload from Drover's image. */
export const ANNOTATION_SUPERVISED = 'drover.io/supervised'
/** The init container of those pods, which copies the binary out of the Plan's image. */
export const COPY_CONTAINER = 'copy-release'

/**
 * Set by operators on a Plan to approve waves of a hash: `<first 8 of the hash>/<wave>`, several
 * separated by commas.
 */
export const ANNOTATION_APPROVE = 'drover.io/approve'
/**
 * Set by operators on a Plan to `none`: the Plan continues although its RolloutPolicy was removed.
 */
export const ANNOTATION_POLICY = 'drover.io/policy'
/**
 * Set by operators on a Plan to `true`, `false` or the reboot's delay: whether its Job may leave a
 * reboot pending.
 */
export const ANNOTATION_REBOOTS = 'drover.io/reboots'
/**
 * Set by operators on a Plan to a version that is to start without its waits. With the suffix
 * `/window`, it still waits for a maintenance window.
 */
export const ANNOTATION_START = 'drover.io/start'
/** Set by operators on a Plan to go back by one release: see api/state/rollback-request.ts. */
export const ANNOTATION_ROLLBACK = 'drover.io/rollback'
/**
 * With the request's `FROM>TO`, it also takes back the releases between them. It is no option of the
 * request, because older controllers reject a Plan with an unknown one.
 */
export const ANNOTATION_ROLLBACK_ALL = 'drover.io/rollback-all'
/**
 * Lets a Plan on a channel roll back to a version that the cluster is not known to have run. The
 * prefix keeps it from those who may write only drover.io/ annotations.
 */
export const ANNOTATION_ALLOW_VERSION = 'rollback.drover.io/allow-version'
/**
 * On a Plan: the releases on the way to its version (api/state/upgrade-path.ts). It decides what nodes
 * install, so it has a prefix of its own too.
 */
export const ANNOTATION_PATH = 'upgrade.drover.io/path'
/** On a Plan: a target whose patches skip the drain (api/state/in-place.ts), and so its budgets. */
export const ANNOTATION_IN_PLACE = 'upgrade.drover.io/in-place'
/** On the Plan of `drover restart`: its nodes (api/state/restart.ts). The prefix has the same purpose. */
export const ANNOTATION_RESTART = 'restart.drover.io/request'
/** On a Plan: a version that is installed even if Helm then deletes CRDs that have objects. */
export const ANNOTATION_ALLOW_CRD_LOSS = 'drover.io/allow-crd-loss'
/** On a Plan: a version, and the images that every node needs for it (api/state/image-list.ts). */
export const ANNOTATION_IMAGES = 'drover.io/images'
/** On a Plan: a version that is installed without the network probe. */
export const ANNOTATION_SKIP_PROBE = 'drover.io/skip-network-probe'
/** Set by operators only. Drover never changes or removes these annotations. */
export const ANNOTATION_PAUSED = 'drover.io/paused'
export const ANNOTATION_RETRY = 'drover.io/retry'
export const ANNOTATION_ABORT = 'drover.io/abort'
export const ANNOTATION_HOLD = 'drover.io/hold'
/** Set by operators on a RolloutPolicy. Each new value sends one test notification. */
export const ANNOTATION_TEST_NOTIFICATION = 'drover.io/test-notification'
/** Set by operators on the Plans' namespace: the cluster's name in notifications. */
export const ANNOTATION_CLUSTER_NAME = 'drover.io/cluster-name'
/** Set by operators to `true` on the Secrets that RolloutPolicies may use. */
export const LABEL_READABLE = 'drover.io/readable'

/**
 * Drover's field manager. In managedFields it owns `spec.unschedulable` while Drover's cordon is in
 * place.
 */
export const FIELD_MANAGER = 'drover'

/** Of `drover upgrade` and `drover rollback`, so that managedFields show who set the version. */
export const COMMAND_FIELD_MANAGER = 'drover-upgrade'
