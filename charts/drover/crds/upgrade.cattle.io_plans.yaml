apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: plans.upgrade.cattle.io
  annotations:
    helm.sh/resource-policy: keep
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
          description: A Plan upgrades a set of nodes to a version by running a Job on each of them.
          properties:
            apiVersion:
              type: string
              description: "API group and version of this object: upgrade.cattle.io/v1."
            kind:
              type: string
              description: "Kind of this object: Plan."
            metadata:
              type: object
            spec:
              type: object
              description: Specifies which nodes to upgrade, to which version, and how.
              properties:
                concurrency:
                  type: integer
                  description: Maximum number of nodes that are upgraded at the same time. If unset or 0, no nodes are upgraded.
                  format: int64
                jobActiveDeadlineSecs:
                  type: integer
                  description: Maximum number of seconds that the upgrade Job can run on a node. 0 means no limit. If unset or negative, the controller setting SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS applies.
                  format: int64
                nodeSelector:
                  type: object
                  description: Selects the nodes to upgrade by label. An empty selector matches all nodes. If unset, no nodes are selected.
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
                serviceAccountName:
                  type: string
                  description: Name of the ServiceAccount that the upgrade pods run as. Defaults to the namespace's default ServiceAccount.
                channel:
                  type: string
                  description: URL of a release channel that determines the version to upgrade to. The channel must redirect to a URL whose last path segment is the version. Ignored if spec.version is set.
                version:
                  type: string
                  description: Version to upgrade to, such as v1.33.4+rke2r1. Takes precedence over channel.
                secrets:
                  type: array
                  description: Secrets to mount into the prepare and upgrade containers. When one of these Secrets changes, the Plan runs again on all its nodes, unless ignoreUpdates is set for that Secret.
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the Secret, in the Plan's namespace.
                      path:
                        type: string
                        description: Path at which the Secret is mounted. A relative path is resolved under /run/system-upgrade/secrets. If empty, the Secret is mounted at /run/system-upgrade/secrets/NAME, where NAME is the name of the Secret.
                      ignoreUpdates:
                        type: boolean
                        description: If true, changing the Secret does not cause the Plan to run again, and the Secret is allowed to be missing. Defaults to false.
                      defaultMode:
                        type: integer
                        description: Permission bits of the files in the mounted Secret, such as 0644.
                        format: int32
                    required:
                      - name
                      - path
                tolerations:
                  type: array
                  description: Additional tolerations for the upgrade pods. The pods always tolerate the taint of a cordoned node.
                  items:
                    type: object
                    properties:
                      key:
                        type: string
                        description: Taint key that the toleration applies to. An empty key with operator Exists matches all taints.
                      operator:
                        type: string
                        description: "How the toleration matches the taint's value: Equal, or Exists for any value. Defaults to Equal."
                      value:
                        type: string
                        description: Taint value that the toleration matches when the operator is Equal.
                      effect:
                        type: string
                        description: "Taint effect to match: NoSchedule, PreferNoSchedule or NoExecute. If empty, all effects match."
                      tolerationSeconds:
                        type: integer
                        description: Number of seconds for which the pod tolerates a NoExecute taint before it is evicted. If unset, the taint is tolerated indefinitely.
                        format: int64
                exclusive:
                  type: boolean
                  description: If true, the Plan's upgrade pod never runs on a node at the same time as the pod of another exclusive Plan. Defaults to false.
                window:
                  type: object
                  description: Maintenance window in which node upgrades can start. An upgrade Job that is still running when the window closes is allowed to finish. If unset, upgrades can start at any time.
                  properties:
                    days:
                      type: array
                      description: Days of the week on which the window opens, such as saturday or sat. If unset, the window never opens.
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
                      description: Time of day at which the window opens, such as 19:00 or 07:00pm.
                    endTime:
                      type: string
                      description: "Time of day at which the window closes, such as 23:00. If endTime is earlier than startTime, the window is open twice on each listed day: from midnight to endTime, and from startTime to midnight."
                    timeZone:
                      type: string
                      description: IANA time zone of startTime and endTime, such as Europe/Berlin. Defaults to UTC.
                prepare:
                  type: object
                  description: Container that runs on each node before the node is cordoned, drained and upgraded.
                  properties:
                    image:
                      type: string
                      description: Container image to run. If it has no tag or digest, the Plan's version is used as the tag.
                    command:
                      type: array
                      description: Command to run instead of the image's entrypoint.
                      items:
                        type: string
                    args:
                      type: array
                      description: Arguments for the command or the image's entrypoint.
                      items:
                        type: string
                    envs:
                      type: array
                      description: Environment variables to set in the container, in addition to the built-in SYSTEM_UPGRADE_* variables.
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the environment variable.
                          value:
                            type: string
                            description: Value of the environment variable. References of the form $(NAME) are expanded.
                          valueFrom:
                            type: object
                            description: Source of the environment variable's value. Cannot be combined with value.
                            properties:
                              configMapKeyRef:
                                type: object
                                description: Sets the environment variable from a key of a ConfigMap.
                                properties:
                                  name:
                                    type: string
                                    description: Name of the ConfigMap.
                                    default: ""
                                  key:
                                    type: string
                                    description: Key in the ConfigMap whose value is used.
                                  optional:
                                    type: boolean
                                    description: If true, the container starts even if the ConfigMap or its key does not exist.
                                required:
                                  - key
                                x-kubernetes-map-type: atomic
                              secretKeyRef:
                                type: object
                                description: Sets the environment variable from a key of a Secret.
                                properties:
                                  name:
                                    type: string
                                    description: Name of the Secret.
                                    default: ""
                                  key:
                                    type: string
                                    description: Key in the Secret whose value is used.
                                  optional:
                                    type: boolean
                                    description: If true, the container starts even if the Secret or its key does not exist.
                                required:
                                  - key
                                x-kubernetes-map-type: atomic
                              fieldRef:
                                type: object
                                description: Sets the environment variable from a field of the pod.
                                properties:
                                  apiVersion:
                                    type: string
                                    description: API version that fieldPath refers to. Defaults to v1.
                                  fieldPath:
                                    type: string
                                    description: Path of the pod field to use, such as spec.nodeName.
                                required:
                                  - fieldPath
                                x-kubernetes-map-type: atomic
                              fileKeyRef:
                                type: object
                                description: Sets the environment variable from a key of an env file in a volume.
                                properties:
                                  key:
                                    type: string
                                    description: Key in the env file whose value is used.
                                  optional:
                                    type: boolean
                                    description: If true, the container starts even if the env file or its key does not exist.
                                    default: false
                                  path:
                                    type: string
                                    description: Path of the env file, relative to the volume.
                                  volumeName:
                                    type: string
                                    description: Name of the volume that contains the env file.
                                required:
                                  - key
                                  - path
                                  - volumeName
                                x-kubernetes-map-type: atomic
                              resourceFieldRef:
                                type: object
                                description: Sets the environment variable from a container's resource limit or request.
                                properties:
                                  containerName:
                                    type: string
                                    description: Name of the container whose resources are used. Defaults to this container.
                                  divisor:
                                    description: Unit in which the resource is expressed, such as 1Mi. Defaults to 1.
                                    anyOf:
                                      - type: integer
                                      - type: string
                                    x-kubernetes-int-or-string: true
                                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                  resource:
                                    type: string
                                    description: Resource limit or request to use, such as limits.memory.
                                required:
                                  - resource
                                x-kubernetes-map-type: atomic
                        required:
                          - name
                    envFrom:
                      type: array
                      description: ConfigMaps and Secrets whose keys become environment variables in the container.
                      items:
                        type: object
                        properties:
                          configMapRef:
                            type: object
                            description: ConfigMap whose keys all become environment variables.
                            properties:
                              name:
                                type: string
                                description: Name of the ConfigMap.
                                default: ""
                              optional:
                                type: boolean
                                description: If true, the container starts even if the ConfigMap does not exist.
                            x-kubernetes-map-type: atomic
                          prefix:
                            type: string
                            description: Prefix to add to the name of each environment variable from this source.
                          secretRef:
                            type: object
                            description: Secret whose keys all become environment variables.
                            properties:
                              name:
                                type: string
                                description: Name of the Secret.
                                default: ""
                              optional:
                                type: boolean
                                description: If true, the container starts even if the Secret does not exist.
                            x-kubernetes-map-type: atomic
                    volumes:
                      type: array
                      description: Directories or files on the node to mount into the container, as hostPath volumes.
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the volume in the pod.
                          source:
                            type: string
                            description: Path of the directory or file on the node.
                          destination:
                            type: string
                            description: Path at which the volume is mounted in the container.
                        required:
                          - destination
                          - name
                          - source
                    securityContext:
                      type: object
                      description: Security context of the container. If unset, the upgrade container runs privileged and the prepare container does not.
                      properties:
                        allowPrivilegeEscalation:
                          type: boolean
                          description: Whether a process may gain more privileges than its parent.
                        appArmorProfile:
                          type: object
                          description: The container's AppArmor profile.
                          properties:
                            localhostProfile:
                              type: string
                              description: The AppArmor profile to use, which must already exist on the node. Only valid if type is Localhost.
                            type:
                              type: string
                              description: "Type of AppArmor profile: RuntimeDefault, Localhost or Unconfined."
                          required:
                            - type
                        capabilities:
                          type: object
                          description: Linux capabilities to add to or drop from the container runtime's default set.
                          properties:
                            add:
                              type: array
                              description: Linux capabilities to add to the container.
                              items:
                                type: string
                              x-kubernetes-list-type: atomic
                            drop:
                              type: array
                              description: Linux capabilities to drop from the container.
                              items:
                                type: string
                              x-kubernetes-list-type: atomic
                        privileged:
                          type: boolean
                          description: Whether the container runs in privileged mode, which is equivalent to root on the node.
                        procMount:
                          type: string
                          description: "Type of /proc mount for the container: Default or Unmasked."
                        readOnlyRootFilesystem:
                          type: boolean
                          description: Whether the container's root file system is read-only.
                        runAsGroup:
                          type: integer
                          description: Group ID that the container's process runs as.
                          format: int64
                        runAsNonRoot:
                          type: boolean
                          description: If true, the kubelet refuses to start the container if it would run as root.
                        runAsUser:
                          type: integer
                          description: User ID that the container's process runs as.
                          format: int64
                        seLinuxOptions:
                          type: object
                          description: SELinux context of the container.
                          properties:
                            level:
                              type: string
                              description: SELinux level of the container.
                            role:
                              type: string
                              description: SELinux role of the container.
                            type:
                              type: string
                              description: SELinux type of the container.
                            user:
                              type: string
                              description: SELinux user of the container.
                        seccompProfile:
                          type: object
                          description: The container's seccomp profile.
                          properties:
                            localhostProfile:
                              type: string
                              description: The seccomp profile to use, which must already exist on the node. Only valid if type is Localhost.
                            type:
                              type: string
                              description: "Type of seccomp profile: RuntimeDefault, Localhost or Unconfined."
                          required:
                            - type
                        windowsOptions:
                          type: object
                          description: Security settings for containers on Windows nodes.
                          properties:
                            gmsaCredentialSpec:
                              type: string
                              description: Contents of the Windows gMSA credential spec to use.
                            gmsaCredentialSpecName:
                              type: string
                              description: Name of the Windows gMSA credential spec to use.
                            hostProcess:
                              type: boolean
                              description: Whether the container runs as a Windows HostProcess container.
                            runAsUserName:
                              type: string
                              description: Windows user name that the container's process runs as.
                  required:
                    - image
                upgrade:
                  type: object
                  description: Container that performs the upgrade on each node. The node's root file system is mounted at /host.
                  properties:
                    image:
                      type: string
                      description: Container image to run. If it has no tag or digest, the Plan's version is used as the tag.
                    command:
                      type: array
                      description: Command to run instead of the image's entrypoint.
                      items:
                        type: string
                    args:
                      type: array
                      description: Arguments for the command or the image's entrypoint.
                      items:
                        type: string
                    envs:
                      type: array
                      description: Environment variables to set in the container, in addition to the built-in SYSTEM_UPGRADE_* variables.
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the environment variable.
                          value:
                            type: string
                            description: Value of the environment variable. References of the form $(NAME) are expanded.
                          valueFrom:
                            type: object
                            description: Source of the environment variable's value. Cannot be combined with value.
                            properties:
                              configMapKeyRef:
                                type: object
                                description: Sets the environment variable from a key of a ConfigMap.
                                properties:
                                  name:
                                    type: string
                                    description: Name of the ConfigMap.
                                    default: ""
                                  key:
                                    type: string
                                    description: Key in the ConfigMap whose value is used.
                                  optional:
                                    type: boolean
                                    description: If true, the container starts even if the ConfigMap or its key does not exist.
                                required:
                                  - key
                                x-kubernetes-map-type: atomic
                              secretKeyRef:
                                type: object
                                description: Sets the environment variable from a key of a Secret.
                                properties:
                                  name:
                                    type: string
                                    description: Name of the Secret.
                                    default: ""
                                  key:
                                    type: string
                                    description: Key in the Secret whose value is used.
                                  optional:
                                    type: boolean
                                    description: If true, the container starts even if the Secret or its key does not exist.
                                required:
                                  - key
                                x-kubernetes-map-type: atomic
                              fieldRef:
                                type: object
                                description: Sets the environment variable from a field of the pod.
                                properties:
                                  apiVersion:
                                    type: string
                                    description: API version that fieldPath refers to. Defaults to v1.
                                  fieldPath:
                                    type: string
                                    description: Path of the pod field to use, such as spec.nodeName.
                                required:
                                  - fieldPath
                                x-kubernetes-map-type: atomic
                              fileKeyRef:
                                type: object
                                description: Sets the environment variable from a key of an env file in a volume.
                                properties:
                                  key:
                                    type: string
                                    description: Key in the env file whose value is used.
                                  optional:
                                    type: boolean
                                    description: If true, the container starts even if the env file or its key does not exist.
                                    default: false
                                  path:
                                    type: string
                                    description: Path of the env file, relative to the volume.
                                  volumeName:
                                    type: string
                                    description: Name of the volume that contains the env file.
                                required:
                                  - key
                                  - path
                                  - volumeName
                                x-kubernetes-map-type: atomic
                              resourceFieldRef:
                                type: object
                                description: Sets the environment variable from a container's resource limit or request.
                                properties:
                                  containerName:
                                    type: string
                                    description: Name of the container whose resources are used. Defaults to this container.
                                  divisor:
                                    description: Unit in which the resource is expressed, such as 1Mi. Defaults to 1.
                                    anyOf:
                                      - type: integer
                                      - type: string
                                    x-kubernetes-int-or-string: true
                                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                  resource:
                                    type: string
                                    description: Resource limit or request to use, such as limits.memory.
                                required:
                                  - resource
                                x-kubernetes-map-type: atomic
                        required:
                          - name
                    envFrom:
                      type: array
                      description: ConfigMaps and Secrets whose keys become environment variables in the container.
                      items:
                        type: object
                        properties:
                          configMapRef:
                            type: object
                            description: ConfigMap whose keys all become environment variables.
                            properties:
                              name:
                                type: string
                                description: Name of the ConfigMap.
                                default: ""
                              optional:
                                type: boolean
                                description: If true, the container starts even if the ConfigMap does not exist.
                            x-kubernetes-map-type: atomic
                          prefix:
                            type: string
                            description: Prefix to add to the name of each environment variable from this source.
                          secretRef:
                            type: object
                            description: Secret whose keys all become environment variables.
                            properties:
                              name:
                                type: string
                                description: Name of the Secret.
                                default: ""
                              optional:
                                type: boolean
                                description: If true, the container starts even if the Secret does not exist.
                            x-kubernetes-map-type: atomic
                    volumes:
                      type: array
                      description: Directories or files on the node to mount into the container, as hostPath volumes.
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the volume in the pod.
                          source:
                            type: string
                            description: Path of the directory or file on the node.
                          destination:
                            type: string
                            description: Path at which the volume is mounted in the container.
                        required:
                          - destination
                          - name
                          - source
                    securityContext:
                      type: object
                      description: Security context of the container. If unset, the upgrade container runs privileged and the prepare container does not.
                      properties:
                        allowPrivilegeEscalation:
                          type: boolean
                          description: Whether a process may gain more privileges than its parent.
                        appArmorProfile:
                          type: object
                          description: The container's AppArmor profile.
                          properties:
                            localhostProfile:
                              type: string
                              description: The AppArmor profile to use, which must already exist on the node. Only valid if type is Localhost.
                            type:
                              type: string
                              description: "Type of AppArmor profile: RuntimeDefault, Localhost or Unconfined."
                          required:
                            - type
                        capabilities:
                          type: object
                          description: Linux capabilities to add to or drop from the container runtime's default set.
                          properties:
                            add:
                              type: array
                              description: Linux capabilities to add to the container.
                              items:
                                type: string
                              x-kubernetes-list-type: atomic
                            drop:
                              type: array
                              description: Linux capabilities to drop from the container.
                              items:
                                type: string
                              x-kubernetes-list-type: atomic
                        privileged:
                          type: boolean
                          description: Whether the container runs in privileged mode, which is equivalent to root on the node.
                        procMount:
                          type: string
                          description: "Type of /proc mount for the container: Default or Unmasked."
                        readOnlyRootFilesystem:
                          type: boolean
                          description: Whether the container's root file system is read-only.
                        runAsGroup:
                          type: integer
                          description: Group ID that the container's process runs as.
                          format: int64
                        runAsNonRoot:
                          type: boolean
                          description: If true, the kubelet refuses to start the container if it would run as root.
                        runAsUser:
                          type: integer
                          description: User ID that the container's process runs as.
                          format: int64
                        seLinuxOptions:
                          type: object
                          description: SELinux context of the container.
                          properties:
                            level:
                              type: string
                              description: SELinux level of the container.
                            role:
                              type: string
                              description: SELinux role of the container.
                            type:
                              type: string
                              description: SELinux type of the container.
                            user:
                              type: string
                              description: SELinux user of the container.
                        seccompProfile:
                          type: object
                          description: The container's seccomp profile.
                          properties:
                            localhostProfile:
                              type: string
                              description: The seccomp profile to use, which must already exist on the node. Only valid if type is Localhost.
                            type:
                              type: string
                              description: "Type of seccomp profile: RuntimeDefault, Localhost or Unconfined."
                          required:
                            - type
                        windowsOptions:
                          type: object
                          description: Security settings for containers on Windows nodes.
                          properties:
                            gmsaCredentialSpec:
                              type: string
                              description: Contents of the Windows gMSA credential spec to use.
                            gmsaCredentialSpecName:
                              type: string
                              description: Name of the Windows gMSA credential spec to use.
                            hostProcess:
                              type: boolean
                              description: Whether the container runs as a Windows HostProcess container.
                            runAsUserName:
                              type: string
                              description: Windows user name that the container's process runs as.
                  required:
                    - image
                cordon:
                  type: boolean
                  description: If true, each node is cordoned during its upgrade. Nodes are also cordoned if spec.drain is set. Defaults to false.
                drain:
                  type: object
                  description: Drains each node before its upgrade, with the same options as kubectl drain. If unset, nodes are not drained.
                  properties:
                    timeout:
                      description: Time limit for one attempt to drain a node, as a duration such as 15m or an integer in nanoseconds. A drain that times out is retried until the upgrade Job's backoff limit or deadline is reached. If unset or 0, there is no time limit.
                      anyOf:
                        - type: integer
                        - type: string
                      x-kubernetes-int-or-string: true
                    gracePeriod:
                      type: integer
                      description: Number of seconds that each evicted pod has to terminate gracefully. If unset or negative, the pod's own grace period applies.
                      format: int32
                    deleteEmptydirData:
                      type: boolean
                      description: Whether to evict pods that use emptyDir volumes, which deletes their data. If false, such pods block the drain. Cannot be combined with deleteLocalData. Defaults to true.
                    deleteLocalData:
                      type: boolean
                      description: Older name of deleteEmptydirData. Set only one of the two.
                    ignoreDaemonSets:
                      type: boolean
                      description: Whether to ignore pods that are managed by a DaemonSet. If false, such pods block the drain. Defaults to true.
                    force:
                      type: boolean
                      description: Whether to evict pods that are not managed by a controller, and so will not be recreated. If false, such pods block the drain. Defaults to false.
                    disableEviction:
                      type: boolean
                      description: If true, pods are deleted instead of evicted, which bypasses PodDisruptionBudgets. Defaults to false.
                    skipWaitForDeleteTimeout:
                      type: integer
                      description: The drain stops waiting for a terminating pod once the pod's deletionTimestamp is more than this many seconds in the past. If unset or 0, the drain keeps waiting.
                    podSelector:
                      type: object
                      description: Limits the drain to pods that match this label selector. Defaults to all pods.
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
                imagePullSecrets:
                  type: array
                  description: Secrets with registry credentials for pulling the prepare and upgrade images.
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the image pull Secret, in the Plan's namespace.
                        default: ""
                    x-kubernetes-map-type: atomic
                postCompleteDelay:
                  type: string
                  description: How long to wait after a node is upgraded before starting to upgrade the next node, such as 90s. Defaults to no delay.
                priorityClassName:
                  type: string
                  description: Name of the PriorityClass of the upgrade pods.
                postCompleteLabels:
                  type: object
                  description: Labels to add to each node after its upgrade. In the values, $(LATEST_VERSION) and $(LATEST_HASH) are replaced with status.latestVersion and status.latestHash.
                  additionalProperties:
                    type: string
              required:
                - upgrade
            status:
              type: object
              description: Progress of the Plan's rollout. Written by the controller.
              properties:
                conditions:
                  type: array
                  description: Conditions that report whether the Plan is valid, in progress, stalled or complete.
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        description: "Type of the condition: Validated, LatestResolved, Complete, Ready, Reconciling, Stalled or Queued. Queued is present while the node listed in status.applying is next in line but has not started its upgrade."
                      status:
                        type: string
                        description: "Status of the condition: True, False or Unknown."
                      reason:
                        type: string
                        description: Machine-readable reason for the condition's status, in CamelCase.
                      message:
                        type: string
                        description: Human-readable details about the condition.
                      lastUpdateTime:
                        type: string
                        description: Time at which the condition was last updated.
                      lastTransitionTime:
                        type: string
                        description: Time at which the condition's status last changed.
                    required:
                      - status
                      - type
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                latestVersion:
                  type: string
                  description: Version that is being rolled out, with "+" replaced by "-" as in image tags.
                latestHash:
                  type: string
                  description: Hash of the Plan's version, ServiceAccount and Secrets, which identifies the current rollout. A node is up to date when its label plan.upgrade.cattle.io/<plan name> has this value.
                applying:
                  type: array
                  description: Hostnames of the nodes whose upgrade is in progress or has failed. These nodes count against spec.concurrency. While the Plan has the Queued condition, this field instead lists the node that will be upgraded next.
                  items:
                    type: string
                observedGeneration:
                  type: integer
                  description: The Plan's metadata.generation that this status is based on. -1 until the controller has processed the Plan.
                  format: int64
                nodeCounts:
                  type: object
                  description: Number of nodes in each state of the current rollout.
                  properties:
                    selected:
                      type: integer
                      description: Number of nodes that the Plan selects.
                    done:
                      type: integer
                      description: Number of nodes that have completed the current rollout.
                    inFlight:
                      type: integer
                      description: Number of nodes that are being upgraded.
                    failed:
                      type: integer
                      description: Number of nodes whose upgrade failed in the current rollout.
                    held:
                      type: integer
                      description: Number of nodes that are waiting for their upgrade to start, for any reason.
                  required:
                    - selected
                    - done
                    - inFlight
                    - failed
                    - held
                nodeStatuses:
                  type: array
                  description: "Status of up to 20 nodes: those that have failed or are being upgraded, followed by those that are waiting."
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the node.
                      phase:
                        type: string
                        description: "Phase of the node's upgrade: Pending, Preflight, Draining, Upgrading, Verifying, Soaking, Done or Failed."
                      since:
                        type: string
                        description: Time at which the node started waiting for the current reason.
                      reason:
                        type: string
                        description: Machine-readable reason why the node is waiting. Drover's runbook explains each reason.
                      message:
                        type: string
                        description: Human-readable explanation of what the node is waiting for, or why its upgrade failed.
                      endedBy:
                        type: string
                        description: 'What resolves the wait: "time" (it ends by itself), "cluster" (something in the cluster must change) or "person" (it needs manual action).'
                      blockedBy:
                        type: string
                        description: Object that blocks the node's upgrade, as kind/namespace/name.
                      failsAt:
                        type: string
                        description: Time by which the node's upgrade will be marked as failed if nothing changes.
                    required:
                      - name
                      - phase
                  x-kubernetes-list-type: atomic
                leadingHold:
                  type: object
                  description: Main reason why the rollout is waiting. Absent if it is not waiting.
                  properties:
                    reason:
                      type: string
                      description: Machine-readable reason why the rollout is waiting. Drover's runbook explains each reason.
                    message:
                      type: string
                      description: Human-readable explanation of what the rollout is waiting for.
                    since:
                      type: string
                      description: Time at which the rollout started waiting for this reason.
                    node:
                      type: string
                      description: Name of the node that the rollout is waiting on. Absent if the reason applies to the whole Plan.
                    endedBy:
                      type: string
                      description: 'What resolves the wait: "time" (it ends by itself), "cluster" (something in the cluster must change) or "person" (it needs manual action).'
                    blockedBy:
                      type: string
                      description: Object that blocks the rollout, as kind/namespace/name.
                    retryAt:
                      type: string
                      description: Time at which the wait is expected to end, if known.
                  required:
                    - reason
                    - message
                    - since
                    - endedBy
                history:
                  type: array
                  description: "History of up to 40 node upgrades: those in progress, those that failed, and the most recent successful ones."
                  items:
                    type: object
                    properties:
                      node:
                        type: string
                        description: Name of the node.
                      from:
                        type: string
                        description: Version of the kubelet before the upgrade.
                      version:
                        type: string
                        description: Target version of the node's upgrade, with "+" replaced by "-".
                      claimedAt:
                        type: string
                        description: Time at which the node was picked for upgrade, before it was cordoned and drained.
                      startedAt:
                        type: string
                        description: Time at which the upgrade started on the node, after any drain.
                      drainSkipped:
                        type: boolean
                        description: True if the node was cordoned but not drained, because no other node could run its pods, it was patched in place, a rollback kept them off the bad release, or the node was not Ready.
                      doneAt:
                        type: string
                        description: Time at which the upgraded node returned to service.
                    required:
                      - node
                      - version
                      - claimedAt
                  x-kubernetes-list-type: atomic
                upcoming:
                  type: array
                  description: Up to 5 releases of the channel that wait under the RolloutPolicy's spec.release, oldest first.
                  items:
                    type: object
                    properties:
                      version:
                        type: string
                        description: Version of the release.
                      firstSeen:
                        type: string
                        description: Time at which this cluster first saw the release in the channel.
                      startsAt:
                        type: string
                        description: Time at which the release is expected to start. Absent if it will not start as things are.
                      reason:
                        type: string
                        description: Machine-readable reason why the release is waiting or will not start.
                      message:
                        type: string
                        description: Human-readable summary of the other fields.
                    required:
                      - version
                      - firstSeen
                      - reason
                      - message
                  x-kubernetes-list-type: atomic
                health:
                  type: object
                  description: How the cluster compares with its state before the rollout. Present during and after a rollout.
                  properties:
                    state:
                      type: string
                      description: "State of the cluster: Healthy, Degraded or Unknown."
                    since:
                      type: string
                      description: Time at which the cluster entered this state.
                    message:
                      type: string
                      description: What is wrong, or what cannot be checked.
                    qualifiesAt:
                      type: string
                      description: Time at which the version is qualified if the cluster stays healthy.
                    components:
                      type: array
                      description: Up to 10 nodes, static pods, charts, workloads and gates that are not up, the worst first.
                      items:
                        type: object
                        properties:
                          name:
                            type: string
                            description: Name of the component, such as Deployment/coredns or Node/agent-1.
                          state:
                            type: string
                            description: "State of the component: Down, Settling or AlreadyDown."
                          reason:
                            type: string
                            description: Machine-readable reason why it is down or settling.
                          message:
                            type: string
                            description: Human-readable description of what is wrong.
                          deadline:
                            type: string
                            description: Time at which it stops settling. Absent while a node in progress or an older server explains the fault.
                        required:
                          - name
                          - state
                          - message
                      x-kubernetes-list-type: atomic
                  required:
                    - state
                    - since
                workloads:
                  type: string
                  description: Protect if the rollouts of this Plan protect workloads. Absent under Report.
                workloadsNotReturned:
                  type: array
                  description: Up to 20 workloads of any namespace that lack more pods than before the rollout.
                  items:
                    type: object
                    properties:
                      name:
                        type: string
                        description: Name of the workload, such as Deployment/shop/web.
                      message:
                        type: string
                        description: Human-readable description of what it lacks.
                    required:
                      - name
                      - message
                  x-kubernetes-list-type: atomic
                qualified:
                  type: array
                  description: The last versions with which the cluster stayed healthy for the RolloutPolicy's spec.release.soak, oldest first.
                  items:
                    type: object
                    properties:
                      version:
                        type: string
                        description: Version that was qualified.
                      from:
                        type: string
                        description: Version that the nodes ran before, if they were upgraded.
                      healthySince:
                        type: string
                        description: Time at which the successful soak began.
                      qualifiedAt:
                        type: string
                        description: Time at which the version was qualified.
                      revoked:
                        type: string
                        description: "Set if the version turned out to be bad after it was qualified: ClusterDegraded, ReleaseWithdrawn, ReleaseBlocked or RolledBack."
                    required:
                      - version
                      - healthySince
                      - qualifiedAt
                  x-kubernetes-list-type: atomic
              default:
                observedGeneration: -1
