/**
 * The Plan's CustomResourceDefinition: all fields of SUC v0.20, and status fields that Drover adds
 * for users. It accepts and prunes the same fields as SUC's. `node tools/write-manifests.js` writes
 * `crds/upgrade.cattle.io_plans.yaml` from it.
 */
import {
  atomicObject,
  integer,
  intOrText,
  list,
  object,
  text,
  textMap,
  trueOrFalse,
} from '../schema/crd-parts.ts'
import { container, labelSelector } from './crd-container.ts'
import { statusInCRD } from './status.ts'

const DAYS = (
  '0 su sun sunday 1 mo mon monday 2 tu tue tuesday 3 we wed wednesday ' +
  '4 th thu thursday 5 fr fri friday 6 sa sat saturday'
).split(' ')

const drain = object(
  'Drains each node before its upgrade, with the same options as kubectl ' +
    'drain. If unset, nodes are not drained.',
  {
    timeout: intOrText(
      'Time limit for one attempt to drain a node, as a duration such as 15m or an integer ' +
        "in nanoseconds. A drain that times out is retried until the upgrade Job's backoff " +
        'limit or deadline is reached. If unset or 0, there is no time limit.',
    ),
    gracePeriod: integer(
      'Number of seconds that each evicted pod has to terminate gracefully. If unset or ' +
        "negative, the pod's own grace period applies.",
      'int32',
    ),
    deleteEmptydirData: trueOrFalse(
      'Whether to evict pods that use emptyDir volumes, which deletes their data. If false, ' +
        'such pods block the drain. Cannot be combined with deleteLocalData. Defaults to true.',
    ),
    deleteLocalData: trueOrFalse('Older name of deleteEmptydirData. Set only one of the two.'),
    ignoreDaemonSets: trueOrFalse(
      'Whether to ignore pods that are managed by a DaemonSet. If false, such ' +
        'pods block the drain. Defaults to true.',
    ),
    force: trueOrFalse(
      'Whether to evict pods that are not managed by a controller, and so will not be ' +
        'recreated. If false, such pods block the drain. Defaults to false.',
    ),
    disableEviction: trueOrFalse(
      'If true, pods are deleted instead of evicted, which bypasses ' +
        'PodDisruptionBudgets. Defaults to false.',
    ),
    skipWaitForDeleteTimeout: integer(
      "The drain stops waiting for a terminating pod once the pod's deletionTimestamp is " +
        'more than this many seconds in the past. If unset or 0, the drain keeps waiting.',
    ),
    podSelector: labelSelector(
      'Limits the drain to pods that match this label selector. Defaults to all pods.',
    ),
  },
)

const window = object(
  'Maintenance window in which node upgrades can start. An upgrade Job that is still running ' +
    'when the window closes is allowed to finish. If unset, upgrades can start at any time.',
  {
    days: list(
      'Days of the week on which the window opens, such as saturday or sat. If ' +
        'unset, the window never opens.',
      text('', { enum: DAYS }),
      {
        minItems: 1,
      },
    ),
    startTime: text('Time of day at which the window opens, such as 19:00 or 07:00pm.'),
    endTime: text(
      'Time of day at which the window closes, such as 23:00. If endTime is earlier than ' +
        'startTime, the window is open twice on each listed day: from midnight to endTime, ' +
        'and from startTime to midnight.',
    ),
    timeZone: text(
      'IANA time zone of startTime and endTime, such as Europe/Berlin. Defaults to UTC.',
    ),
  },
)

const secret = object(
  '',
  {
    name: text("Name of the Secret, in the Plan's namespace."),
    path: text(
      'Path at which the Secret is mounted. A relative path is resolved under ' +
        '/run/system-upgrade/secrets. If empty, the Secret is mounted at ' +
        '/run/system-upgrade/secrets/NAME, where NAME is the name of the Secret.',
    ),
    ignoreUpdates: trueOrFalse(
      'If true, changing the Secret does not cause the Plan to run again, and the Secret is ' +
        'allowed to be missing. Defaults to false.',
    ),
    defaultMode: integer(
      'Permission bits of the files in the mounted Secret, such as 0644.',
      'int32',
    ),
  },
  { required: ['name', 'path'] },
)

const toleration = object('', {
  key: text(
    'Taint key that the toleration applies to. An empty key with operator ' +
      'Exists matches all taints.',
  ),
  operator: text(
    "How the toleration matches the taint's value: Equal, or Exists for any " +
      'value. Defaults to Equal.',
  ),
  value: text('Taint value that the toleration matches when the operator is Equal.'),
  effect: text(
    'Taint effect to match: NoSchedule, PreferNoSchedule or NoExecute. If ' +
      'empty, all effects match.',
  ),
  tolerationSeconds: integer(
    'Number of seconds for which the pod tolerates a NoExecute taint before it is evicted. If ' +
      'unset, the taint is tolerated indefinitely.',
    'int64',
  ),
})

