/**
 * The Plan's CustomResourceDefinition: all fields of SUC v0.20, and status fields that Drover adds
 * for users. It accepts and prunes the same fields as SUC's. `node tools/write-manifests.js` writes
 * `crds/upgrade.cattle.io_plans.yaml` from it.
 */
import { container, labelSelector } from './crd-container.ts'
import {
  atomicObject,
  trueOrFalse,
  intOrText,
  integer,
  list,
  object,
  type Schema,
  text,
  textMap,
} from '../schema/crd-parts.ts'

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

const condition = object(
  '',
  {
    type: text(
      'Type of the condition: Validated, LatestResolved, Complete, Ready, Reconciling, ' +
        'Stalled or Queued. Queued is present while the node listed in status.applying is ' +
        'next in line but has not started its upgrade.',
    ),
    status: text('Status of the condition: True, False or Unknown.'),
    reason: text("Machine-readable reason for the condition's status, in CamelCase."),
    message: text('Human-readable details about the condition.'),
    lastUpdateTime: text('Time at which the condition was last updated.'),
    lastTransitionTime: text("Time at which the condition's status last changed."),
  },
  { required: ['status', 'type'] },
)

const sucStatus: Readonly<Record<string, Schema>> = {
  conditions: list(
    'Conditions that report whether the Plan is valid, in progress, stalled or complete.',
    condition,
    {
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['type'],
    },
  ),
  latestVersion: text(
    'Version that is being rolled out, with "+" replaced by "-" as in image tags.',
  ),
  latestHash: text(
    "Hash of the Plan's version, ServiceAccount and Secrets, which identifies the current " +
      'rollout. A node is up to date when its label plan.upgrade.cattle.io/<plan name> has ' +
      'this value.',
  ),
  applying: list(
    'Hostnames of the nodes whose upgrade is in progress or has failed. These nodes count ' +
      'against spec.concurrency. While the Plan has the Queued condition, this field ' +
      'instead lists the node that will be upgraded next.',
    text(),
  ),
}

const ENDED_BY =
  'What resolves the wait: "time" (it ends by itself), "cluster" (something in the cluster ' +
  'must change) or "person" (it needs manual action).'

