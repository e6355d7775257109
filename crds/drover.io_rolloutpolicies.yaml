apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: rolloutpolicies.drover.io
spec:
  group: drover.io
  names:
    kind: RolloutPolicy
    listKind: RolloutPolicyList
    plural: rolloutpolicies
    singular: rolloutpolicy
  scope: Namespaced
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Plans
          type: string
          jsonPath: .status.plans
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=='Ready')].status
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.message!='')].message
      schema:
        openAPIV3Schema:
          type: object
          description: A RolloutPolicy sets limits and checks for the rollout of Plans in its namespace, such as maintenance windows, canary waves and failure limits.
          properties:
            apiVersion:
              type: string
              description: "API group and version of this object: drover.io/v1alpha1."
            kind:
              type: string
              description: "Kind of this object: RolloutPolicy."
            metadata:
              type: object
            spec:
              type: object
              description: Limits and checks for the rollout of the selected Plans. All fields are optional. Where a field is a percentage of nodes, the result is rounded down, to a minimum of one node.
              properties:
                planNames:
                  type: array
                  description: Names of the Plans that this policy applies to. If several policies match a Plan, one that lists the Plan here takes precedence, followed by one that selects the Plan by label, and then the policy named "default".
                  items:
                    type: string
                  x-kubernetes-list-type: atomic
                planSelector:
                  type: object
                  description: Selects the Plans that this policy applies to by label. An empty selector matches all Plans in the namespace. If unset, no Plans are selected by label.
                  properties:
                    matchLabels:
                      type: object
                      description: Labels that an object must have, with exactly these values, to be selected.
                      additionalProperties:
                        type: string
                    matchExpressions:
                      type: array
                      description: Label selector requirements. An object must meet all of them to be selected.
                      items:
                        type: object
                        properties:
                          key:
                            type: string
                            description: Label key that the requirement applies to.
                          operator:
                            type: string
                            description: "How the label is compared with values: In, NotIn, Exists or DoesNotExist."
                          values:
                            type: array
                            description: Label values for the operators In and NotIn. Must be empty for Exists and DoesNotExist.
                            items:
                              type: string
                            x-kubernetes-list-type: atomic
                        required:
                          - key
                          - operator
                      x-kubernetes-list-type: atomic
                  x-kubernetes-map-type: atomic
                paused:
                  type: boolean
                  description: If true, the Plans that use this policy start no more node upgrades. Upgrade Jobs that are already running are allowed to finish. Defaults to false.
                budget:
                  type: object
                  description: Limits on how many nodes can be unavailable at once.
                  properties:
                    maxUnavailable:
                      description: Maximum number or percentage of nodes that can be unavailable at once, for any reason, across all Plans that use this policy. If set to 0, only nodes that are already unavailable are upgraded. If unset, only each Plan's concurrency applies.
                      anyOf:
                        - type: integer
                        - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^[0-9]{1,9}%?$
                    spread:
                      type: array
                      description: Limits on unavailable nodes per topology domain, such as a zone.
                      items:
                        type: object
                        properties:
                          topologyKey:
                            type: string
                            description: Node label whose values define the topology domains, such as topology.kubernetes.io/zone. Nodes without the label form one domain.
                          maxUnavailable:
                            description: Maximum number or percentage of nodes in each topology domain that can be unavailable at once. If unset, there is no limit per domain.
                            anyOf:
                              - type: integer
                              - type: string
                            x-kubernetes-int-or-string: true
                            pattern: ^[0-9]{1,9}%?$
                          domains:
                            type: string
                            description: Whether nodes in different topology domains can be upgraded at the same time (Any), or only in one domain at a time (Sequential). Defaults to Any.
                            enum:
                              - Any
                              - Sequential
                        required:
                          - topologyKey
                    alreadyUnavailable:
                      type: string
                      description: "How to treat nodes that were cordoned by a user or another controller. Skip: wait until they are uncordoned. Last: upgrade them after all other nodes. Include: upgrade them in the normal order. Drover never uncordons these nodes. Defaults to Skip for server nodes and Last for agent nodes."
                      enum:
                        - Skip
                        - Last
                        - Include
                  minProperties: 1
                after:
                  type: array
                  description: Names of other Plans to wait for. A Plan that uses this policy starts only after these Plans have finished rolling out the same version.
                  items:
                    type: string
                  x-kubernetes-list-type: atomic
                windows:
                  type: array
                  description: Maintenance windows in which node upgrades can start. If the list is empty, the policy does not restrict when upgrades start. If a Plan sets its own spec.window, that window must also be open.
                  items:
                    type: object
                    properties:
                      start:
                        type: string
                        description: When the maintenance window opens, as a cron expression such as "0 22 * * SAT".
                      duration:
                        type: string
                        description: How long the maintenance window stays open, such as 6h. Maximum 168h.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                      timeZone:
                        type: string
                        description: IANA time zone of the cron expression in the start field, such as Europe/Berlin. Defaults to UTC.
                    required:
                      - start
                      - duration
                exclusions:
                  type: array
                  description: Periods, such as a change freeze, in which no node upgrade starts, even if a maintenance window is open.
                  items:
                    type: object
                    properties:
                      from:
                        type: string
                        description: Start of the period without upgrades, as an RFC 3339 time such as 2026-12-18T00:00:00Z.
                      to:
                        type: string
                        description: End of the period without upgrades, as an RFC 3339 time. Must be later than "from".
                      reason:
                        type: string
                        description: Why upgrades are not allowed in this period. Shown in the status of waiting Plans.
                    required:
                      - from
                      - to
                    x-kubernetes-validations:
                      - rule: timestamp(self.from) < timestamp(self.to)
                        message: '"from" must be earlier than "to"'
                lead:
                  type: string
                  description: Minimum time that must remain in the maintenance window for a node upgrade to start. Specify a duration such as 30m, or Auto to use the duration of the Plan's slowest node upgrade so far. 0s disables the check. Defaults to Auto.
                  pattern: ^Auto$|^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                release:
                  type: object
                  description: Rules for which release of a Plan's channel is installed and when, and for when an installed version counts as qualified.
                  properties:
                    minAge:
                      type: string
                      description: How long this cluster must have seen a release in the channel before the release can start, such as 168h. A Plan takes the newest release that is old enough. Does not apply to Plans that set spec.version. Defaults to 0s.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                    stagger:
                      type: string
                      description: Longest additional wait after minAge. Each cluster waits for a share of this time that depends on the cluster and the release, so that clusters with the same policy do not start together. Defaults to 0s.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                    minorsBehind:
                      type: integer
                      description: Number of minor versions to stay behind the Plan's channel. With 1, if the channel returns a v1.35 release, the Plan follows the channel v1.34 of the same server. A cluster that already runs a newer minor version keeps getting its patch releases. Applies only to channels of RKE2 and K3s. Between 0 and 3. Defaults to 0.
                      format: int32
                      minimum: 0
                      maximum: 3
                    block:
                      type: array
                      description: Versions that no node is upgraded to, such as v1.35.6+rke2r1. A version without a suffix, such as v1.35.6, blocks all its RKE2 and K3s releases. Also applies to Plans that set spec.version. At most 100 versions are allowed.
                      items:
                        type: string
                        pattern: ^[A-Za-z0-9][-+._A-Za-z0-9]*$
                        maxLength: 63
                      x-kubernetes-list-type: atomic
                      maxItems: 100
                    soak:
                      type: string
                      description: How long the cluster must stay healthy after the Plan is complete for the version to be qualified. Until then, the Plan is not Ready, and takes no newer release from its channel unless the cluster is unhealthy. If unset, versions are not qualified.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                  minProperties: 1
                health:
                  type: object
                  description: Options for the comparison of the cluster with its state before a rollout.
                  properties:
                    onDegraded:
                      type: string
                      description: 'What to do if a node, static pod, bundled chart or workload breaks during a Kubernetes upgrade. Report: report it and continue. Stop: also start no more nodes until it recovers or you run "kubectl drover retry". Defaults to Stop if workloads is Protect, and to Report otherwise.'
                      enum:
                        - Report
                        - Stop
                    ignore:
                      type: array
                      description: Components that never make the cluster count as degraded, such as Deployment/metrics-server, DaemonSet/calico-system/csi-node-driver, Job/helm-install-traefik or Node/edge-*. An asterisk matches any text. At most 100 are allowed.
                      items:
                        type: string
                        pattern: ^((Deployment|DaemonSet|StatefulSet)(\/[a-z0-9*][-a-z0-9*]*)?|Job|Node|Pod)\/[a-z0-9*][-.a-z0-9*]*$
                        maxLength: 265
                      x-kubernetes-list-type: atomic
                      maxItems: 100
                    namespaces:
                      type: array
                      description: Further namespaces whose Deployments, DaemonSets and StatefulSets count for the cluster's health. At most 100 are allowed.
                      items:
                        type: string
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                        maxLength: 63
                      x-kubernetes-list-type: atomic
                      maxItems: 100
                  minProperties: 1
                versionPath:
                  type: object
                  description: Options for upgrades across several minor versions, and exceptions to the version checks.
                  properties:
                    stepThroughMinors:
                      type: boolean
                      description: If true, and the Plan's version is more than one minor version ahead of the cluster, Drover first upgrades the cluster to the latest release of each minor version in between. Defaults to false.
                    allow:
                      type: array
                      description: Version changes that are exempt from the checks for downgrades, skipped minor versions, version skew and etcd compatibility. Each entry has the form FROM>TO, such as v1.33.4+rke2r1>v1.33.3+rke2r1.
                      items:
                        type: string
                      x-kubernetes-list-type: atomic
                  minProperties: 1
                verify:
                  type: object
                  description: Checks that a node must pass after its upgrade.
                  properties:
                    version:
                      type: string
                      description: "Whether to verify that the kubelet reports the Plan's version after the upgrade. Auto: verify only if the Plan runs a standard RKE2 or K3s upgrade image with its default command. Kubelet: verify regardless of the image and command. Off: do not verify, and also skip the checks for downgrades and version skew. Defaults to Auto."
                      enum:
                        - Auto
                        - Kubelet
                        - "Off"
                    reboot:
                      type: string
                      description: "How reboots affect the verification of an upgraded node. Auto: if the node reboots, it must be Ready for minReadySeconds afterward. Required: the upgrade fails unless the node reboots. Off: reboots are ignored. Defaults to Auto."
                      enum:
                        - Auto
                        - Required
                        - "Off"
                    minReadySeconds:
                      type: integer
                      description: Number of seconds for which an upgraded node must stay Ready to pass verification. Between 0 and 86400. Defaults to the controller setting DROVER_VERIFY_MIN_READY (10s).
                      format: int32
                      minimum: 0
                      maximum: 86400
                    timeout:
                      type: string
                      description: How long to wait for an upgraded node to pass verification before marking the node as failed. The time is measured from when the upgrade Job ends or the node stops sending heartbeats, whichever comes first. Defaults to the controller setting DROVER_VERIFY_TIMEOUT (15m).
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                  minProperties: 1
                soak:
                  type: string
                  description: How long to wait after a node is upgraded and uncordoned before marking that node as done and starting the next one. Defaults to the Plan's postCompleteDelay.
                  pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                waves:
                  type: array
                  description: Ordered groups of nodes (waves). Each wave is upgraded before the next one starts, so the first can serve as a canary. Nodes are assigned to waves once per rollout, and nodes that belong to no wave are upgraded last.
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of this wave (group of nodes), used in status messages and approvals. Must be unique within the policy.
                        pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                      size:
                        description: Maximum size of the wave, as a number of nodes or a percentage of all the Plan's nodes. If unset, the wave includes every remaining node that matches its nodeSelector.
                        anyOf:
                          - type: integer
                          - type: string
                        x-kubernetes-int-or-string: true
                        pattern: ^[0-9]{1,9}%?$
                      nodeSelector:
                        type: object
                        description: Selects the nodes of the wave by label. If unset, the wave can include any of the Plan's nodes, up to the number given by size.
                        properties:
                          matchLabels:
                            type: object
                            description: Labels that an object must have, with exactly these values, to be selected.
                            additionalProperties:
                              type: string
                          matchExpressions:
                            type: array
                            description: Label selector requirements. An object must meet all of them to be selected.
                            items:
                              type: object
                              properties:
                                key:
                                  type: string
                                  description: Label key that the requirement applies to.
                                operator:
                                  type: string
                                  description: "How the label is compared with values: In, NotIn, Exists or DoesNotExist."
                                values:
                                  type: array
                                  description: Label values for the operators In and NotIn. Must be empty for Exists and DoesNotExist.
                                  items:
                                    type: string
                                  x-kubernetes-list-type: atomic
                              required:
                                - key
                                - operator
                            x-kubernetes-list-type: atomic
                        x-kubernetes-map-type: atomic
                      maxUnavailable:
                        description: Maximum number or percentage of the wave's nodes that can be unavailable at once. If unset, the wave adds no limit.
                        anyOf:
                          - type: integer
                          - type: string
                        x-kubernetes-int-or-string: true
                        pattern: ^[0-9]{1,9}%?$
                      soak:
                        type: string
                        description: How long to wait after the last node of the wave is upgraded before starting the next wave, such as 30m. Defaults to 0s.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                      approval:
                        type: string
                        description: 'Whether the rollout waits for approval after this wave is complete. Manual: the next wave starts only after you run "kubectl drover approve PLAN". None: no approval is needed. Defaults to None.'
                        enum:
                          - Manual
                          - None
                    required:
                      - name
                    x-kubernetes-validations:
                      - rule: has(self.size) || has(self.nodeSelector)
                        message: a wave must specify size or nodeSelector
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                failure:
                  type: object
                  description: Specifies how failed node upgrades are retried, and how many failures stop the rollout.
                  properties:
                    retries:
                      type: integer
                      description: Number of times a failed node upgrade is retried automatically. Between 0 and 100. Defaults to 0.
                      format: int32
                      minimum: 0
                      maximum: 100
                    backoff:
                      type: object
                      description: Exponential backoff between automatic retries of a failed node upgrade.
                      properties:
                        base:
                          type: string
                          description: Delay before the first retry of a failed node upgrade. The delay doubles with each further retry. Defaults to 5m.
                          pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                        cap:
                          type: string
                          description: Maximum delay between retries of a failed node upgrade. Must not be shorter than backoff.base. Defaults to 24h.
                          pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      minProperties: 1
                      x-kubernetes-validations:
                        - rule: "!has(self.base) || !has(self.cap) || duration(self.base) <= duration(self.cap)"
                          message: backoff.base must not be greater than backoff.cap
                    maxFailures:
                      description: Number or percentage of failed nodes at which the rollout stops. Minimum 1. Defaults to 1.
                      anyOf:
                        - type: integer
                        - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^[0-9]{1,9}%?$
                    uncordonOnFailure:
                      type: string
                      description: "Whether to uncordon a node after its upgrade fails: Always, Never, or IfUnchanged (uncordon only if the upgrade container never ran on the node, or if the node has rolled itself back and no other node can run its pods). Defaults to IfUnchanged."
                      enum:
                        - IfUnchanged
                        - Never
                        - Always
                  minProperties: 1
                drain:
                  type: object
                  description: Options for draining nodes. They apply only to Plans that set spec.drain.
                  properties:
                    engine:
                      type: string
                      description: Deprecated and ignored. Nodes are always drained by the Drover controller, not by the upgrade Job.
                      enum:
                        - Controller
                        - Job
                    patches:
                      type: string
                      description: "Whether to drain a node for a patch release of RKE2 or K3s, or for its rollback. Drain (the default): drain it. InPlace: cordon it and leave its pods running, so that nodes are drained only for minor versions and reboots."
                      enum:
                        - Drain
                        - InPlace
                    forecast:
                      type: string
                      description: "Whether to check, before cordoning a node, that its pods can be evicted. Warn: report PodDisruptionBudgets that would block the drain. Enforce: also dry-run the evictions, and postpone the node's upgrade while any eviction would be refused. Off: do not report drains that would be blocked. Defaults to Warn."
                      enum:
                        - Enforce
                        - Warn
                        - "Off"
                    timeout:
                      type: string
                      description: Time limit for draining a node, such as 30m, measured from when it is cordoned. 0s means no limit. If unset, the Plan's spec.drain.timeout applies. If both this field and onTimeout are unset, a drain that times out is retried until the upgrade Job's backoff limit or deadline is reached.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                    onTimeout:
                      type: string
                      description: 'What to do when draining a node times out. Fail (the default): mark the node as failed. Release: uncordon the node and retry it after the other nodes. Quarantine: leave the node cordoned until you run "kubectl drover retry", and continue with other nodes. Proceed: upgrade the node anyway, if the only pods left are those whose eviction was refused.'
                      enum:
                        - Fail
                        - Release
                        - Quarantine
                        - Proceed
                    maxBlockedNodes:
                      description: Maximum number or percentage of nodes whose upgrade can be postponed because their drain timed out. If more nodes are postponed, the rollout stops. Applies when onTimeout is Release or Quarantine. Defaults to 1.
                      anyOf:
                        - type: integer
                        - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^[0-9]{1,9}%?$
                    volumeDetachTimeout:
                      type: string
                      description: How long to wait for volumes to detach from a drained node. After this time, the upgrade starts anyway. Defaults to 0s, which means no wait.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                    freedByOperator:
                      type: array
                      description: Selects further pods, in all namespaces, that an operator program frees once their drain has begun. Their PodDisruptionBudgets and webhooks then neither prevent the cordon nor count as needing manual action. At most 20 selectors are allowed.
                      items:
                        type: object
                        properties:
                          matchLabels:
                            type: object
                            description: Labels that an object must have, with exactly these values, to be selected.
                            additionalProperties:
                              type: string
                          matchExpressions:
                            type: array
                            description: Label selector requirements. An object must meet all of them to be selected.
                            items:
                              type: object
                              properties:
                                key:
                                  type: string
                                  description: Label key that the requirement applies to.
                                operator:
                                  type: string
                                  description: "How the label is compared with values: In, NotIn, Exists or DoesNotExist."
                                values:
                                  type: array
                                  description: Label values for the operators In and NotIn. Must be empty for Exists and DoesNotExist.
                                  items:
                                    type: string
                                  x-kubernetes-list-type: atomic
                              required:
                                - key
                                - operator
                            x-kubernetes-list-type: atomic
                        x-kubernetes-map-type: atomic
                      x-kubernetes-list-type: atomic
                      maxItems: 20
                    rules:
                      type: array
                      description: Rules that change how and in which order specific pods are drained. The first rule that matches a pod applies.
                      items:
                        type: object
                        properties:
                          podSelector:
                            type: object
                            description: Selects the pods that this drain rule applies to, in all namespaces. An empty selector matches all pods.
                            properties:
                              matchLabels:
                                type: object
                                description: Labels that an object must have, with exactly these values, to be selected.
                                additionalProperties:
                                  type: string
                              matchExpressions:
                                type: array
                                description: Label selector requirements. An object must meet all of them to be selected.
                                items:
                                  type: object
                                  properties:
                                    key:
                                      type: string
                                      description: Label key that the requirement applies to.
                                    operator:
                                      type: string
                                      description: "How the label is compared with values: In, NotIn, Exists or DoesNotExist."
                                    values:
                                      type: array
                                      description: Label values for the operators In and NotIn. Must be empty for Exists and DoesNotExist.
                                      items:
                                        type: string
                                      x-kubernetes-list-type: atomic
                                  required:
                                    - key
                                    - operator
                                x-kubernetes-list-type: atomic
                            x-kubernetes-map-type: atomic
                          behavior:
                            type: string
                            description: "What the drain does with the selected pods. Evict: evict them. Skip: leave them running. WaitCompleted: wait for them to finish. Defaults to Evict."
                            enum:
                              - Evict
                              - Skip
                              - WaitCompleted
                          order:
                            type: integer
                            description: Eviction order of the selected pods. Pods are evicted only after all pods with a lower order are gone. Between -1000 and 1000. Defaults to 0.
                            format: int32
                            minimum: -1000
                            maximum: 1000
                          timeout:
                            type: string
                            description: How long to wait for the selected pods to finish before evicting them, measured from when the node is cordoned. Only valid with behavior WaitCompleted. If unset or 0s, only the drain timeout applies.
                            pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                        required:
                          - podSelector
                        x-kubernetes-validations:
                          - rule: "!has(self.timeout) || (has(self.behavior) && self.behavior == 'WaitCompleted')"
                            message: timeout is only allowed with behavior WaitCompleted
                  minProperties: 1
                temporaryTaints:
                  type: array
                  description: Keys of further taints that a program adds and removes by itself. Drover waits for a node with such a taint, and does not ask for a toleration. At most 100 are allowed.
                  items:
                    type: string
                  x-kubernetes-list-type: atomic
                  maxItems: 100
                etcdSnapshot:
                  type: object
                  description: Checks for a recent etcd snapshot before a server is upgraded.
                  properties:
                    maxAge:
                      type: string
                      description: Maximum age of an etcd snapshot that still counts as recent. Must be greater than 0. Defaults to 24h.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                    policy:
                      type: string
                      description: "What to do if there is no recent etcd snapshot before a server upgrade. Off: do not check. Warn: emit a warning event and continue. Require: wait for a snapshot. Defaults to Off."
                      enum:
                        - "Off"
                        - Warn
                        - Require
                  minProperties: 1
                supervise:
                  type: string
                  description: "Whether Drover supervises upgrades with the stock RKE2 and K3s upgrade images, so that a release that does not start is rolled back. Auto: supervise, and use the stock script on nodes where that is not possible. Required: supervise, or do not upgrade the node. Off: use the stock script. Defaults to the controller's DROVER_SUPERVISE."
                  enum:
                    - Auto
                    - Required
                    - "Off"
                workloads:
                  type: string
                  description: "How a rollout treats applications. Protect: pace evictions, start replacements first, wait for the pods that were moved, and test each upgraded node's pod network. Report: drain as kubectl does, and name the workloads that did not return. Defaults to the controller's DROVER_WORKLOADS."
                  enum:
                    - Protect
                    - Report
                coordinate:
                  type: object
                  description: Coordination with other controllers that disrupt nodes, so that they do not act at the same time as Drover.
                  properties:
                    kured:
                      type: boolean
                      description: If true, Drover holds the lock of the kured reboot daemon during node upgrades, so that kured does not reboot nodes at the same time. If kured already holds the lock, Drover waits. Defaults to false.
                  minProperties: 1
                managedElsewhere:
                  type: string
                  description: "What to do when a Plan would upgrade Kubernetes on a node that is managed by RKE1, Rancher or Cluster API. Hold: do not upgrade the node. Ignore: upgrade the node anyway. Defaults to Hold."
                  enum:
                    - Hold
                    - Ignore
                notify:
                  type: array
                  description: Webhooks that receive rollout events, such as those of Slack, Teams or Google Chat. A failing webhook never delays a rollout. At most 10 webhooks are allowed.
                  items:
                    type: object
                    properties:
                      url:
                        type: string
                        description: HTTP or HTTPS URL of the webhook. Anyone who can read the policy can see this URL, so use secretRef instead for a URL that contains a token.
                        pattern: ^https?://.+
                      secretRef:
                        type: object
                        description: Reference to a key in a Secret that contains the webhook URL, as an alternative to url. The Secret must have the label drover.io/readable=true.
                        properties:
                          name:
                            type: string
                            description: Name of the Secret, in the policy's namespace.
                            minLength: 1
                          key:
                            type: string
                            description: Key in the Secret's data that contains the webhook URL.
                            minLength: 1
                        required:
                          - name
                          - key
                      format:
                        type: string
                        description: "Format of the request body. Generic: JSON with all details, which Slack can display. Teams: an Adaptive Card for a Workflows webhook of Microsoft Teams. GoogleChat: a card for an incoming webhook of Google Chat. Defaults to Generic."
                        enum:
                          - Generic
                          - Teams
                          - GoogleChat
                      events:
                        type: array
                        description: Rollout events to send to this webhook. Defaults to all events.
                        items:
                          type: string
                          enum:
                            - RolloutStarted
                            - WaveDone
                            - ApprovalNeeded
                            - NodeFailed
                            - RolloutStalled
                            - RolloutComplete
                            - ReleaseAnnounced
                            - ReleaseWithdrawn
                            - ChannelSilent
                            - ClusterDegraded
                            - ClusterRecovered
                            - ReleaseQualified
                    x-kubernetes-validations:
                      - rule: has(self.url) != has(self.secretRef)
                        message: must specify exactly one of url or secretRef
                  maxItems: 10
                gates:
                  type: array
                  description: External checks, such as a Prometheus query, that must pass before the rollout continues. A check that cannot be evaluated blocks the rollout. At most 20 checks are allowed.
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of this gate (a check that the rollout waits for), shown in status messages. Must be unique within the policy.
                        pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                        maxLength: 63
                      at:
                        type: array
                        description: "Points in the rollout at which this check must pass. PlanStart: before the first node is upgraded. NodeStart: before each node is upgraded. NodeEnd: after a node is upgraded and verified, before it is uncordoned. WaveEnd: before the next wave of nodes starts. PlanEnd: throughout spec.release.soak, which must be set."
                        items:
                          type: string
                          enum:
                            - PlanStart
                            - NodeStart
                            - NodeEnd
                            - WaveEnd
                            - PlanEnd
                        minItems: 1
                        maxItems: 5
                        x-kubernetes-list-type: atomic
                      object:
                        type: object
                        description: Checks the conditions or fields of Kubernetes objects. The controller needs RBAC permission to read them.
                        properties:
                          apiVersion:
                            type: string
                            description: API version of the objects to check, such as apps/v1.
                            maxLength: 253
                          kind:
                            type: string
                            description: Kind of the objects to check, such as Deployment. Secret is not allowed.
                            maxLength: 253
                          namespace:
                            type: string
                            description: Namespace of the objects to check. Leave unset for cluster-scoped objects, or to apply the selector to all namespaces.
                            maxLength: 253
                          name:
                            type: string
                            description: Name of the object to check. Specify either name or selector.
                            maxLength: 253
                          selector:
                            type: object
                            description: Selects the objects to check by label. At least one object must match. Specify either name or selector.
                            properties:
                              matchLabels:
                                type: object
                                description: Labels that an object must have, with exactly these values, to be selected.
                                additionalProperties:
                                  type: string
                              matchExpressions:
                                type: array
                                description: Label selector requirements. An object must meet all of them to be selected.
                                items:
                                  type: object
                                  properties:
                                    key:
                                      type: string
                                      description: Label key that the requirement applies to.
                                    operator:
                                      type: string
                                      description: "How the label is compared with values: In, NotIn, Exists or DoesNotExist."
                                    values:
                                      type: array
                                      description: Label values for the operators In and NotIn. Must be empty for Exists and DoesNotExist.
                                      items:
                                        type: string
                                      x-kubernetes-list-type: atomic
                                  required:
                                    - key
                                    - operator
                                x-kubernetes-list-type: atomic
                            x-kubernetes-map-type: atomic
                          expect:
                            type: array
                            description: Requirements that each checked object must meet before the rollout can continue. Between 1 and 20 items.
                            items:
                              type: object
                              properties:
                                condition:
                                  type: object
                                  description: Status condition that the object must have. A condition whose observedGeneration is older than the object's generation does not count. Cannot be combined with path.
                                  properties:
                                    type:
                                      type: string
                                      description: Type of the status condition to check, such as Ready.
                                      maxLength: 253
                                    status:
                                      type: string
                                      description: Status that the condition must have. Defaults to True.
                                      maxLength: 253
                                  required:
                                    - type
                                path:
                                  type: string
                                  description: JSONPath of the field to check, such as .status.phase. If the path contains [*], every item of the list must pass the check. JSONPath filters are not supported. The operator field must also be set.
                                  maxLength: 512
                                operator:
                                  type: string
                                  description: Operator used to check the field that "path" selects. eq and ne compare the field with "value" as a string. gt, ge, lt and le compare the field with "value" as a number or quantity. in and notIn check whether the field is one of "values". exists and absent check only whether the field is present.
                                  enum:
                                    - eq
                                    - ne
                                    - gt
                                    - ge
                                    - lt
                                    - le
                                    - in
                                    - notIn
                                    - exists
                                    - absent
                                value:
                                  description: Value to compare with the field that "path" selects. Required for the operators eq, ne, gt, ge, lt and le.
                                  anyOf:
                                    - type: integer
                                    - type: string
                                  x-kubernetes-int-or-string: true
                                values:
                                  type: array
                                  description: Values to compare with the field that "path" selects. Required for the operators in and notIn. Between 1 and 50 items.
                                  items:
                                    anyOf:
                                      - type: integer
                                      - type: string
                                    x-kubernetes-int-or-string: true
                                  minItems: 1
                                  maxItems: 50
                                  x-kubernetes-list-type: atomic
                              x-kubernetes-validations:
                                - rule: has(self.condition) != has(self.path)
                                  message: must specify exactly one of condition or path
                                - rule: has(self.path) == has(self.operator)
                                  message: operator is required with path, and not allowed with condition
                                - rule: has(self.values) == (has(self.operator) && self.operator in ['in', 'notIn'])
                                  message: values is required with the operators in and notIn, and not allowed otherwise
                                - rule: has(self.value) == (has(self.operator) && self.operator in ['eq', 'ne', 'gt', 'ge', 'lt', 'le'])
                                  message: value is required with the operators eq, ne, gt, ge, lt and le, and not allowed otherwise
                            minItems: 1
                            maxItems: 20
                            x-kubernetes-list-type: atomic
                        required:
                          - apiVersion
                          - expect
                          - kind
                        x-kubernetes-validations:
                          - rule: has(self.name) != has(self.selector)
                            message: must specify exactly one of name or selector
                          - rule: self.apiVersion != 'v1' || self.kind != 'Secret'
                            message: kind must not be Secret
                      prometheus:
                        type: object
                        description: Runs a Prometheus query and compares the result with an expected value.
                        properties:
                          url:
                            type: string
                            description: Base URL of the Prometheus server, without /api/v1/query, such as https://prometheus.monitoring:9090.
                            pattern: ^https?://
                            maxLength: 2048
                          query:
                            type: string
                            description: PromQL expression to evaluate. It must return an instant vector or a scalar.
                            minLength: 1
                            maxLength: 4096
                          expect:
                            type: object
                            description: Comparison that every sample of the query result must satisfy before the rollout can continue.
                            properties:
                              operator:
                                type: string
                                description: 'Operator that compares each sample of the query result with the number in "value": eq, ne, gt, ge, lt or le.'
                                enum:
                                  - eq
                                  - ne
                                  - gt
                                  - ge
                                  - lt
                                  - le
                              value:
                                type: number
                                description: Number that each sample of the query result is compared with.
                            required:
                              - operator
                              - value
                          emptyIs:
                            type: string
                            description: "What to do if the Prometheus query returns no samples. Pass: treat the check as passed. Hold: block the rollout. Defaults to Hold."
                            enum:
                              - Pass
                              - Hold
                          caBundle:
                            type: string
                            description: PEM-encoded CA certificates to trust for the Prometheus server, in addition to the system's CA certificates. Cannot be combined with caSecretRef.
                            maxLength: 65536
                          caSecretRef:
                            type: object
                            description: Reference to a key in a Secret that contains PEM-encoded CA certificates to trust for the Prometheus server. The Secret must have the label drover.io/readable=true. Cannot be combined with caBundle.
                            properties:
                              name:
                                type: string
                                description: Name of the Secret, in the policy's namespace.
                                maxLength: 253
                              key:
                                type: string
                                description: Key of the entry to read from the Secret's data.
                                maxLength: 253
                            required:
                              - key
                              - name
                          tokenSecretRef:
                            type: object
                            description: Reference to a key in a Secret that contains a bearer token for the Prometheus server. The Secret must have the label drover.io/readable=true.
                            properties:
                              name:
                                type: string
                                description: Name of the Secret, in the policy's namespace.
                                maxLength: 253
                              key:
                                type: string
                                description: Key of the entry to read from the Secret's data.
                                maxLength: 253
                            required:
                              - key
                              - name
                        required:
                          - expect
                          - query
                          - url
                        x-kubernetes-validations:
                          - rule: "!(has(self.caBundle) && has(self.caSecretRef))"
                            message: must not specify both caBundle and caSecretRef
                      podsAbsent:
                        type: object
                        description: Blocks the rollout until no pods match a selector. Pods that have succeeded or failed are ignored.
                        properties:
                          namespace:
                            type: string
                            description: Namespace in which to look for the pods. Defaults to all namespaces.
                            maxLength: 253
                          selector:
                            type: object
                            description: Label selector for the pods that must be gone before the rollout can continue.
                            properties:
                              matchLabels:
                                type: object
                                description: Labels that an object must have, with exactly these values, to be selected.
                                additionalProperties:
                                  type: string
                              matchExpressions:
                                type: array
                                description: Label selector requirements. An object must meet all of them to be selected.
                                items:
                                  type: object
                                  properties:
                                    key:
                                      type: string
                                      description: Label key that the requirement applies to.
                                    operator:
                                      type: string
                                      description: "How the label is compared with values: In, NotIn, Exists or DoesNotExist."
                                    values:
                                      type: array
                                      description: Label values for the operators In and NotIn. Must be empty for Exists and DoesNotExist.
                                      items:
                                        type: string
                                      x-kubernetes-list-type: atomic
                                  required:
                                    - key
                                    - operator
                                x-kubernetes-list-type: atomic
                            x-kubernetes-map-type: atomic
                          onNode:
                            type: boolean
                            description: If true, only pods on the node being upgraded are checked. Only valid if the gate's "at" field lists nothing other than NodeStart and NodeEnd. Defaults to false.
                        required:
                          - selector
                      stableFor:
                        type: string
                        description: How long this check must pass without interruption before the rollout continues. Defaults to 0s.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                      timeout:
                        type: string
                        description: How long to wait for this check to pass before taking the action set in onTimeout. If unset, the rollout waits indefinitely.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                      onTimeout:
                        type: string
                        description: 'What to do if this check does not pass within its timeout. Pause: keep waiting, and report the Plan as stalled. Fail: stop the rollout until you run "kubectl drover retry" (for a check at NodeEnd, mark the node as failed instead). Continue: proceed as if the check had passed. Defaults to Pause.'
                        enum:
                          - Pause
                          - Fail
                          - Continue
                    required:
                      - at
                      - name
                    x-kubernetes-validations:
                      - rule: "(has(self.object) ? 1 : 0) + (has(self.prometheus) ? 1 : 0) + (has(self.podsAbsent) ? 1 : 0) == 1"
                        message: must specify exactly one of object, prometheus or podsAbsent
                      - rule: "!has(self.podsAbsent) || !has(self.podsAbsent.onNode) || !self.podsAbsent.onNode || self.at.all(where, where in ['NodeStart', 'NodeEnd'])"
                        message: podsAbsent.onNode is only allowed for gates at NodeStart or NodeEnd
                  maxItems: 20
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                hooks:
                  type: object
                  description: External programs that Drover waits for before or after upgrading each node. A program signals that Drover can continue by setting an annotation on the node.
                  properties:
                    before:
                      type: array
                      description: External programs to wait for before a node is cordoned or the Plan's prepare container runs on it. Each program must confirm by setting an annotation on the node. At most 10 hooks are allowed.
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the hook, shown in status messages.
                            pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                            maxLength: 63
                          ackAnnotation:
                            type: string
                            description: Key of the node annotation that the external program sets to let Drover continue, such as example.com/ready. The program must copy the value of the node's drover.io/hook-request annotation into this annotation.
                            maxLength: 317
                          timeout:
                            type: string
                            description: How long to wait for the external program to set its annotation on the node before reporting the Plan as stalled. Drover keeps waiting even after this timeout. If unset, there is no timeout.
                            pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                        required:
                          - ackAnnotation
                          - name
                      maxItems: 10
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                    after:
                      type: array
                      description: External programs to wait for after a node is upgraded and verified, before it is uncordoned. Each program must confirm by setting an annotation on the node. At most 10 hooks are allowed.
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the hook, shown in status messages.
                            pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                            maxLength: 63
                          ackAnnotation:
                            type: string
                            description: Key of the node annotation that the external program sets to let Drover continue, such as example.com/ready. The program must copy the value of the node's drover.io/hook-request annotation into this annotation.
                            maxLength: 317
                          timeout:
                            type: string
                            description: How long to wait for the external program to set its annotation on the node before reporting the Plan as stalled. Drover keeps waiting even after this timeout. If unset, there is no timeout.
                            pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$|^0$
                        required:
                          - ackAnnotation
                          - name
                      maxItems: 10
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                  minProperties: 1
            status:
              type: object
              description: Most recently observed status of the policy. Written by the controller.
              properties:
                observedGeneration:
                  type: integer
                  description: The policy's metadata.generation that this status is based on. -1 until the controller has processed the policy.
                  format: int64
                plans:
                  type: array
                  description: Names of the Plans that this policy currently applies to.
                  items:
                    type: string
                conditions:
                  type: array
                  description: Conditions that report whether the policy is valid and can be applied.
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        description: Type of the condition. Ready is True if the policy is valid and does not conflict with another policy. Otherwise, Stalled is True.
                      status:
                        type: string
                        description: "Status of the condition: True or False."
                      reason:
                        type: string
                        description: Machine-readable reason for the condition's status, in CamelCase.
                      message:
                        type: string
                        description: Human-readable details about the condition.
                      lastTransitionTime:
                        type: string
                        description: Time at which the condition's status last changed.
                    required:
                      - status
                      - type
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                notificationTest:
                  type: object
                  description: Result of the most recent test notification.
                  properties:
                    request:
                      type: string
                      description: Value of the annotation drover.io/test-notification that requested the test.
                    webhooks:
                      type: array
                      description: Result for each webhook.
                      items:
                        type: object
                        properties:
                          field:
                            type: string
                            description: Position of the webhook in the policy, such as spec.notify[0].
                          format:
                            type: string
                            description: Format in which the notification was sent.
                          result:
                            type: string
                            description: Accepted, Refused or Failed. A real notification is retried only after Failed.
                          message:
                            type: string
                            description: Why the notification was not accepted.
              default:
                observedGeneration: -1
