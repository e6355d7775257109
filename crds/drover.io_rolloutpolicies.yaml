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
              description: Limits and checks for the rollout of the selected Plans. All fields are optional. Percentages of nodes are rounded down, to a minimum of one node.
              properties:
                planNames:
                  type: array
                  description: Names of the Plans that this policy applies to. A policy that names a Plan takes precedence over one that selects it by label, which takes precedence over the policy named "default".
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
                  description: If true, the Plans that use this policy start no more node upgrades. Upgrade Jobs that are already running finish. Defaults to false.
                budget:
                  type: object
                  description: Limits on how many nodes can be unavailable at once.
                  properties:
                    maxUnavailable:
                      description: Maximum number or percentage of nodes that can be unavailable at once, for any reason, across all Plans that use this policy. With 0, only nodes that are already unavailable are upgraded. If unset, only each Plan's concurrency applies.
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
                      description: "How to treat nodes that were cordoned outside Drover. Skip: wait until they are uncordoned. Last: upgrade them after all other nodes. Include: upgrade them in the normal order. Drover never uncordons them. Defaults to Skip for servers and Last for agents."
                      enum:
                        - Skip
                        - Last
                        - Include
                  minProperties: 1
                after:
                  type: array
                  description: Names of Plans that must finish rolling out the same version before the Plans that use this policy start.
                  items:
                    type: string
                  x-kubernetes-list-type: atomic
                windows:
                  type: array
                  description: Maintenance windows in which node upgrades can start. If empty, they can start at any time. A Plan's own spec.window also applies.
                  items:
                    type: object
                    properties:
                      start:
                        type: string
                        description: When the maintenance window opens, as a cron expression such as "0 22 * * SAT".
                      duration:
                        type: string
                        description: How long the maintenance window stays open, such as 6h. Maximum 168h.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      timeZone:
                        type: string
                        description: IANA time zone of the start schedule, such as Europe/Berlin. Defaults to UTC.
                    required:
                      - start
                      - duration
                exclusions:
                  type: array
                  description: Periods in which no node upgrade starts, even inside a maintenance window, such as a change freeze.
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
                  description: Minimum time that must remain in the maintenance window for a node upgrade to start. Auto uses the duration of the Plan's slowest node upgrade so far. 0s disables the check. Defaults to Auto.
                  pattern: ^Auto$|^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                versionPath:
                  type: object
                  description: Options for upgrades across several minor versions, and exceptions to the version checks.
                  properties:
                    stepThroughMinors:
                      type: boolean
                      description: If true, and the Plan's version is more than one minor version ahead, Drover first upgrades the cluster to the latest release of each minor version in between. Defaults to false.
                    allow:
                      type: array
                      description: Version changes that are exempt from the checks for downgrades, skipped minor versions, version skew and etcd compatibility. Each entry has the form FROM>TO, such as v1.33.4+rke2r1>v1.32.9+rke2r1.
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
                      description: "Whether the kubelet must report the Plan's version after the upgrade. Auto: only if the Plan runs a standard RKE2 or K3s upgrade image with its default command. Kubelet: with any image or command. Off: never, and downgrades and version skew are not checked either. Defaults to Auto."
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
                      description: How long to wait for a node to pass verification before marking it as failed, measured from the end of its upgrade Job or from its last heartbeat. Defaults to the controller setting DROVER_VERIFY_TIMEOUT (15m).
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                  minProperties: 1
                soak:
                  type: string
                  description: How long to wait after a node is upgraded and uncordoned before it counts as done and the next node can start. Defaults to the Plan's postCompleteDelay.
                  pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                waves:
                  type: array
                  description: Groups of nodes that are upgraded one group after another, such as a canary group first. Nodes are assigned to waves once per rollout, and nodes in no wave are upgraded last.
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the wave, used in status messages and approvals. Must be unique within the policy.
                        pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                      size:
                        description: Maximum number of nodes in the wave, or a percentage of all the Plan's nodes. If unset, the wave includes every remaining node that matches its nodeSelector.
                        anyOf:
                          - type: integer
                          - type: string
                        x-kubernetes-int-or-string: true
                        pattern: ^[0-9]{1,9}%?$
                      nodeSelector:
                        type: object
                        description: Selects the nodes of the wave by label. If unset, any of the Plan's nodes can be in the wave, up to its size.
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
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      approval:
                        type: string
                        description: Whether the completed wave needs approval before the next one starts. With Manual, approve it with "kubectl drover approve PLAN". Defaults to None.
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
                  description: How failed node upgrades are retried, and when they stop the rollout.
                  properties:
                    retries:
                      type: integer
                      description: Number of times a failed node upgrade is retried automatically. Between 0 and 100. Defaults to 0.
                      format: int32
                      minimum: 0
                      maximum: 100
                    backoff:
                      type: object
                      description: Exponential backoff between automatic retries of a node.
                      properties:
                        base:
                          type: string
                          description: Delay before the first retry of a node. Doubles with each further retry. Defaults to 5m.
                          pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                        cap:
                          type: string
                          description: Maximum delay between retries of a node. Must not be shorter than base. Defaults to 24h.
                          pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      minProperties: 1
                      x-kubernetes-validations:
                        - rule: "!has(self.base) || !has(self.cap) || duration(self.base) <= duration(self.cap)"
                          message: base must not be longer than cap
                    maxFailures:
                      description: Number or percentage of failed nodes at which the rollout stops. Minimum 1. Defaults to 1.
                      anyOf:
                        - type: integer
                        - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^[0-9]{1,9}%?$
                    uncordonOnFailure:
                      type: string
                      description: "Whether to uncordon a node after its upgrade fails: Always, Never, or IfUnchanged (only if no upgrade container ran on the node). Defaults to IfUnchanged."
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
                      description: Deprecated and ignored. The controller always drains nodes itself.
                      enum:
                        - Controller
                        - Job
                    forecast:
                      type: string
                      description: "Whether to check that pods can be evicted before cordoning their node. Warn: report PodDisruptionBudgets that would block the drain. Enforce: also dry-run the evictions, and postpone the node while any would be refused. Off: report nothing. Defaults to Warn."
                      enum:
                        - Enforce
                        - Warn
                        - "Off"
                    timeout:
                      type: string
                      description: Time limit for draining a node, such as 30m, measured from when it is cordoned. 0s means no limit. Defaults to the Plan's drain.timeout; in that case, unless onTimeout is set, the drain is retried within the Job's backoff limit and deadline.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                    onTimeout:
                      type: string
                      description: 'What to do when a drain times out. Fail (the default): mark the node as failed. Release: uncordon it and retry it after the other nodes. Quarantine: leave it cordoned until you run "kubectl drover retry", and continue with other nodes. Proceed: upgrade it anyway, if the only pods left are those whose eviction was refused.'
                      enum:
                        - Fail
                        - Release
                        - Quarantine
                        - Proceed
                    maxBlockedNodes:
                      description: Maximum number or percentage of nodes that can be set aside after a drain timeout (onTimeout Release or Quarantine). Above this limit, the rollout stops. Defaults to 1.
                      anyOf:
                        - type: integer
                        - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^[0-9]{1,9}%?$
                    volumeDetachTimeout:
                      type: string
                      description: How long to wait for volumes to detach from a drained node. After this time, the upgrade starts anyway. Defaults to 0s, which means no wait.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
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
                            pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                        required:
                          - podSelector
                        x-kubernetes-validations:
                          - rule: "!has(self.timeout) || (has(self.behavior) && self.behavior == 'WaitCompleted')"
                            message: timeout is only allowed with behavior WaitCompleted
                  minProperties: 1
                etcdSnapshot:
                  type: object
                  description: Checks for a recent etcd snapshot before a server is upgraded.
                  properties:
                    maxAge:
                      type: string
                      description: Maximum age of an etcd snapshot that still counts as recent. Must be greater than 0. Defaults to 24h.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                    policy:
                      type: string
                      description: "What to do if there is no recent etcd snapshot before a server upgrade. Off: do not check. Warn: emit a warning event and continue. Require: wait for a snapshot. Defaults to Off."
                      enum:
                        - "Off"
                        - Warn
                        - Require
                  minProperties: 1
                coordinate:
                  type: object
                  description: Coordination with other controllers that disrupt nodes, so that they do not act at the same time as Drover.
                  properties:
                    kured:
                      type: boolean
                      description: If true, Drover acquires the lock of the kured reboot daemon while it upgrades nodes, and waits while kured has the lock. Defaults to false.
                  minProperties: 1
                managedElsewhere:
                  type: string
                  description: Whether Kubernetes upgrades skip nodes that are managed by RKE1, Rancher or Cluster API (Hold), or upgrade them too (Ignore). Defaults to Hold.
                  enum:
                    - Hold
                    - Ignore
                notify:
                  type: array
                  description: Webhooks that receive rollout events as Slack-compatible JSON. A failing webhook never delays a rollout. Maximum 10.
                  items:
                    type: object
                    properties:
                      url:
                        type: string
                        description: HTTP or HTTPS URL of the webhook. Anyone who can read the policy can see it, so use secretRef instead for a URL that contains a token.
                        pattern: ^https?://.+
                      secretRef:
                        type: object
                        description: Secret key that contains the webhook URL, as an alternative to url. The Secret must have the label drover.io/readable=true.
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
                    x-kubernetes-validations:
                      - rule: has(self.url) != has(self.secretRef)
                        message: must specify exactly one of url or secretRef
                  maxItems: 10
                gates:
                  type: array
                  description: External checks, such as a Prometheus query, that must pass before the rollout continues. A check that cannot be evaluated blocks the rollout. Maximum 20.
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the gate, shown in status messages. Must be unique within the policy.
                        pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                        maxLength: 63
                      at:
                        type: array
                        description: "Points in the rollout at which the gate is checked. PlanStart: before the first node. NodeStart: before each node. NodeEnd: after a node is upgraded and verified, before it is uncordoned. WaveEnd: before the next wave starts."
                        items:
                          type: string
                          enum:
                            - PlanStart
                            - NodeStart
                            - NodeEnd
                            - WaveEnd
                        minItems: 1
                        maxItems: 4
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
                            description: Requirements that each checked object must meet for the gate to pass. Between 1 and 20 items.
                            items:
                              type: object
                              properties:
                                condition:
                                  type: object
                                  description: Status condition that the object must have. A condition that refers to an older generation of the object does not count. Cannot be combined with path.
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
                                  description: JSONPath of the field to check, such as .status.phase. With [*], every item of a list must match. Filters are not supported. Requires operator.
                                  maxLength: 512
                                operator:
                                  type: string
                                  description: How to check the field at path. eq and ne compare it with value as a string; gt, ge, lt and le compare it as a number or quantity. in and notIn look it up in values. exists and absent take no value.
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
                                  description: Value to compare the field with. Required for the operators eq, ne, gt, ge, lt and le.
                                  anyOf:
                                    - type: integer
                                    - type: string
                                  x-kubernetes-int-or-string: true
                                values:
                                  type: array
                                  description: Values to compare the field with. Required for the operators in and notIn. Between 1 and 50 items.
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
                            description: Comparison that every sample of the query result must satisfy for the gate to pass.
                            properties:
                              operator:
                                type: string
                                description: "Operator that compares each sample of the query result with value: eq, ne, gt, ge, lt or le."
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
                            description: Whether a query result without samples passes the gate (Pass) or blocks the rollout (Hold). Defaults to Hold.
                            enum:
                              - Pass
                              - Hold
                          caBundle:
                            type: string
                            description: PEM-encoded CA certificates to trust for the Prometheus server, in addition to the system's. Cannot be combined with caSecretRef.
                            maxLength: 65536
                          caSecretRef:
                            type: object
                            description: Secret key that contains PEM-encoded CA certificates to trust for the Prometheus server. The Secret must have the label drover.io/readable=true. Cannot be combined with caBundle.
                            properties:
                              name:
                                type: string
                                description: Name of the Secret, in the policy's namespace.
                                maxLength: 253
                              key:
                                type: string
                                description: Key in the Secret's data that contains the value.
                                maxLength: 253
                            required:
                              - key
                              - name
                          tokenSecretRef:
                            type: object
                            description: Secret key that contains a bearer token for the Prometheus server. The Secret must have the label drover.io/readable=true.
                            properties:
                              name:
                                type: string
                                description: Name of the Secret, in the policy's namespace.
                                maxLength: 253
                              key:
                                type: string
                                description: Key in the Secret's data that contains the value.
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
                        description: Waits until no pods match a selector. Pods that have succeeded or failed are ignored.
                        properties:
                          namespace:
                            type: string
                            description: Namespace in which to look for the pods. Defaults to all namespaces.
                            maxLength: 253
                          selector:
                            type: object
                            description: Selects the pods that must be gone, by label.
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
                            description: If true, only pods on the node being upgraded count. Only valid for gates at NodeStart or NodeEnd. Defaults to false.
                        required:
                          - selector
                      stableFor:
                        type: string
                        description: How long the gate's check must pass without interruption before the rollout continues. Defaults to 0s.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      timeout:
                        type: string
                        description: How long the gate can block the rollout before onTimeout applies. If unset, the rollout waits indefinitely.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      onTimeout:
                        type: string
                        description: 'What to do when the gate times out. Pause: keep waiting, and report the Plan as stalled. Fail: stop the rollout until you run "kubectl drover retry"; at NodeEnd, mark the node as failed instead. Continue: skip the gate. Defaults to Pause.'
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
                  description: External programs that must acknowledge each node before or after its upgrade, using a node annotation.
                  properties:
                    before:
                      type: array
                      description: Hooks that must be acknowledged before a node is prepared or cordoned. Maximum 10.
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
                            description: Key of the node annotation that acknowledges the hook, such as example.com/ready. The external program must set it to the value of the node's drover.io/hook-request annotation.
                            maxLength: 317
                          timeout:
                            type: string
                            description: How long to wait for the hook's acknowledgment before reporting the Plan as stalled. The node keeps waiting afterward. If unset, there is no timeout.
                            pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                        required:
                          - ackAnnotation
                          - name
                      maxItems: 10
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys:
                        - name
                    after:
                      type: array
                      description: Hooks that must be acknowledged after a node is upgraded and verified, before it is uncordoned. Maximum 10.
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
                            description: Key of the node annotation that acknowledges the hook, such as example.com/ready. The external program must set it to the value of the node's drover.io/hook-request annotation.
                            maxLength: 317
                          timeout:
                            type: string
                            description: How long to wait for the hook's acknowledgment before reporting the Plan as stalled. The node keeps waiting afterward. If unset, there is no timeout.
                            pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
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
              default:
                observedGeneration: -1