/** Added by Drover for users and tools. Drover itself does not base decisions on them. */
const addedStatus: Readonly<Record<string, Schema>> = {
  observedGeneration: integer(
    "The Plan's metadata.generation that this status is based on. -1 until the " +
      'controller has processed the Plan.',
    'int64',
  ),
  nodeCounts: object(
    'Number of nodes in each state of the current rollout.',
    {
      selected: integer('Number of nodes that the Plan selects.'),
      done: integer('Number of nodes that have completed the current rollout.'),
      inFlight: integer('Number of nodes that are being upgraded.'),
      failed: integer('Number of nodes whose upgrade failed in the current rollout.'),
      held: integer('Number of nodes that are waiting for their upgrade to start, for any reason.'),
    },
    { required: ['selected', 'done', 'inFlight', 'failed', 'held'] },
  ),
  nodeStatuses: list(
    'Status of up to 20 nodes: those that have failed or are being upgraded, ' +
      'followed by those that are waiting.',
    object(
      '',
      {
        name: text('Name of the node.'),
        phase: text(
          "Phase of the node's upgrade: Pending, Preflight, Draining, " +
            'Upgrading, Verifying, Soaking, Done or Failed.',
        ),
        since: text('Time at which the node started waiting for the current reason.'),
        reason: text(
          "Machine-readable reason why the node is waiting. Drover's runbook explains each reason.",
        ),
        message: text(
          'Human-readable explanation of what the node is waiting for, or why its upgrade failed.',
        ),
        endedBy: text(ENDED_BY),
        blockedBy: text("Object that blocks the node's upgrade, as kind/namespace/name."),
        failsAt: text(
          "Time by which the node's upgrade will be marked as failed if nothing changes.",
        ),
      },
      { required: ['name', 'phase'] },
    ),
    { 'x-kubernetes-list-type': 'atomic' },
  ),
  leadingHold: object(
    'Main reason why the rollout is waiting. Absent if it is not waiting.',
    {
      reason: text(
        "Machine-readable reason why the rollout is waiting. Drover's runbook " +
          'explains each reason.',
      ),
      message: text('Human-readable explanation of what the rollout is waiting for.'),
      since: text('Time at which the rollout started waiting for this reason.'),
      node: text(
        'Name of the node that the rollout is waiting on. Absent if the reason applies to the ' +
          'whole Plan.',
      ),
      endedBy: text(ENDED_BY),
      blockedBy: text('Object that blocks the rollout, as kind/namespace/name.'),
      retryAt: text('Time at which the wait is expected to end, if known.'),
    },
    { required: ['reason', 'message', 'since', 'endedBy'] },
  ),
  history: list(
    'History of up to 40 node upgrades: those in progress, those that failed, and the ' +
      'most recent successful ones.',
    object(
      '',
      {
        node: text('Name of the node.'),
        from: text('Version of the kubelet before the upgrade.'),
        version: text('Target version of the node\'s upgrade, with "+" replaced by "-".'),
        claimedAt: text(
          'Time at which the node was picked for upgrade, before it was cordoned and drained.',
        ),
        startedAt: text('Time at which the upgrade started on the node, after any drain.'),
        drainSkipped: trueOrFalse(
          'True if the node was cordoned but not drained, because no other ' +
            'node could run its pods, a rollback kept them off the bad release, or the node was not Ready.',
        ),
        doneAt: text('Time at which the upgraded node returned to service.'),
      },
      { required: ['node', 'version', 'claimedAt'] },
    ),
    { 'x-kubernetes-list-type': 'atomic' },
  ),
  upcoming: list(
    "Up to 5 releases of the channel that wait under the RolloutPolicy's spec.release, " +
      'oldest first.',
    object(
      '',
      {
        version: text('Version of the release.'),
        firstSeen: text('Time at which this cluster first saw the release in the channel.'),
        startsAt: text(
          'Time at which the release is expected to start. Absent if it will not start as ' +
            'things are.',
        ),
        reason: text('Machine-readable reason why the release is waiting or will not start.'),
        message: text('Human-readable summary of the other fields.'),
      },
      { required: ['version', 'firstSeen', 'reason', 'message'] },
    ),
    { 'x-kubernetes-list-type': 'atomic' },
  ),
  health: object(
    'How the cluster compares with its state before the rollout. Present during and after a ' +
      'rollout.',
    {
      state: text('State of the cluster: Healthy, Degraded or Unknown.'),
      since: text('Time at which the cluster entered this state.'),
      message: text('What is wrong, or what cannot be checked.'),
      qualifiesAt: text('Time at which the version is qualified if the cluster stays healthy.'),
      components: list(
        'Up to 10 nodes, static pods, charts, workloads and gates that are not up, the worst first.',
        object(
          '',
          {
            name: text('Name of the component, such as Deployment/coredns or Node/agent-1.'),
            state: text('State of the component: Down, Settling or AlreadyDown.'),
            reason: text('Machine-readable reason why it is down or settling.'),
            message: text('Human-readable description of what is wrong.'),
            deadline: text(
              'Time at which it stops settling. Absent while a node in progress or an older ' +
                'server explains the fault.',
            ),
          },
          { required: ['name', 'state', 'message'] },
        ),
        { 'x-kubernetes-list-type': 'atomic' },
      ),
    },
    { required: ['state', 'since'] },
  ),
  workloads: text('Protect if the rollouts of this Plan protect workloads. Absent under Report.'),
  workloadsNotReturned: list(
    'Up to 20 workloads of any namespace that lack more pods than before the rollout.',
    object(
      '',
      {
        name: text('Name of the workload, such as Deployment/shop/web.'),
        message: text('Human-readable description of what it lacks.'),
      },
      { required: ['name', 'message'] },
    ),
    { 'x-kubernetes-list-type': 'atomic' },
  ),
  qualified: list(
    "The last versions with which the cluster stayed healthy for the RolloutPolicy's " +
      'spec.release.soak, oldest first.',
    object(
      '',
      {
        version: text('Version that was qualified.'),
        from: text('Version that the nodes ran before, if they were upgraded.'),
        healthySince: text('Time at which the successful soak began.'),
        qualifiedAt: text('Time at which the version was qualified.'),
        revoked: text(
          'Set if the version turned out to be bad after it was qualified: ClusterDegraded, ' +
            'ReleaseWithdrawn, ReleaseBlocked or RolledBack.',
        ),
      },
      { required: ['version', 'healthySince', 'qualifiedAt'] },
    ),
    { 'x-kubernetes-list-type': 'atomic' },
  ),
}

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
              // With this default, tools that understand kstatus show a new Plan as in progress
              // until a controller has processed it.
              status: object(
                "Progress of the Plan's rollout. Written by the controller.",
                { ...sucStatus, ...addedStatus },
                { default: { observedGeneration: -1 } },
              ),
            },
          ),
        },
      },
    ],
  },
} as const
