apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: plans.upgrade.cattle.io
spec:
  group: upgrade.cattle.io
  names:
    kind: Plan
    listKind: PlanList
    plural: plans
    singular: plan
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Image
          type: string
          jsonPath: .spec.upgrade.image
        - name: Channel
          type: string
          jsonPath: .spec.channel
        - name: Version
          type: string
          jsonPath: .spec.version
        - name: Complete
          type: string
          jsonPath: .status.conditions[?(@.type=='Complete')].status
        - name: Done
          type: integer
          jsonPath: .status.nodeCounts.done
        - name: Selected
          type: integer
          jsonPath: .status.nodeCounts.selected
        - name: Message
          type: string
          jsonPath: .status.conditions[?(@.message!='')].message
        - name: Applying
          type: string
          jsonPath: .status.applying
          priority: 10
      schema:
        openAPIV3Schema:
          type: object
          description: A set of nodes, and what is to run on each of them once.
          properties:
            apiVersion:
              type: string
              description: Version of this schema.
            kind:
              type: string
              description: Plan.
            metadata:
              type: object
            spec:
              type: object
              description: What is to run on which nodes.
              properties:
                concurrency:
                  type: integer
                  description: "How many nodes are worked on at once. Missing or 0: none."
                  format: int64
                jobActiveDeadlineSecs:
                  type: integer
                  description: "Seconds that a node's Job may take. 0: no limit. Missing or negative: the controller's setting."
                  format: int64
                nodeSelector:
                  type: object
                  description: "Nodes that the Plan is for. Missing: none. Empty: all."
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
                serviceAccountName:
                  type: string
                  description: "ServiceAccount of the pods; missing: the namespace's default."
                channel:
                  type: string
                  description: URL of a release channel. It answers with a redirect whose last path element is the version.
                version:
                  type: string
                  description: The version. Given one, the channel is not asked.
                secrets:
                  type: array
                  description: Secrets mounted into the containers. A change of one runs the Plan again.
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the Secret, in the Plan's namespace.
                      path:
                        type: string
                        description: "Where it is mounted; empty or relative: below /run/system-upgrade/secrets."
                      ignoreUpdates:
                        type: boolean
                        description: Whether a change of the Secret leaves finished nodes alone, and its absence is no error.
                      defaultMode:
                        type: integer
                        description: Mode bits of the files.
                        format: int32
                    required:
                      - name
                      - path
                tolerations:
                  type: array
                  description: Taints that the pods tolerate, beside that of cordoned nodes.
                  items:
                    type: object
                    properties:
                      key:
                        type: string
                        description: "Key of the taint; empty with Exists: every taint."
                      operator:
                        type: string
                        description: Equal (the default) or Exists.
                      value:
                        type: string
                        description: Value of the taint, for Equal.
                      effect:
                        type: string
                        description: "NoSchedule, PreferNoSchedule or NoExecute; empty: each."
                      tolerationSeconds:
                        type: integer
                        description: "How long a NoExecute taint is tolerated; missing: for ever."
                        format: int64
                exclusive:
                  type: boolean
                  description: Whether no other exclusive Plan may work on the same node meanwhile.
                window:
                  type: object
                  description: When work on a node may begin. What has begun goes on past the end.
                  properties:
                    days:
                      type: array
                      description: Days of the week on which the window opens.
                      items:
                        type: string
                        enum:
                          - "0"
                          - su
                          - sun
                          - sunday
                          - "1"
                          - mo
                          - mon
                          - monday
                          - "2"
                          - tu
                          - tue
                          - tuesday
                          - "3"
                          - we
                          - wed
                          - wednesday
                          - "4"
                          - th
                          - thu
                          - thursday
                          - "5"
                          - fr
                          - fri
                          - friday
                          - "6"
                          - sa
                          - sat
                          - saturday
                      minItems: 1
                    startTime:
                      type: string
                      description: Start, e.g. 19:00 or 07:00pm.
                    endTime:
                      type: string
                      description: "End. Before the start: on the following day."
                    timeZone:
                      type: string
                      description: IANA name of the time zone; UTC by default.
                prepare:
                  type: object
                  description: Runs on the node first, before it is cordoned or drained.
                  properties:
                    image:
                      type: string
                      description: Image of the container. Without a tag or digest it gets the latest version as its tag.
                    command:
                      type: array
                      description: Replaces the image's entry point.
                      items:
                        type: string
                    args:
                      type: array
                      description: Arguments of the command.
                      items:
                        type: string
                    envs:
                      type: array
                      description: Variables, beside those that every container gets (SYSTEM_UPGRADE_…).
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the variable.
                          value:
                            type: string
                            description: Its value; `$(OTHER)` is expanded.
                          valueFrom:
                            type: object
                            description: Where the value comes from, instead of `value`.
                            properties:
                              configMapKeyRef:
                                type: object
                                description: The value of one key of a ConfigMap.
                                properties:
                                  name:
                                    type: string
                                    description: Name of the ConfigMap.
                                    default: ""
                                  key:
                                    type: string
                                    description: The key.
                                  optional:
                                    type: boolean
                                    description: Whether the ConfigMap or its key may be missing.
                                required:
                                  - key
                                x-kubernetes-map-type: atomic
                              secretKeyRef:
                                type: object
                                description: The value of one key of a Secret.
                                properties:
                                  name:
                                    type: string
                                    description: Name of the Secret.
                                    default: ""
                                  key:
                                    type: string
                                    description: The key.
                                  optional:
                                    type: boolean
                                    description: Whether the Secret or its key may be missing.
                                required:
                                  - key
                                x-kubernetes-map-type: atomic
                              fieldRef:
                                type: object
                                description: A field of the pod.
                                properties:
                                  apiVersion:
                                    type: string
                                    description: Version of the schema that the path is written for; v1 by default.
                                  fieldPath:
                                    type: string
                                    description: Path of the field.
                                required:
                                  - fieldPath
                                x-kubernetes-map-type: atomic
                              fileKeyRef:
                                type: object
                                description: A key of a file of variables in a volume.
                                properties:
                                  key:
                                    type: string
                                    description: The key in the file.
                                  optional:
                                    type: boolean
                                    description: Whether file or key may be missing.
                                    default: false
                                  path:
                                    type: string
                                    description: Path of the file within the volume.
                                  volumeName:
                                    type: string
                                    description: Name of the volume.
                                required:
                                  - key
                                  - path
                                  - volumeName
                                x-kubernetes-map-type: atomic
                              resourceFieldRef:
                                type: object
                                description: A resource limit or request of the pod's containers.
                                properties:
                                  containerName:
                                    type: string
                                    description: Name of the container.
                                  divisor:
                                    description: Unit of the value; 1 by default.
                                    anyOf:
                                      - type: integer
                                      - type: string
                                    x-kubernetes-int-or-string: true
                                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                  resource:
                                    type: string
                                    description: The resource, e.g. limits.memory.
                                required:
                                  - resource
                                x-kubernetes-map-type: atomic
                        required:
                          - name
                    envFrom:
                      type: array
                      description: Sources of which every key becomes a variable.
                      items:
                        type: object
                        properties:
                          configMapRef:
                            type: object
                            description: Every key of a ConfigMap becomes a variable.
                            properties:
                              name:
                                type: string
                                description: Name of the ConfigMap.
                                default: ""
                              optional:
                                type: boolean
                                description: Whether the ConfigMap may be missing.
                            x-kubernetes-map-type: atomic
                          prefix:
                            type: string
                            description: Put in front of every name.
                          secretRef:
                            type: object
                            description: Every key of a Secret becomes a variable.
                            properties:
                              name:
                                type: string
                                description: Name of the Secret.
                                default: ""
                              optional:
                                type: boolean
                                description: Whether the Secret may be missing.
                            x-kubernetes-map-type: atomic
                    volumes:
                      type: array
                      description: Directories or files of the node, mounted into the container.
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the volume in the pod.
                          source:
                            type: string
                            description: Path on the node.
                          destination:
                            type: string
                            description: Path in the container.
                        required:
                          - destination
                          - name
                          - source
                    securityContext:
                      type: object
                      description: The container's security context. Given one, the upgrade container is not made privileged; prepare containers are never.
                      properties:
                        allowPrivilegeEscalation:
                          type: boolean
                          description: Whether a process may gain more privileges than its parent.
                        appArmorProfile:
                          type: object
                          description: The AppArmor profile.
                          properties:
                            localhostProfile:
                              type: string
                              description: Name of a profile on the node; only with type Localhost.
                            type:
                              type: string
                              description: RuntimeDefault, Localhost or Unconfined.
                          required:
                            - type
                        capabilities:
                          type: object
                          description: Linux capabilities, beside those that the runtime grants.
                          properties:
                            add:
                              type: array
                              description: Capabilities to add.
                              items:
                                type: string
                              x-kubernetes-list-type: atomic
                            drop:
                              type: array
                              description: Capabilities to drop.
                              items:
                                type: string
                              x-kubernetes-list-type: atomic
                        privileged:
                          type: boolean
                          description: Whether the container runs with all the rights of root on the node.
                        procMount:
                          type: string
                          description: "Kind of /proc: Default or Unmasked."
                        readOnlyRootFilesystem:
                          type: boolean
                          description: Whether the container's root file system is read-only.
                        runAsGroup:
                          type: integer
                          description: Numeric group of the process.
                          format: int64
                        runAsNonRoot:
                          type: boolean
                          description: Whether the kubelet refuses to start the container as root.
                        runAsUser:
                          type: integer
                          description: Numeric user of the process.
                          format: int64
                        seLinuxOptions:
                          type: object
                          description: SELinux label of the container.
                          properties:
                            level:
                              type: string
                              description: Level.
                            role:
                              type: string
                              description: Role.
                            type:
                              type: string
                              description: Type.
                            user:
                              type: string
                              description: User.
                        seccompProfile:
                          type: object
                          description: The seccomp profile.
                          properties:
                            localhostProfile:
                              type: string
                              description: Name of a profile on the node; only with type Localhost.
                            type:
                              type: string
                              description: RuntimeDefault, Localhost or Unconfined.
                          required:
                            - type
                        windowsOptions:
                          type: object
                          description: Settings for Windows nodes.
                          properties:
                            gmsaCredentialSpec:
                              type: string
                              description: Contents of the gMSA credential spec.
                            gmsaCredentialSpecName:
                              type: string
                              description: Name of the gMSA credential spec.
                            hostProcess:
                              type: boolean
                              description: Whether the container runs as a process of the host.
                            runAsUserName:
                              type: string
                              description: User of the process.
                  required:
                    - image
                upgrade:
                  type: object
                  description: Does the work.
                  properties:
                    image:
                      type: string
                      description: Image of the container. Without a tag or digest it gets the latest version as its tag.
                    command:
                      type: array
                      description: Replaces the image's entry point.
                      items:
                        type: string
                    args:
                      type: array
                      description: Arguments of the command.
                      items:
                        type: string
                    envs:
                      type: array
                      description: Variables, beside those that every container gets (SYSTEM_UPGRADE_…).
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the variable.
                          value:
                            type: string
                            description: Its value; `$(OTHER)` is expanded.
                          valueFrom:
                            type: object
                            description: Where the value comes from, instead of `value`.
                            properties:
                              configMapKeyRef:
                                type: object
                                description: The value of one key of a ConfigMap.
                                properties:
                                  name:
                                    type: string
                                    description: Name of the ConfigMap.
                                    default: ""
                                  key:
                                    type: string
                                    description: The key.
                                  optional:
                                    type: boolean
                                    description: Whether the ConfigMap or its key may be missing.
                                required:
                                  - key
                                x-kubernetes-map-type: atomic
                              secretKeyRef:
                                type: object
                                description: The value of one key of a Secret.
                                properties:
                                  name:
                                    type: string
                                    description: Name of the Secret.
                                    default: ""
                                  key:
                                    type: string
                                    description: The key.
                                  optional:
                                    type: boolean
                                    description: Whether the Secret or its key may be missing.
                                required:
                                  - key
                                x-kubernetes-map-type: atomic
                              fieldRef:
                                type: object
                                description: A field of the pod.
                                properties:
                                  apiVersion:
                                    type: string
                                    description: Version of the schema that the path is written for; v1 by default.
                                  fieldPath:
                                    type: string
                                    description: Path of the field.
                                required:
                                  - fieldPath
                                x-kubernetes-map-type: atomic
                              fileKeyRef:
                                type: object
                                description: A key of a file of variables in a volume.
                                properties:
                                  key:
                                    type: string
                                    description: The key in the file.
                                  optional:
                                    type: boolean
                                    description: Whether file or key may be missing.
                                    default: false
                                  path:
                                    type: string
                                    description: Path of the file within the volume.
                                  volumeName:
                                    type: string
                                    description: Name of the volume.
                                required:
                                  - key
                                  - path
                                  - volumeName
                                x-kubernetes-map-type: atomic
                              resourceFieldRef:
                                type: object
                                description: A resource limit or request of the pod's containers.
                                properties:
                                  containerName:
                                    type: string
                                    description: Name of the container.
                                  divisor:
                                    description: Unit of the value; 1 by default.
                                    anyOf:
                                      - type: integer
                                      - type: string
                                    x-kubernetes-int-or-string: true
                                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                  resource:
                                    type: string
                                    description: The resource, e.g. limits.memory.
                                required:
                                  - resource
                                x-kubernetes-map-type: atomic
                        required:
                          - name
                    envFrom:
                      type: array
                      description: Sources of which every key becomes a variable.
                      items:
                        type: object
                        properties:
                          configMapRef:
                            type: object
                            description: Every key of a ConfigMap becomes a variable.
                            properties:
                              name:
                                type: string
                                description: Name of the ConfigMap.
                                default: ""
                              optional:
                                type: boolean
                                description: Whether the ConfigMap may be missing.
                            x-kubernetes-map-type: atomic
                          prefix:
                            type: string
                            description: Put in front of every name.
                          secretRef:
                            type: object
                            description: Every key of a Secret becomes a variable.
                            properties:
                              name:
                                type: string
                                description: Name of the Secret.
                                default: ""
                              optional:
                                type: boolean
                                description: Whether the Secret may be missing.
                            x-kubernetes-map-type: atomic
                    volumes:
                      type: array
                      description: Directories or files of the node, mounted into the container.
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the volume in the pod.
                          source:
                            type: string
                            description: Path on the node.
                          destination:
                            type: string
                            description: Path in the container.
                        required:
                          - destination
                          - name
                          - source
                    securityContext:
                      type: object
                      description: The container's security context. Given one, the upgrade container is not made privileged; prepare containers are never.
                      properties:
                        allowPrivilegeEscalation:
                          type: boolean
                          description: Whether a process may gain more privileges than its parent.
                        appArmorProfile:
                          type: object
                          description: The AppArmor profile.
                          properties:
                            localhostProfile:
                              type: string
                              description: Name of a profile on the node; only with type Localhost.
                            type:
                              type: string
                              description: RuntimeDefault, Localhost or Unconfined.
                          required:
                            - type
                        capabilities:
                          type: object
                          description: Linux capabilities, beside those that the runtime grants.
                          properties:
                            add:
                              type: array
                              description: Capabilities to add.
                              items:
                                type: string
                              x-kubernetes-list-type: atomic
                            drop:
                              type: array
                              description: Capabilities to drop.
                              items:
                                type: string
                              x-kubernetes-list-type: atomic
                        privileged:
                          type: boolean
                          description: Whether the container runs with all the rights of root on the node.
                        procMount:
                          type: string
                          description: "Kind of /proc: Default or Unmasked."
                        readOnlyRootFilesystem:
                          type: boolean
                          description: Whether the container's root file system is read-only.
                        runAsGroup:
                          type: integer
                          description: Numeric group of the process.
                          format: int64
                        runAsNonRoot:
                          type: boolean
                          description: Whether the kubelet refuses to start the container as root.
                        runAsUser:
                          type: integer
                          description: Numeric user of the process.
                          format: int64
                        seLinuxOptions:
                          type: object
                          description: SELinux label of the container.
                          properties:
                            level:
                              type: string
                              description: Level.
                            role:
                              type: string
                              description: Role.
                            type:
                              type: string
                              description: Type.
                            user:
                              type: string
                              description: User.
                        seccompProfile:
                          type: object
                          description: The seccomp profile.
                          properties:
                            localhostProfile:
                              type: string
                              description: Name of a profile on the node; only with type Localhost.
                            type:
                              type: string
                              description: RuntimeDefault, Localhost or Unconfined.
                          required:
                            - type
                        windowsOptions:
                          type: object
                          description: Settings for Windows nodes.
                          properties:
                            gmsaCredentialSpec:
                              type: string
                              description: Contents of the gMSA credential spec.
                            gmsaCredentialSpecName:
                              type: string
                              description: Name of the gMSA credential spec.
                            hostProcess:
                              type: boolean
                              description: Whether the container runs as a process of the host.
                            runAsUserName:
                              type: string
                              description: User of the process.
                  required:
                    - image
                cordon:
                  type: boolean
                  description: Whether the node is cordoned while it is worked on. Implied by drain.
                drain:
                  type: object
                  description: "How the node is drained before the upgrade. Missing: it is not drained. The fields mean what they mean to kubectl drain."
                  properties:
                    timeout:
                      description: "How long draining may take: nanoseconds as an integer, or a duration such as 15m. 0 or missing: as long as it takes."
                      anyOf:
                        - type: integer
                        - type: string
                      x-kubernetes-int-or-string: true
                    gracePeriod:
                      type: integer
                      description: "Seconds that pods get to stop; negative or missing: each pod's own."
                      format: int32
                    deleteEmptydirData:
                      type: boolean
                      description: Whether pods with emptyDir volumes go too; true by default. Not together with deleteLocalData.
                    deleteLocalData:
                      type: boolean
                      description: Older name of deleteEmptydirData.
                    ignoreDaemonSets:
                      type: boolean
                      description: Whether pods of DaemonSets may stay; true by default.
                    force:
                      type: boolean
                      description: Whether pods that no controller would bring back go too.
                    disableEviction:
                      type: boolean
                      description: Delete pods instead of evicting them, past every PodDisruptionBudget.
                    skipWaitForDeleteTimeout:
                      type: integer
                      description: Pods that have been stopping for more than so many seconds are not waited for.
                    podSelector:
                      type: object
                      description: "Only pods with these labels are drained. Missing: all."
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
                imagePullSecrets:
                  type: array
                  description: Secrets for pulling the images.
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the Secret.
                        default: ""
                    x-kubernetes-map-type: atomic
                postCompleteDelay:
                  type: string
                  description: Pause after a node is finished before its slot goes to the next, e.g. 90s.
                priorityClassName:
                  type: string
                  description: PriorityClass of the pods.
                postCompleteLabels:
                  type: object
                  description: Labels that a finished node gets. $(LATEST_HASH) and $(LATEST_VERSION) stand for those of the status.
                  additionalProperties:
                    type: string
              required:
                - upgrade
            status:
              type: object
              description: How far it is.
              properties:
                conditions:
                  type: array
                  description: What holds of the Plan now.
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        description: Validated, LatestResolved and Complete; Ready, Reconciling and Stalled for tools that understand kstatus; Queued while applying names a node that has not been claimed.
                      status:
                        type: string
                        description: True, False or Unknown.
                      reason:
                        type: string
                        description: One word for machines.
                      message:
                        type: string
                        description: A sentence for people.
                      lastUpdateTime:
                        type: string
                        description: When the condition was last written.
                      lastTransitionTime:
                        type: string
                        description: When its status last changed.
                    required:
                      - status
                      - type
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                latestVersion:
                  type: string
                  description: The version in force, with - for +.
                latestHash:
                  type: string
                  description: Hash of all that makes a node due again. Finished nodes carry it as a label.
                applying:
                  type: array
                  description: Hostnames of the nodes that hold a slot or, while the condition Queued is present, of the node that is next in line.
                  items:
                    type: string
                observedGeneration:
                  type: integer
                  description: "Generation of the spec that this status speaks of. -1: not looked at yet."
                  format: int64
                nodeCounts:
                  type: object
                  description: How far the rollout is.
                  properties:
                    selected:
                      type: integer
                      description: Nodes that the Plan is for.
                    done:
                      type: integer
                      description: Finished at the latest hash.
                    inFlight:
                      type: integer
                      description: Being worked on.
                    failed:
                      type: integer
                      description: Failed at the latest hash.
                    held:
                      type: integer
                      description: Waiting for something.
                  required:
                    - selected
                    - done
                    - inFlight
                    - failed
                    - held
                nodeStatuses:
                  type: array
                  description: "The nodes that matter most now: in flight, failed, then the next to come. At most 20."
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the node.
                      phase:
                        type: string
                        description: Pending, Preflight, Draining, Upgrading, Verifying, Soaking, Done or Failed.
                      since:
                        type: string
                        description: Since when it waits for that.
                      reason:
                        type: string
                        description: What the node waits for, in one word; the runbook lists them.
                      message:
                        type: string
                        description: What the node waits for, or why it failed.
                      endedBy:
                        type: string
                        description: "Who can end it: time, cluster or person."
                      blockedBy:
                        type: string
                        description: Object that blocks the node, as kind/namespace/name.
                      failsAt:
                        type: string
                        description: Latest time at which the upgrade is marked as failed if nothing changes.
                    required:
                      - name
                      - phase
                  x-kubernetes-list-type: atomic
                leadingHold:
                  type: object
                  description: What the rollout waits for first. Missing while it waits for nothing.
                  properties:
                    reason:
                      type: string
                      description: In one word; the runbook lists them.
                    message:
                      type: string
                      description: What it waits for.
                    since:
                      type: string
                      description: Since when.
                    node:
                      type: string
                      description: "The node that waits. Missing: the whole Plan."
                    endedBy:
                      type: string
                      description: "Who can end it: time, cluster or person."
                    blockedBy:
                      type: string
                      description: What stands in the way, as kind/namespace/name.
                    retryAt:
                      type: string
                      description: When it ends, where time ends it.
                  required:
                    - reason
                    - message
                    - since
                    - endedBy
                history:
                  type: array
                  description: Upgrades that are under way, those that failed, and the last that ended well. At most 40.
                  items:
                    type: object
                    properties:
                      node:
                        type: string
                        description: Name of the node.
                      version:
                        type: string
                        description: The version that it was upgraded to, with - for +.
                      claimedAt:
                        type: string
                        description: When the node was taken, to be cordoned and drained.
                      startedAt:
                        type: string
                        description: When its upgrade started.
                      drainSkipped:
                        type: boolean
                        description: True if the node was cordoned but not drained, because no other node could take its pods.
                      doneAt:
                        type: string
                        description: When it was back in service.
                    required:
                      - node
                      - version
                      - claimedAt
                  x-kubernetes-list-type: atomic
              default:
                observedGeneration: -1
