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
          description: How carefully Plans are rolled out.
          properties:
            apiVersion:
              type: string
              description: Version of this schema.
            kind:
              type: string
              description: RolloutPolicy.
            metadata:
              type: object
            spec:
              type: object
              description: How carefully Plans are rolled out. What is missing has the default of the controller.
              properties:
                planNames:
                  type: array
                  description: Plans by name. A policy that names a Plan goes before one that selects it, and that before the one called default.
                  items:
                    type: string
                  x-kubernetes-list-type: atomic
                planSelector:
                  type: object
                  description: "Plans by label. Missing: none. Empty: all."
                  properties:
                    matchLabels:
                      type: object
                      description: Labels that must be there with exactly these values.
                      additionalProperties:
                        type: string
                    matchExpressions:
                      type: array
                      description: Terms that must all hold.
                      items:
                        type: object
                        properties:
                          key:
                            type: string
                            description: The label that the term is about.
                          operator:
                            type: string
                            description: In, NotIn, Exists or DoesNotExist.
                          values:
                            type: array
                            description: Values for In and NotIn; empty for the others.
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
                  description: No further node is taken; nodes under way are finished.
                budget:
                  type: object
                  description: How many nodes may be unavailable at once.
                  properties:
                    maxUnavailable:
                      description: "Of the nodes of all Plans under this policy: a number, or a percentage, rounded down and at least 1. 0: only nodes that are unavailable anyway are taken. Missing: no limit but concurrency."
                      anyOf:
                        - type: integer
                        - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^[0-9]{1,9}%?$
                    spread:
                      type: array
                      description: Limits within each value of a node label, such as a zone.
                      items:
                        type: object
                        properties:
                          topologyKey:
                            type: string
                            description: The node label. Nodes without it are a domain of their own.
                          maxUnavailable:
                            description: As above, within each domain.
                            anyOf:
                              - type: integer
                              - type: string
                            x-kubernetes-int-or-string: true
                            pattern: ^[0-9]{1,9}%?$
                          domains:
                            type: string
                            description: "Sequential: only one domain at a time has nodes in flight. Any by default."
                            enum:
                              - Any
                              - Sequential
                        required:
                          - topologyKey
                    alreadyUnavailable:
                      type: string
                      description: "Nodes that others have cordoned: Skip holds them, Last takes them after all others, Include in their turn; they stay cordoned. By default servers are skipped and others go last. A node that is not Ready always waits."
                      enum:
                        - Skip
                        - Last
                        - Include
                  minProperties: 1
                after:
                  type: array
                  description: Names of Plans that must be complete for the same version first.
                  items:
                    type: string
                  x-kubernetes-list-type: atomic
                windows:
                  type: array
                  description: "When nodes may be taken. Empty: always. A Plan's own window holds as well."
                  items:
                    type: object
                    properties:
                      start:
                        type: string
                        description: "When it opens: a cron expression as for a CronJob, such as 0 22 * * SAT."
                      duration:
                        type: string
                        description: How long it stays open, e.g. 6h. At most 168h.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      timeZone:
                        type: string
                        description: IANA name of the time zone; UTC by default.
                    required:
                      - start
                      - duration
                exclusions:
                  type: array
                  description: When no node is taken, whatever the windows say.
                  items:
                    type: object
                    properties:
                      from:
                        type: string
                        description: Begin, e.g. 2026-12-18T00:00:00Z.
                      to:
                        type: string
                        description: End.
                      reason:
                        type: string
                        description: Shown to whoever waits.
                    required:
                      - from
                      - to
                    x-kubernetes-validations:
                      - rule: timestamp(self.from) < timestamp(self.to)
                        message: from must be before to
                lead:
                  type: string
                  description: "So much of the open time must be left for a node to be taken. Auto (the default): as long as the slowest node of the Plan took. 0: none."
                  pattern: ^Auto$|^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                versionPath:
                  type: object
                  description: The way from one version to another.
                  properties:
                    stepThroughMinors:
                      type: boolean
                      description: Go to a version that is more than one minor off minor by minor, each time to the newest release of the channel vX.Y, servers then agents. false by default.
                    allow:
                      type: array
                      description: Steps from a node version to a Plan version that are exempt from the checks for downgrades, skipped minor versions, version skew and etcd, such as v1.33.4+rke2r1>v1.32.9+rke2r1.
                      items:
                        type: string
                      x-kubernetes-list-type: atomic
                  minProperties: 1
                verify:
                  type: object
                  description: What a node must show after its upgrade.
                  properties:
                    version:
                      type: string
                      description: "Whether the kubelet's version proves the upgrade. Auto: for versions of RKE2 and K3s with a known upgrade image and its own entrypoint. Kubelet: whatever the image and command. Off: the Job's success counts."
                      enum:
                        - Auto
                        - Kubelet
                        - "Off"
                    reboot:
                      type: string
                      description: "Auto (the default): a machine that boots anew must be Ready for minReadySeconds from then on. Required: it must have booted anew. Off: boots are not looked at."
                      enum:
                        - Auto
                        - Required
                        - "Off"
                    minReadySeconds:
                      type: integer
                      description: "How long the node must stay Ready, in seconds. Default: the controller's setting, 10."
                      format: int32
                      minimum: 0
                      maximum: 86400
                    timeout:
                      type: string
                      description: "How long a node may stay unproven after its Job's end or its last heartbeat. Default: the controller's setting, 15m."
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                  minProperties: 1
                soak:
                  type: string
                  description: "How long a proven node is watched before it counts as done. Default: the Plan's postCompleteDelay."
                  pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                waves:
                  type: array
                  description: Groups of nodes that go one after the other; nodes of none come last. Settled once for a hash.
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the wave, by which it is approved.
                        pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                      size:
                        description: "The first so many nodes of the Plan's order, of those that the selector matches: a number, or a share of all nodes of the Plan. Missing: all."
                        anyOf:
                          - type: integer
                          - type: string
                        x-kubernetes-int-or-string: true
                        pattern: ^[0-9]{1,9}%?$
                      nodeSelector:
                        type: object
                        description: "Nodes of the wave. Missing: all."
                        properties:
                          matchLabels:
                            type: object
                            description: Labels that must be there with exactly these values.
                            additionalProperties:
                              type: string
                          matchExpressions:
                            type: array
                            description: Terms that must all hold.
                            items:
                              type: object
                              properties:
                                key:
                                  type: string
                                  description: The label that the term is about.
                                operator:
                                  type: string
                                  description: In, NotIn, Exists or DoesNotExist.
                                values:
                                  type: array
                                  description: Values for In and NotIn; empty for the others.
                                  items:
                                    type: string
                                  x-kubernetes-list-type: atomic
                              required:
                                - key
                                - operator
                            x-kubernetes-list-type: atomic
                        x-kubernetes-map-type: atomic
                      maxUnavailable:
                        description: As budget.maxUnavailable, within the wave.
                        anyOf:
                          - type: integer
                          - type: string
                        x-kubernetes-int-or-string: true
                        pattern: ^[0-9]{1,9}%?$
                      soak:
                        type: string
                        description: How long the wave is watched after its last node is done, e.g. 30m. None by default.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      approval:
                        type: string
                        description: "Manual: somebody must approve the wave before the next begins. None by default."
                        enum:
                          - Manual
                          - None
                    required:
                      - name
                    x-kubernetes-validations:
                      - rule: has(self.size) || has(self.nodeSelector)
                        message: a wave needs a size or a nodeSelector
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                failure:
                  type: object
                  description: What follows from failures.
                  properties:
                    retries:
                      type: integer
                      description: Further attempts on a failed node without a person's word. 0 by default.
                      format: int32
                      minimum: 0
                      maximum: 100
                    backoff:
                      type: object
                      description: "How long a failed node waits for its next attempt: base, doubled for each attempt, up to cap."
                      properties:
                        base:
                          type: string
                          description: 5m by default.
                          pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                        cap:
                          type: string
                          description: 24h by default.
                          pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      minProperties: 1
                      x-kubernetes-validations:
                        - rule: "!has(self.base) || !has(self.cap) || duration(self.base) <= duration(self.cap)"
                          message: base must not be longer than cap
                    maxFailures:
                      description: From so many failed nodes of a hash on no further node is taken; at least 1. 1 by default.
                      anyOf:
                        - type: integer
                        - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^[0-9]{1,9}%?$
                    uncordonOnFailure:
                      type: string
                      description: "Whether a failed node is uncordoned: IfUnchanged only when no pod of the attempt ever started (the default)."
                      enum:
                        - IfUnchanged
                        - Never
                        - Always
                  minProperties: 1
                drain:
                  type: object
                  description: How nodes are drained, for Plans with drain.
                  properties:
                    engine:
                      type: string
                      description: Deprecated and ignored. The controller always drains nodes itself.
                      enum:
                        - Controller
                        - Job
                    forecast:
                      type: string
                      description: "What is looked at before the cordon. Enforce: a pod that could not be evicted now (a PodDisruptionBudget without room, several budgets on one pod, or a dry run of the eviction that is refused) keeps the node from being taken. Warn (the default): budgets are looked at, and what they forbid is told. Off: nothing is told."
                      enum:
                        - Enforce
                        - Warn
                        - "Off"
                    timeout:
                      type: string
                      description: "How long a drain may take, from the cordon on, e.g. 30m. 0: no limit. Defaults to the Plan's drain.timeout, which is repeated as the Plan's Job would repeat it unless onTimeout is set."
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                    onTimeout:
                      type: string
                      description: "What becomes of a node whose drain did not end in time. Fail (the default): it counts as failed. Release: it is uncordoned, gives its slot back and is tried again later, after the others. Quarantine: it gives its slot back and stays cordoned until somebody sets drover.io/retry. Proceed: it is upgraded all the same, if only pods are left whose eviction was refused."
                      enum:
                        - Fail
                        - Release
                        - Quarantine
                        - Proceed
                    maxBlockedNodes:
                      description: "With more nodes released or quarantined no other node is taken: a number, or a share of the nodes of the Plan. 1 by default."
                      anyOf:
                        - type: integer
                        - type: string
                      x-kubernetes-int-or-string: true
                      pattern: ^[0-9]{1,9}%?$
                    volumeDetachTimeout:
                      type: string
                      description: "So long a drained node is watched until no VolumeAttachment names it any more; then the upgrade goes on. 0 by default: not at all."
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                    rules:
                      type: array
                      description: What the drain does with pods of a kind. The first rule that selects a pod counts.
                      items:
                        type: object
                        properties:
                          podSelector:
                            type: object
                            description: "The pods that it is about. Empty: all."
                            properties:
                              matchLabels:
                                type: object
                                description: Labels that must be there with exactly these values.
                                additionalProperties:
                                  type: string
                              matchExpressions:
                                type: array
                                description: Terms that must all hold.
                                items:
                                  type: object
                                  properties:
                                    key:
                                      type: string
                                      description: The label that the term is about.
                                    operator:
                                      type: string
                                      description: In, NotIn, Exists or DoesNotExist.
                                    values:
                                      type: array
                                      description: Values for In and NotIn; empty for the others.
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
                            description: "Evict (the default). Skip: the pod is left alone. WaitCompleted: it may come to its own end first."
                            enum:
                              - Evict
                              - Skip
                              - WaitCompleted
                          order:
                            type: integer
                            description: Pods of lower order go first; the next begin when they are gone. 0 by default.
                            format: int32
                            minimum: -1000
                            maximum: 1000
                          timeout:
                            type: string
                            description: "For WaitCompleted: from the cordon on; afterwards the pod is evicted. Missing or 0: as long as the drain may take."
                            pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                        required:
                          - podSelector
                        x-kubernetes-validations:
                          - rule: "!has(self.timeout) || (has(self.behavior) && self.behavior == 'WaitCompleted')"
                            message: timeout is for behavior WaitCompleted only
                  minProperties: 1
                etcdSnapshot:
                  type: object
                  description: Whether a recent etcd snapshot must exist before a server is taken.
                  properties:
                    maxAge:
                      type: string
                      description: How old it may be. 24h by default.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                    policy:
                      type: string
                      description: "Warn: an event says that there is none. Require: no server is taken. Off by default."
                      enum:
                        - "Off"
                        - Warn
                        - Require
                  minProperties: 1
                coordinate:
                  type: object
                  description: With whom nodes are not disrupted at the same time.
                  properties:
                    kured:
                      type: boolean
                      description: kured's lock is honoured, and held while nodes are in flight. False by default.
                  minProperties: 1
                managedElsewhere:
                  type: string
                  description: Whether Kubernetes upgrades skip nodes that RKE1, Rancher or Cluster API manages (Hold) or upgrade them too (Ignore). Defaults to Hold.
                  enum:
                    - Hold
                    - Ignore
                notify:
                  type: array
                  description: Webhooks that are told how rollouts go, as JSON with a text that Slack shows. They never hold anything up.
                  items:
                    type: object
                    properties:
                      url:
                        type: string
                        description: "Where to send it: an http or https URL. Whoever may read the policy reads it."
                        pattern: ^https?://.+
                      secretRef:
                        type: object
                        description: A Secret of the policy's namespace that holds the whole URL, and nothing else, under a key.
                        properties:
                          name:
                            type: string
                            description: Name of the Secret.
                            minLength: 1
                          key:
                            type: string
                            description: Key of its data.
                            minLength: 1
                        required:
                          - name
                          - key
                      events:
                        type: array
                        description: "What is told; missing or empty: all."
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
                        message: needs either a url or a secretRef
                  maxItems: 10
                gates:
                  type: array
                  description: What has to be so outside of Drover. A gate that cannot be evaluated holds.
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the gate, by which holds name it.
                        pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                        maxLength: 63
                      at:
                        type: array
                        description: "Where it stands. PlanStart: before the first node of a hash. NodeStart: before each node. NodeEnd: before a proven node is uncordoned and done. WaveEnd: before the next wave begins."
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
                        description: "Objects of any kind are as expected: the one named, or all that the selector matches, which must be one at least."
                        properties:
                          apiVersion:
                            type: string
                            description: Group and version, such as apps/v1.
                            maxLength: 253
                          kind:
                            type: string
                            description: Kind, such as Deployment. Secrets are refused.
                            maxLength: 253
                          namespace:
                            type: string
                            description: "Its namespace. Missing: it has none, or the selector means all."
                            maxLength: 253
                          name:
                            type: string
                            description: Its name.
                            maxLength: 253
                          selector:
                            type: object
                            description: Objects by label.
                            properties:
                              matchLabels:
                                type: object
                                description: Labels that must be there with exactly these values.
                                additionalProperties:
                                  type: string
                              matchExpressions:
                                type: array
                                description: Terms that must all hold.
                                items:
                                  type: object
                                  properties:
                                    key:
                                      type: string
                                      description: The label that the term is about.
                                    operator:
                                      type: string
                                      description: In, NotIn, Exists or DoesNotExist.
                                    values:
                                      type: array
                                      description: Values for In and NotIn; empty for the others.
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
                            description: What all must hold of each object.
                            items:
                              type: object
                              properties:
                                condition:
                                  type: object
                                  description: "A condition of the object: that of its status with this type has this status, and speaks of its present generation."
                                  properties:
                                    type:
                                      type: string
                                      description: Its type, such as Ready.
                                      maxLength: 253
                                    status:
                                      type: string
                                      description: Its status. True by default.
                                      maxLength: 253
                                  required:
                                    - type
                                path:
                                  type: string
                                  description: A field, such as .status.phase. No filters; [*] stands for all elements of a list, which all must be as expected.
                                  maxLength: 512
                                operator:
                                  type: string
                                  description: "How the field compares: eq and ne as texts; gt, ge, lt and le as numbers or quantities; in and notIn with values; exists and absent by themselves."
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
                                  description: What eq, ne, gt, ge, lt and le compare with.
                                  anyOf:
                                    - type: integer
                                    - type: string
                                  x-kubernetes-int-or-string: true
                                values:
                                  type: array
                                  description: What in and notIn compare with.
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
                                  message: needs either a condition or a path
                                - rule: has(self.path) == has(self.operator)
                                  message: a path needs an operator, and a condition has none
                                - rule: has(self.values) == (has(self.operator) && self.operator in ['in', 'notIn'])
                                  message: values go with operators in and notIn, which need them
                                - rule: has(self.value) == (has(self.operator) && self.operator in ['eq', 'ne', 'gt', 'ge', 'lt', 'le'])
                                  message: value goes with operators that compare, which need it
                            minItems: 1
                            maxItems: 20
                            x-kubernetes-list-type: atomic
                        required:
                          - apiVersion
                          - expect
                          - kind
                        x-kubernetes-validations:
                          - rule: has(self.name) != has(self.selector)
                            message: needs either a name or a selector
                          - rule: self.apiVersion != 'v1' || self.kind != 'Secret'
                            message: cannot be of kind Secret
                      prometheus:
                        type: object
                        description: The answer to a query is as expected, by Prometheus' HTTP API. Each sample of an instant vector counts, or the scalar.
                        properties:
                          url:
                            type: string
                            description: Where its API begins, without /api/v1/query, such as https://prometheus.monitoring:9090.
                            pattern: ^https?://
                            maxLength: 2048
                          query:
                            type: string
                            description: The query.
                            minLength: 1
                            maxLength: 4096
                          expect:
                            type: object
                            description: How each sample compares.
                            properties:
                              operator:
                                type: string
                                description: The comparison.
                                enum:
                                  - eq
                                  - ne
                                  - gt
                                  - ge
                                  - lt
                                  - le
                              value:
                                type: number
                                description: What it is compared with.
                            required:
                              - operator
                              - value
                          emptyIs:
                            type: string
                            description: "What an answer without samples means: Hold (the default), or Pass."
                            enum:
                              - Pass
                              - Hold
                          caBundle:
                            type: string
                            description: Certificates in PEM, believed beside those of the controller.
                            maxLength: 65536
                          caSecretRef:
                            type: object
                            description: The same from a Secret of the policy's namespace.
                            properties:
                              name:
                                type: string
                                description: Name of the Secret.
                                maxLength: 253
                              key:
                                type: string
                                description: Key in it.
                                maxLength: 253
                            required:
                              - key
                              - name
                          tokenSecretRef:
                            type: object
                            description: A bearer token from a Secret of the policy's namespace.
                            properties:
                              name:
                                type: string
                                description: Name of the Secret.
                                maxLength: 253
                              key:
                                type: string
                                description: Key in it.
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
                            message: takes its authority from caBundle or from caSecretRef
                      podsAbsent:
                        type: object
                        description: No pod that the selector matches is there, but those that have ended.
                        properties:
                          namespace:
                            type: string
                            description: "Where. Missing: in all namespaces."
                            maxLength: 253
                          selector:
                            type: object
                            description: The pods by label.
                            properties:
                              matchLabels:
                                type: object
                                description: Labels that must be there with exactly these values.
                                additionalProperties:
                                  type: string
                              matchExpressions:
                                type: array
                                description: Terms that must all hold.
                                items:
                                  type: object
                                  properties:
                                    key:
                                      type: string
                                      description: The label that the term is about.
                                    operator:
                                      type: string
                                      description: In, NotIn, Exists or DoesNotExist.
                                    values:
                                      type: array
                                      description: Values for In and NotIn; empty for the others.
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
                            description: Only those on the node in question. Off by default.
                        required:
                          - selector
                      stableFor:
                        type: string
                        description: How long it must have been met without a break. 0 by default.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      timeout:
                        type: string
                        description: "How long it may hold, from when it first does. Missing: for ever."
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      onTimeout:
                        type: string
                        description: "Pause (the default): it goes on holding, as something that a person should see to. Fail: at NodeEnd the node fails, elsewhere the Plan stops until drover.io/retry. Continue: it is passed over."
                        enum:
                          - Pause
                          - Fail
                          - Continue
                    required:
                      - at
                      - name
                    x-kubernetes-validations:
                      - rule: "(has(self.object) ? 1 : 0) + (has(self.prometheus) ? 1 : 0) + (has(self.podsAbsent) ? 1 : 0) == 1"
                        message: needs exactly one of object, prometheus and podsAbsent
                      - rule: "!has(self.podsAbsent) || !has(self.podsAbsent.onNode) || !self.podsAbsent.onNode || self.at.all(where, where in ['NodeStart', 'NodeEnd'])"
                        message: "podsAbsent.onNode needs a node: only NodeStart and NodeEnd have one"
                  maxItems: 20
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - name
                hooks:
                  type: object
                  description: Others who have a word in it, by annotations of the node.
                  properties:
                    before:
                      type: array
                      description: Before a claimed node is prepared or cordoned.
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the hook.
                            pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                            maxLength: 63
                          ackAnnotation:
                            type: string
                            description: The annotation of the node that is to get the value of drover.io/hook-request.
                            maxLength: 317
                          timeout:
                            type: string
                            description: "From then on a person is asked for. Missing: never."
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
                      description: Before a proven node is uncordoned and done.
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the hook.
                            pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                            maxLength: 63
                          ackAnnotation:
                            type: string
                            description: The annotation of the node that is to get the value of drover.io/hook-request.
                            maxLength: 317
                          timeout:
                            type: string
                            description: "From then on a person is asked for. Missing: never."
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
              description: What the controller makes of it.
              properties:
                observedGeneration:
                  type: integer
                  description: "Generation of the spec that this status speaks of. -1: not looked at yet."
                  format: int64
                plans:
                  type: array
                  description: The Plans that this policy governs.
                  items:
                    type: string
                conditions:
                  type: array
                  description: What holds of the policy now.
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        description: "Ready: it can be read and stands in nobody’s way. Stalled, with status True, if it is not."
                      status:
                        type: string
                        description: True or False.
                      reason:
                        type: string
                        description: One word for machines.
                      message:
                        type: string
                        description: A sentence for people.
                      lastTransitionTime:
                        type: string
                        description: When its status last changed.
                    required:
                      - status
                      - type
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
              default:
                observedGeneration: -1