const spec = object(
  'Specifies which nodes to upgrade, to which version, and how.',
  {
    concurrency: integer(
      'Maximum number of nodes that are upgraded at the same time. If unset or ' +
        '0, no nodes are upgraded.',
      'int64',
    ),
    jobActiveDeadlineSecs: integer(
      'Maximum number of seconds that the upgrade Job can run on a node. 0 means no limit. ' +
        'If unset or negative, the controller setting ' +
        'SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS applies.',
      'int64',
    ),
    nodeSelector: labelSelector(
      'Selects the nodes to upgrade by label. An empty selector matches all ' +
        'nodes. If unset, no nodes are selected.',
    ),
    serviceAccountName: text(
      'Name of the ServiceAccount that the upgrade pods run as. Defaults to ' +
        "the namespace's default ServiceAccount.",
    ),
    channel: text(
      'URL of a release channel that determines the version to upgrade to. The channel must ' +
        'redirect to a URL whose last path segment is the version. Ignored if spec.version is ' +
        'set.',
    ),
    version: text('Version to upgrade to, such as v1.33.4+rke2r1. Takes precedence over channel.'),
    secrets: list(
      'Secrets to mount into the prepare and upgrade containers. When one of these Secrets ' +
        'changes, the Plan runs again on all its nodes, unless ignoreUpdates is set for that ' +
        'Secret.',
      secret,
    ),
    tolerations: list(
      'Additional tolerations for the upgrade pods. The pods always tolerate the taint of a ' +
        'cordoned node.',
      toleration,
    ),
    exclusive: trueOrFalse(
      "If true, the Plan's upgrade pod never runs on a node at the same time as the pod of " +
        'another exclusive Plan. Defaults to false.',
    ),
    window,
    prepare: container(
      'Container that runs on each node before the node is cordoned, drained and upgraded.',
    ),
    upgrade: container(
      "Container that performs the upgrade on each node. The node's root file " +
        'system is mounted at /host.',
    ),
    cordon: trueOrFalse(
      'If true, each node is cordoned during its upgrade. Nodes are also cordoned if ' +
        'spec.drain is set. Defaults to false.',
    ),
    drain,
    imagePullSecrets: list(
      'Secrets with registry credentials for pulling the prepare and upgrade images.',
      atomicObject('', {
        name: text("Name of the image pull Secret, in the Plan's namespace.", { default: '' }),
      }),
    ),
    postCompleteDelay: text(
      'How long to wait after a node is upgraded before starting to upgrade the next node, ' +
        'such as 90s. Defaults to no delay.',
    ),
    priorityClassName: text('Name of the PriorityClass of the upgrade pods.'),
    postCompleteLabels: textMap(
      'Labels to add to each node after its upgrade. In the values, $(LATEST_VERSION) and ' +
        '$(LATEST_HASH) are replaced with status.latestVersion and status.latestHash.',
    ),
  },
  { required: ['upgrade'] },
)

const column = (name: string, jsonPath: string, type: 'string' | 'integer' = 'string') => ({
  name,
  type,
  jsonPath,
})

/** The controller applies it at startup. Plain JSON. */
export const planCRD = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'plans.upgrade.cattle.io' },
  spec: {
    group: 'upgrade.cattle.io',
    names: { kind: 'Plan', listKind: 'PlanList', plural: 'plans', singular: 'plan' },
    scope: 'Namespaced',
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        subresources: { status: {} },
        additionalPrinterColumns: [
          column('Image', '.spec.upgrade.image'),
          column('Channel', '.spec.channel'),
          column('Version', '.spec.version'),
          column('Complete', ".status.conditions[?(@.type=='Complete')].status"),
          column('Done', '.status.nodeCounts.done', 'integer'),
          column('Selected', '.status.nodeCounts.selected', 'integer'),
          column('Message', ".status.conditions[?(@.message!='')].message"),
          { ...column('Applying', '.status.applying'), priority: 10 },
        ],
        schema: {
          openAPIV3Schema: object(
            'A Plan upgrades a set of nodes to a version by running a Job on each of them.',
            {
              apiVersion: text('API group and version of this object: upgrade.cattle.io/v1.'),
              kind: text('Kind of this object: Plan.'),
              metadata: { type: 'object' },
              spec,
              status: statusInCRD,
            },
          ),
        },
      },
    ],
  },
} as const
