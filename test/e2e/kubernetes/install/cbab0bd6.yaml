# The output of `kubectl kustomize manifests` at cbab0bd6.
apiVersion: v1
kind: Namespace
metadata:
  labels:
    pod-security.kubernetes.io/enforce: privileged
  name: system-upgrade
---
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
    - additionalPrinterColumns:
        - jsonPath: .spec.upgrade.image
          name: Image
          type: string
        - jsonPath: .spec.channel
          name: Channel
          type: string
        - jsonPath: .spec.version
          name: Version
          type: string
        - jsonPath: .status.conditions[?(@.type=='Complete')].status
          name: Complete
          type: string
        - jsonPath: .status.nodeCounts.done
          name: Done
          type: integer
        - jsonPath: .status.nodeCounts.selected
          name: Selected
          type: integer
        - jsonPath: .status.conditions[?(@.message!='')].message
          name: Message
          type: string
        - jsonPath: .status.applying
          name: Applying
          priority: 10
          type: string
      name: v1
      schema:
        openAPIV3Schema:
          description: A Plan upgrades a set of nodes to a version by running a Job
            on each of them.
          properties:
            apiVersion:
              description: "API group and version of this object: upgrade.cattle.io/v1."
              type: string
            kind:
              description: "Kind of this object: Plan."
              type: string
            metadata:
              type: object
            spec:
              description: Specifies which nodes to upgrade, to which version, and how.
              properties:
                channel:
                  description: URL of a release channel that determines the version
                    to upgrade to. The channel must redirect to a URL whose last path
                    segment is the version. Ignored if spec.version is set.
                  type: string
                concurrency:
                  description: Maximum number of nodes that are upgraded at the same
                    time. If unset or 0, no nodes are upgraded.
                  format: int64
                  type: integer
                cordon:
                  description: If true, each node is cordoned during its upgrade. Nodes
                    are also cordoned if spec.drain is set. Defaults to false.
                  type: boolean
                drain:
                  description: Drains each node before its upgrade, with the same options
                    as kubectl drain. If unset, nodes are not drained.
                  properties:
                    deleteEmptydirData:
                      description: Whether to evict pods that use emptyDir volumes,
                        which deletes their data. If false, such pods block the drain.
                        Cannot be combined with deleteLocalData. Defaults to true.
                      type: boolean
                    deleteLocalData:
                      description: Older name of deleteEmptydirData. Set only one of
                        the two.
                      type: boolean
                    disableEviction:
                      description: If true, pods are deleted instead of evicted, which
                        bypasses PodDisruptionBudgets. Defaults to false.
                      type: boolean
                    force:
                      description: Whether to evict pods that are not managed by a controller,
                        and so will not be recreated. If false, such pods block the
                        drain. Defaults to false.
                      type: boolean
                    gracePeriod:
                      description: Number of seconds that each evicted pod has to terminate
                        gracefully. If unset or negative, the pod's own grace period
                        applies.
                      format: int32
                      type: integer
                    ignoreDaemonSets:
                      description: Whether to ignore pods that are managed by a DaemonSet.
                        If false, such pods block the drain. Defaults to true.
                      type: boolean
                    podSelector:
                      description: Limits the drain to pods that match this label selector.
                        Defaults to all pods.
                      properties:
                        matchExpressions:
                          description: Label selector requirements. An object must meet
                            all of them to be selected.
                          items:
                            properties:
                              key:
                                description: Label key that the requirement applies
                                  to.
                                type: string
                              operator:
                                description: "How the label is compared with values:
                                  In, NotIn, Exists or DoesNotExist."
                                type: string
                              values:
                                description: Label values for the operators In and NotIn.
                                  Must be empty for Exists and DoesNotExist.
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                              - key
                              - operator
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        matchLabels:
                          additionalProperties:
                            type: string
                          description: Labels that an object must have, with exactly
                            these values, to be selected.
                          type: object
                      type: object
                      x-kubernetes-map-type: atomic
                    skipWaitForDeleteTimeout:
                      description: The drain stops waiting for a terminating pod once
                        the pod's deletionTimestamp is more than this many seconds in
                        the past. If unset or 0, the drain keeps waiting.
                      type: integer
                    timeout:
                      anyOf:
                        - type: integer
                        - type: string
                      description: Time limit for one attempt to drain a node, as a
                        duration such as 15m or an integer in nanoseconds. A drain that
                        times out is retried until the upgrade Job's backoff limit or
                        deadline is reached. If unset or 0, there is no time limit.
                      x-kubernetes-int-or-string: true
                  type: object
                exclusive:
                  description: If true, the Plan's upgrade pod never runs on a node
                    at the same time as the pod of another exclusive Plan. Defaults
                    to false.
                  type: boolean
                imagePullSecrets:
                  description: Secrets with registry credentials for pulling the prepare
                    and upgrade images.
                  items:
                    properties:
                      name:
                        default: ""
                        description: Name of the image pull Secret, in the Plan's namespace.
                        type: string
                    type: object
                    x-kubernetes-map-type: atomic
                  type: array
                jobActiveDeadlineSecs:
                  description: Maximum number of seconds that the upgrade Job can run
                    on a node. 0 means no limit. If unset or negative, the controller
                    setting SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS applies.
                  format: int64
                  type: integer
                nodeSelector:
                  description: Selects the nodes to upgrade by label. An empty selector
                    matches all nodes. If unset, no nodes are selected.
                  properties:
                    matchExpressions:
                      description: Label selector requirements. An object must meet
                        all of them to be selected.
                      items:
                        properties:
                          key:
                            description: Label key that the requirement applies to.
                            type: string
                          operator:
                            description: "How the label is compared with values: In,
                              NotIn, Exists or DoesNotExist."
                            type: string
                          values:
                            description: Label values for the operators In and NotIn.
                              Must be empty for Exists and DoesNotExist.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                          - key
                          - operator
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    matchLabels:
                      additionalProperties:
                        type: string
                      description: Labels that an object must have, with exactly these
                        values, to be selected.
                      type: object
                  type: object
                  x-kubernetes-map-type: atomic
                postCompleteDelay:
                  description: How long to wait after a node is upgraded before starting
                    to upgrade the next node, such as 90s. Defaults to no delay.
                  type: string
                postCompleteLabels:
                  additionalProperties:
                    type: string
                  description: Labels to add to each node after its upgrade. In the
                    values, $(LATEST_VERSION) and $(LATEST_HASH) are replaced with status.latestVersion
                    and status.latestHash.
                  type: object
                prepare:
                  description: Container that runs on each node before the node is cordoned,
                    drained and upgraded.
                  properties:
                    args:
                      description: Arguments for the command or the image's entrypoint.
                      items:
                        type: string
                      type: array
                    command:
                      description: Command to run instead of the image's entrypoint.
                      items:
                        type: string
                      type: array
                    envFrom:
                      description: ConfigMaps and Secrets whose keys become environment
                        variables in the container.
                      items:
                        properties:
                          configMapRef:
                            description: ConfigMap whose keys all become environment
                              variables.
                            properties:
                              name:
                                default: ""
                                description: Name of the ConfigMap.
                                type: string
                              optional:
                                description: If true, the container starts even if the
                                  ConfigMap does not exist.
                                type: boolean
                            type: object
                            x-kubernetes-map-type: atomic
                          prefix:
                            description: Prefix to add to the name of each environment
                              variable from this source.
                            type: string
                          secretRef:
                            description: Secret whose keys all become environment variables.
                            properties:
                              name:
                                default: ""
                                description: Name of the Secret.
                                type: string
                              optional:
                                description: If true, the container starts even if the
                                  Secret does not exist.
                                type: boolean
                            type: object
                            x-kubernetes-map-type: atomic
                        type: object
                      type: array
                    envs:
                      description: Environment variables to set in the container, in
                        addition to the built-in SYSTEM_UPGRADE_* variables.
                      items:
                        properties:
                          name:
                            description: Name of the environment variable.
                            type: string
                          value:
                            description: Value of the environment variable. References
                              of the form $(NAME) are expanded.
                            type: string
                          valueFrom:
                            description: Source of the environment variable's value.
                              Cannot be combined with value.
                            properties:
                              configMapKeyRef:
                                description: Sets the environment variable from a key
                                  of a ConfigMap.
                                properties:
                                  key:
                                    description: Key in the ConfigMap whose value is
                                      used.
                                    type: string
                                  name:
                                    default: ""
                                    description: Name of the ConfigMap.
                                    type: string
                                  optional:
                                    description: If true, the container starts even
                                      if the ConfigMap or its key does not exist.
                                    type: boolean
                                required:
                                  - key
                                type: object
                                x-kubernetes-map-type: atomic
                              fieldRef:
                                description: Sets the environment variable from a field
                                  of the pod.
                                properties:
                                  apiVersion:
                                    description: API version that fieldPath refers to.
                                      Defaults to v1.
                                    type: string
                                  fieldPath:
                                    description: Path of the pod field to use, such
                                      as spec.nodeName.
                                    type: string
                                required:
                                  - fieldPath
                                type: object
                                x-kubernetes-map-type: atomic
                              fileKeyRef:
                                description: Sets the environment variable from a key
                                  of an env file in a volume.
                                properties:
                                  key:
                                    description: Key in the env file whose value is
                                      used.
                                    type: string
                                  optional:
                                    default: false
                                    description: If true, the container starts even
                                      if the env file or its key does not exist.
                                    type: boolean
                                  path:
                                    description: Path of the env file, relative to the
                                      volume.
                                    type: string
                                  volumeName:
                                    description: Name of the volume that contains the
                                      env file.
                                    type: string
                                required:
                                  - key
                                  - path
                                  - volumeName
                                type: object
                                x-kubernetes-map-type: atomic
                              resourceFieldRef:
                                description: Sets the environment variable from a container's
                                  resource limit or request.
                                properties:
                                  containerName:
                                    description: Name of the container whose resources
                                      are used. Defaults to this container.
                                    type: string
                                  divisor:
                                    anyOf:
                                      - type: integer
                                      - type: string
                                    description: Unit in which the resource is expressed,
                                      such as 1Mi. Defaults to 1.
                                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                    x-kubernetes-int-or-string: true
                                  resource:
                                    description: Resource limit or request to use, such
                                      as limits.memory.
                                    type: string
                                required:
                                  - resource
                                type: object
                                x-kubernetes-map-type: atomic
                              secretKeyRef:
                                description: Sets the environment variable from a key
                                  of a Secret.
                                properties:
                                  key:
                                    description: Key in the Secret whose value is used.
                                    type: string
                                  name:
                                    default: ""
                                    description: Name of the Secret.
                                    type: string
                                  optional:
                                    description: If true, the container starts even
                                      if the Secret or its key does not exist.
                                    type: boolean
                                required:
                                  - key
                                type: object
                                x-kubernetes-map-type: atomic
                            type: object
                        required:
                          - name
                        type: object
                      type: array
                    image:
                      description: Container image to run. If it has no tag or digest,
                        the Plan's version is used as the tag.
                      type: string
                    securityContext:
                      description: Security context of the container. If unset, the
                        upgrade container runs privileged and the prepare container
                        does not.
                      properties:
                        allowPrivilegeEscalation:
                          description: Whether a process may gain more privileges than
                            its parent.
                          type: boolean
                        appArmorProfile:
                          description: The container's AppArmor profile.
                          properties:
                            localhostProfile:
                              description: The AppArmor profile to use, which must already
                                exist on the node. Only valid if type is Localhost.
                              type: string
                            type:
                              description: "Type of AppArmor profile: RuntimeDefault,
                                Localhost or Unconfined."
                              type: string
                          required:
                            - type
                          type: object
                        capabilities:
                          description: Linux capabilities to add to or drop from the
                            container runtime's default set.
                          properties:
                            add:
                              description: Linux capabilities to add to the container.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            drop:
                              description: Linux capabilities to drop from the container.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                          type: object
                        privileged:
                          description: Whether the container runs in privileged mode,
                            which is equivalent to root on the node.
                          type: boolean
                        procMount:
                          description: "Type of /proc mount for the container: Default
                            or Unmasked."
                          type: string
                        readOnlyRootFilesystem:
                          description: Whether the container's root file system is read-only.
                          type: boolean
                        runAsGroup:
                          description: Group ID that the container's process runs as.
                          format: int64
                          type: integer
                        runAsNonRoot:
                          description: If true, the kubelet refuses to start the container
                            if it would run as root.
                          type: boolean
                        runAsUser:
                          description: User ID that the container's process runs as.
                          format: int64
                          type: integer
                        seLinuxOptions:
                          description: SELinux context of the container.
                          properties:
                            level:
                              description: SELinux level of the container.
                              type: string
                            role:
                              description: SELinux role of the container.
                              type: string
                            type:
                              description: SELinux type of the container.
                              type: string
                            user:
                              description: SELinux user of the container.
                              type: string
                          type: object
                        seccompProfile:
                          description: The container's seccomp profile.
                          properties:
                            localhostProfile:
                              description: The seccomp profile to use, which must already
                                exist on the node. Only valid if type is Localhost.
                              type: string
                            type:
                              description: "Type of seccomp profile: RuntimeDefault,
                                Localhost or Unconfined."
                              type: string
                          required:
                            - type
                          type: object
                        windowsOptions:
                          description: Security settings for containers on Windows nodes.
                          properties:
                            gmsaCredentialSpec:
                              description: Contents of the Windows gMSA credential spec
                                to use.
                              type: string
                            gmsaCredentialSpecName:
                              description: Name of the Windows gMSA credential spec
                                to use.
                              type: string
                            hostProcess:
                              description: Whether the container runs as a Windows HostProcess
                                container.
                              type: boolean
                            runAsUserName:
                              description: Windows user name that the container's process
                                runs as.
                              type: string
                          type: object
                      type: object
                    volumes:
                      description: Directories or files on the node to mount into the
                        container, as hostPath volumes.
                      items:
                        properties:
                          destination:
                            description: Path at which the volume is mounted in the
                              container.
                            type: string
                          name:
                            description: Name of the volume in the pod.
                            type: string
                          source:
                            description: Path of the directory or file on the node.
                            type: string
                        required:
                          - destination
                          - name
                          - source
                        type: object
                      type: array
                  required:
                    - image
                  type: object
                priorityClassName:
                  description: Name of the PriorityClass of the upgrade pods.
                  type: string
                secrets:
                  description: Secrets to mount into the prepare and upgrade containers.
                    When one of these Secrets changes, the Plan runs again on all its
                    nodes, unless ignoreUpdates is set for that Secret.
                  items:
                    properties:
                      defaultMode:
                        description: Permission bits of the files in the mounted Secret,
                          such as 0644.
                        format: int32
                        type: integer
                      ignoreUpdates:
                        description: If true, changing the Secret does not cause the
                          Plan to run again, and the Secret is allowed to be missing.
                          Defaults to false.
                        type: boolean
                      name:
                        description: Name of the Secret, in the Plan's namespace.
                        type: string
                      path:
                        description: Path at which the Secret is mounted. A relative
                          path is resolved under /run/system-upgrade/secrets. If empty,
                          the Secret is mounted at /run/system-upgrade/secrets/NAME,
                          where NAME is the name of the Secret.
                        type: string
                    required:
                      - name
                      - path
                    type: object
                  type: array
                serviceAccountName:
                  description: Name of the ServiceAccount that the upgrade pods run
                    as. Defaults to the namespace's default ServiceAccount.
                  type: string
                tolerations:
                  description: Additional tolerations for the upgrade pods. The pods
                    always tolerate the taint of a cordoned node.
                  items:
                    properties:
                      effect:
                        description: "Taint effect to match: NoSchedule, PreferNoSchedule
                          or NoExecute. If empty, all effects match."
                        type: string
                      key:
                        description: Taint key that the toleration applies to. An empty
                          key with operator Exists matches all taints.
                        type: string
                      operator:
                        description: "How the toleration matches the taint's value:
                          Equal, or Exists for any value. Defaults to Equal."
                        type: string
                      tolerationSeconds:
                        description: Number of seconds for which the pod tolerates a
                          NoExecute taint before it is evicted. If unset, the taint
                          is tolerated indefinitely.
                        format: int64
                        type: integer
                      value:
                        description: Taint value that the toleration matches when the
                          operator is Equal.
                        type: string
                    type: object
                  type: array
                upgrade:
                  description: Container that performs the upgrade on each node. The
                    node's root file system is mounted at /host.
                  properties:
                    args:
                      description: Arguments for the command or the image's entrypoint.
                      items:
                        type: string
                      type: array
                    command:
                      description: Command to run instead of the image's entrypoint.
                      items:
                        type: string
                      type: array
                    envFrom:
                      description: ConfigMaps and Secrets whose keys become environment
                        variables in the container.
                      items:
                        properties:
                          configMapRef:
                            description: ConfigMap whose keys all become environment
                              variables.
                            properties:
                              name:
                                default: ""
                                description: Name of the ConfigMap.
                                type: string
                              optional:
                                description: If true, the container starts even if the
                                  ConfigMap does not exist.
                                type: boolean
                            type: object
                            x-kubernetes-map-type: atomic
                          prefix:
                            description: Prefix to add to the name of each environment
                              variable from this source.
                            type: string
                          secretRef:
                            description: Secret whose keys all become environment variables.
                            properties:
                              name:
                                default: ""
                                description: Name of the Secret.
                                type: string
                              optional:
                                description: If true, the container starts even if the
                                  Secret does not exist.
                                type: boolean
                            type: object
                            x-kubernetes-map-type: atomic
                        type: object
                      type: array
                    envs:
                      description: Environment variables to set in the container, in
                        addition to the built-in SYSTEM_UPGRADE_* variables.
                      items:
                        properties:
                          name:
                            description: Name of the environment variable.
                            type: string
                          value:
                            description: Value of the environment variable. References
                              of the form $(NAME) are expanded.
                            type: string
                          valueFrom:
                            description: Source of the environment variable's value.
                              Cannot be combined with value.
                            properties:
                              configMapKeyRef:
                                description: Sets the environment variable from a key
                                  of a ConfigMap.
                                properties:
                                  key:
                                    description: Key in the ConfigMap whose value is
                                      used.
                                    type: string
                                  name:
                                    default: ""
                                    description: Name of the ConfigMap.
                                    type: string
                                  optional:
                                    description: If true, the container starts even
                                      if the ConfigMap or its key does not exist.
                                    type: boolean
                                required:
                                  - key
                                type: object
                                x-kubernetes-map-type: atomic
                              fieldRef:
                                description: Sets the environment variable from a field
                                  of the pod.
                                properties:
                                  apiVersion:
                                    description: API version that fieldPath refers to.
                                      Defaults to v1.
                                    type: string
                                  fieldPath:
                                    description: Path of the pod field to use, such
                                      as spec.nodeName.
                                    type: string
                                required:
                                  - fieldPath
                                type: object
                                x-kubernetes-map-type: atomic
                              fileKeyRef:
                                description: Sets the environment variable from a key
                                  of an env file in a volume.
                                properties:
                                  key:
                                    description: Key in the env file whose value is
                                      used.
                                    type: string
                                  optional:
                                    default: false
                                    description: If true, the container starts even
                                      if the env file or its key does not exist.
                                    type: boolean
                                  path:
                                    description: Path of the env file, relative to the
                                      volume.
                                    type: string
                                  volumeName:
                                    description: Name of the volume that contains the
                                      env file.
                                    type: string
                                required:
                                  - key
                                  - path
                                  - volumeName
                                type: object
                                x-kubernetes-map-type: atomic
                              resourceFieldRef:
                                description: Sets the environment variable from a container's
                                  resource limit or request.
                                properties:
                                  containerName:
                                    description: Name of the container whose resources
                                      are used. Defaults to this container.
                                    type: string
                                  divisor:
                                    anyOf:
                                      - type: integer
                                      - type: string
                                    description: Unit in which the resource is expressed,
                                      such as 1Mi. Defaults to 1.
                                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                    x-kubernetes-int-or-string: true
                                  resource:
                                    description: Resource limit or request to use, such
                                      as limits.memory.
                                    type: string
                                required:
                                  - resource
                                type: object
                                x-kubernetes-map-type: atomic
                              secretKeyRef:
                                description: Sets the environment variable from a key
                                  of a Secret.
                                properties:
                                  key:
                                    description: Key in the Secret whose value is used.
                                    type: string
                                  name:
                                    default: ""
                                    description: Name of the Secret.
                                    type: string
                                  optional:
                                    description: If true, the container starts even
                                      if the Secret or its key does not exist.
                                    type: boolean
                                required:
                                  - key
                                type: object
                                x-kubernetes-map-type: atomic
                            type: object
                        required:
                          - name
                        type: object
                      type: array
                    image:
                      description: Container image to run. If it has no tag or digest,
                        the Plan's version is used as the tag.
                      type: string
                    securityContext:
                      description: Security context of the container. If unset, the
                        upgrade container runs privileged and the prepare container
                        does not.
                      properties:
                        allowPrivilegeEscalation:
                          description: Whether a process may gain more privileges than
                            its parent.
                          type: boolean
                        appArmorProfile:
                          description: The container's AppArmor profile.
                          properties:
                            localhostProfile:
                              description: The AppArmor profile to use, which must already
                                exist on the node. Only valid if type is Localhost.
                              type: string
                            type:
                              description: "Type of AppArmor profile: RuntimeDefault,
                                Localhost or Unconfined."
                              type: string
                          required:
                            - type
                          type: object
                        capabilities:
                          description: Linux capabilities to add to or drop from the
                            container runtime's default set.
                          properties:
                            add:
                              description: Linux capabilities to add to the container.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            drop:
                              description: Linux capabilities to drop from the container.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                          type: object
                        privileged:
                          description: Whether the container runs in privileged mode,
                            which is equivalent to root on the node.
                          type: boolean
                        procMount:
                          description: "Type of /proc mount for the container: Default
                            or Unmasked."
                          type: string
                        readOnlyRootFilesystem:
                          description: Whether the container's root file system is read-only.
                          type: boolean
                        runAsGroup:
                          description: Group ID that the container's process runs as.
                          format: int64
                          type: integer
                        runAsNonRoot:
                          description: If true, the kubelet refuses to start the container
                            if it would run as root.
                          type: boolean
                        runAsUser:
                          description: User ID that the container's process runs as.
                          format: int64
                          type: integer
                        seLinuxOptions:
                          description: SELinux context of the container.
                          properties:
                            level:
                              description: SELinux level of the container.
                              type: string
                            role:
                              description: SELinux role of the container.
                              type: string
                            type:
                              description: SELinux type of the container.
                              type: string
                            user:
                              description: SELinux user of the container.
                              type: string
                          type: object
                        seccompProfile:
                          description: The container's seccomp profile.
                          properties:
                            localhostProfile:
                              description: The seccomp profile to use, which must already
                                exist on the node. Only valid if type is Localhost.
                              type: string
                            type:
                              description: "Type of seccomp profile: RuntimeDefault,
                                Localhost or Unconfined."
                              type: string
                          required:
                            - type
                          type: object
                        windowsOptions:
                          description: Security settings for containers on Windows nodes.
                          properties:
                            gmsaCredentialSpec:
                              description: Contents of the Windows gMSA credential spec
                                to use.
                              type: string
                            gmsaCredentialSpecName:
                              description: Name of the Windows gMSA credential spec
                                to use.
                              type: string
                            hostProcess:
                              description: Whether the container runs as a Windows HostProcess
                                container.
                              type: boolean
                            runAsUserName:
                              description: Windows user name that the container's process
                                runs as.
                              type: string
                          type: object
                      type: object
                    volumes:
                      description: Directories or files on the node to mount into the
                        container, as hostPath volumes.
                      items:
                        properties:
                          destination:
                            description: Path at which the volume is mounted in the
                              container.
                            type: string
                          name:
                            description: Name of the volume in the pod.
                            type: string
                          source:
                            description: Path of the directory or file on the node.
                            type: string
                        required:
                          - destination
                          - name
                          - source
                        type: object
                      type: array
                  required:
                    - image
                  type: object
                version:
                  description: Version to upgrade to, such as v1.33.4+rke2r1. Takes
                    precedence over channel.
                  type: string
                window:
                  description: Maintenance window in which node upgrades can start.
                    An upgrade Job that is still running when the window closes is allowed
                    to finish. If unset, upgrades can start at any time.
                  properties:
                    days:
                      description: Days of the week on which the window opens, such
                        as saturday or sat. If unset, the window never opens.
                      items:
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
                        type: string
                      minItems: 1
                      type: array
                    endTime:
                      description: "Time of day at which the window closes, such as
                        23:00. If endTime is earlier than startTime, the window is open
                        twice on each listed day: from midnight to endTime, and from
                        startTime to midnight."
                      type: string
                    startTime:
                      description: Time of day at which the window opens, such as 19:00
                        or 07:00pm.
                      type: string
                    timeZone:
                      description: IANA time zone of startTime and endTime, such as
                        Europe/Berlin. Defaults to UTC.
                      type: string
                  type: object
              required:
                - upgrade
              type: object
            status:
              default:
                observedGeneration: -1
              description: Progress of the Plan's rollout. Written by the controller.
              properties:
                applying:
                  description: Hostnames of the nodes whose upgrade is in progress or
                    has failed. These nodes count against spec.concurrency. While the
                    Plan has the Queued condition, this field instead lists the node
                    that will be upgraded next.
                  items:
                    type: string
                  type: array
                conditions:
                  description: Conditions that report whether the Plan is valid, in
                    progress, stalled or complete.
                  items:
                    properties:
                      lastTransitionTime:
                        description: Time at which the condition's status last changed.
                        type: string
                      lastUpdateTime:
                        description: Time at which the condition was last updated.
                        type: string
                      message:
                        description: Human-readable details about the condition.
                        type: string
                      reason:
                        description: Machine-readable reason for the condition's status,
                          in CamelCase.
                        type: string
                      status:
                        description: "Status of the condition: True, False or Unknown."
                        type: string
                      type:
                        description: "Type of the condition: Validated, LatestResolved,
                          Complete, Ready, Reconciling, Stalled or Queued. Queued is
                          present while the node listed in status.applying is next in
                          line but has not started its upgrade."
                        type: string
                    required:
                      - status
                      - type
                    type: object
                  type: array
                  x-kubernetes-list-map-keys:
                    - type
                  x-kubernetes-list-type: map
                health:
                  description: How the cluster compares with its state before the rollout.
                    Present during and after a rollout.
                  properties:
                    message:
                      description: What is wrong, or what cannot be checked.
                      type: string
                    qualifiesAt:
                      description: Time at which the version is qualified if the cluster
                        stays healthy.
                      type: string
                    since:
                      description: Time at which the cluster entered this state.
                      type: string
                    state:
                      description: "State of the cluster: Healthy, Degraded or Unknown."
                      type: string
                  required:
                    - state
                    - since
                  type: object
                history:
                  description: "History of up to 40 node upgrades: those in progress,
                    those that failed, and the most recent successful ones."
                  items:
                    properties:
                      claimedAt:
                        description: Time at which the node was picked for upgrade,
                          before it was cordoned and drained.
                        type: string
                      doneAt:
                        description: Time at which the upgraded node returned to service.
                        type: string
                      drainSkipped:
                        description: True if the node was cordoned but not drained,
                          because no other node could run its pods.
                        type: boolean
                      from:
                        description: Version of the kubelet before the upgrade.
                        type: string
                      node:
                        description: Name of the node.
                        type: string
                      startedAt:
                        description: Time at which the upgrade started on the node,
                          after any drain.
                        type: string
                      version:
                        description: Target version of the node's upgrade, with "+"
                          replaced by "-".
                        type: string
                    required:
                      - node
                      - version
                      - claimedAt
                    type: object
                  type: array
                  x-kubernetes-list-type: atomic
                latestHash:
                  description: Hash of the Plan's version, ServiceAccount and Secrets,
                    which identifies the current rollout. A node is up to date when
                    its label plan.upgrade.cattle.io/<plan name> has this value.
                  type: string
                latestVersion:
                  description: Version that is being rolled out, with "+" replaced by
                    "-" as in image tags.
                  type: string
                leadingHold:
                  description: Main reason why the rollout is waiting. Absent if it
                    is not waiting.
                  properties:
                    blockedBy:
                      description: Object that blocks the rollout, as kind/namespace/name.
                      type: string
                    endedBy:
                      description: 'What resolves the wait: "time" (it ends by itself),
                        "cluster" (something in the cluster must change) or "person"
                        (it needs manual action).'
                      type: string
                    message:
                      description: Human-readable explanation of what the rollout is
                        waiting for.
                      type: string
                    node:
                      description: Name of the node that the rollout is waiting on.
                        Absent if the reason applies to the whole Plan.
                      type: string
                    reason:
                      description: Machine-readable reason why the rollout is waiting.
                        Drover's runbook explains each reason.
                      type: string
                    retryAt:
                      description: Time at which the wait is expected to end, if known.
                      type: string
                    since:
                      description: Time at which the rollout started waiting for this
                        reason.
                      type: string
                  required:
                    - reason
                    - message
                    - since
                    - endedBy
                  type: object
                nodeCounts:
                  description: Number of nodes in each state of the current rollout.
                  properties:
                    done:
                      description: Number of nodes that have completed the current rollout.
                      type: integer
                    failed:
                      description: Number of nodes whose upgrade failed in the current
                        rollout.
                      type: integer
                    held:
                      description: Number of nodes that are waiting for their upgrade
                        to start, for any reason.
                      type: integer
                    inFlight:
                      description: Number of nodes that are being upgraded.
                      type: integer
                    selected:
                      description: Number of nodes that the Plan selects.
                      type: integer
                  required:
                    - selected
                    - done
                    - inFlight
                    - failed
                    - held
                  type: object
                nodeStatuses:
                  description: "Status of up to 20 nodes: those that have failed or
                    are being upgraded, followed by those that are waiting."
                  items:
                    properties:
                      blockedBy:
                        description: Object that blocks the node's upgrade, as kind/namespace/name.
                        type: string
                      endedBy:
                        description: 'What resolves the wait: "time" (it ends by itself),
                          "cluster" (something in the cluster must change) or "person"
                          (it needs manual action).'
                        type: string
                      failsAt:
                        description: Time by which the node's upgrade will be marked
                          as failed if nothing changes.
                        type: string
                      message:
                        description: Human-readable explanation of what the node is
                          waiting for, or why its upgrade failed.
                        type: string
                      name:
                        description: Name of the node.
                        type: string
                      phase:
                        description: "Phase of the node's upgrade: Pending, Preflight,
                          Draining, Upgrading, Verifying, Soaking, Done or Failed."
                        type: string
                      reason:
                        description: Machine-readable reason why the node is waiting.
                          Drover's runbook explains each reason.
                        type: string
                      since:
                        description: Time at which the node started waiting for the
                          current reason.
                        type: string
                    required:
                      - name
                      - phase
                    type: object
                  type: array
                  x-kubernetes-list-type: atomic
                observedGeneration:
                  description: The Plan's metadata.generation that this status is based
                    on. -1 until the controller has processed the Plan.
                  format: int64
                  type: integer
                qualified:
                  description: The last versions with which the cluster stayed healthy
                    for the RolloutPolicy's spec.release.soak, oldest first.
                  items:
                    properties:
                      from:
                        description: Version that the nodes ran before, if they were
                          upgraded.
                        type: string
                      healthySince:
                        description: Time at which the successful soak began.
                        type: string
                      qualifiedAt:
                        description: Time at which the version was qualified.
                        type: string
                      revoked:
                        description: "Set if the version turned out to be bad after
                          it was qualified: ClusterDegraded, ReleaseWithdrawn, ReleaseBlocked
                          or RolledBack."
                        type: string
                      version:
                        description: Version that was qualified.
                        type: string
                    required:
                      - version
                      - healthySince
                      - qualifiedAt
                    type: object
                  type: array
                  x-kubernetes-list-type: atomic
                upcoming:
                  description: Up to 5 releases of the channel that wait under the RolloutPolicy's
                    spec.release, oldest first.
                  items:
                    properties:
                      firstSeen:
                        description: Time at which this cluster first saw the release
                          in the channel.
                        type: string
                      message:
                        description: Human-readable summary of the other fields.
                        type: string
                      reason:
                        description: Machine-readable reason why the release is waiting
                          or will not start.
                        type: string
                      startsAt:
                        description: Time at which the release is expected to start.
                          Absent if it will not start as things are.
                        type: string
                      version:
                        description: Version of the release.
                        type: string
                    required:
                      - version
                      - firstSeen
                      - reason
                      - message
                    type: object
                  type: array
                  x-kubernetes-list-type: atomic
              type: object
          type: object
      served: true
      storage: true
      subresources:
        status: {}
---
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
    - additionalPrinterColumns:
        - jsonPath: .status.plans
          name: Plans
          type: string
        - jsonPath: .status.conditions[?(@.type=='Ready')].status
          name: Ready
          type: string
        - jsonPath: .status.conditions[?(@.message!='')].message
          name: Message
          type: string
      name: v1alpha1
      schema:
        openAPIV3Schema:
          description: A RolloutPolicy sets limits and checks for the rollout of Plans
            in its namespace, such as maintenance windows, canary waves and failure
            limits.
          properties:
            apiVersion:
              description: "API group and version of this object: drover.io/v1alpha1."
              type: string
            kind:
              description: "Kind of this object: RolloutPolicy."
              type: string
            metadata:
              type: object
            spec:
              description: Limits and checks for the rollout of the selected Plans.
                All fields are optional. Where a field is a percentage of nodes, the
                result is rounded down, to a minimum of one node.
              properties:
                after:
                  description: Names of other Plans to wait for. A Plan that uses this
                    policy starts only after these Plans have finished rolling out the
                    same version.
                  items:
                    type: string
                  type: array
                  x-kubernetes-list-type: atomic
                budget:
                  description: Limits on how many nodes can be unavailable at once.
                  minProperties: 1
                  properties:
                    alreadyUnavailable:
                      description: "How to treat nodes that were cordoned by a user
                        or another controller. Skip: wait until they are uncordoned.
                        Last: upgrade them after all other nodes. Include: upgrade them
                        in the normal order. Drover never uncordons these nodes. Defaults
                        to Skip for server nodes and Last for agent nodes."
                      enum:
                        - Skip
                        - Last
                        - Include
                      type: string
                    maxUnavailable:
                      anyOf:
                        - type: integer
                        - type: string
                      description: Maximum number or percentage of nodes that can be
                        unavailable at once, for any reason, across all Plans that use
                        this policy. If set to 0, only nodes that are already unavailable
                        are upgraded. If unset, only each Plan's concurrency applies.
                      pattern: ^[0-9]{1,9}%?$
                      x-kubernetes-int-or-string: true
                    spread:
                      description: Limits on unavailable nodes per topology domain,
                        such as a zone.
                      items:
                        properties:
                          domains:
                            description: Whether nodes in different topology domains
                              can be upgraded at the same time (Any), or only in one
                              domain at a time (Sequential). Defaults to Any.
                            enum:
                              - Any
                              - Sequential
                            type: string
                          maxUnavailable:
                            anyOf:
                              - type: integer
                              - type: string
                            description: Maximum number or percentage of nodes in each
                              topology domain that can be unavailable at once. If unset,
                              there is no limit per domain.
                            pattern: ^[0-9]{1,9}%?$
                            x-kubernetes-int-or-string: true
                          topologyKey:
                            description: Node label whose values define the topology
                              domains, such as topology.kubernetes.io/zone. Nodes without
                              the label form one domain.
                            type: string
                        required:
                          - topologyKey
                        type: object
                      type: array
                  type: object
                coordinate:
                  description: Coordination with other controllers that disrupt nodes,
                    so that they do not act at the same time as Drover.
                  minProperties: 1
                  properties:
                    kured:
                      description: If true, Drover holds the lock of the kured reboot
                        daemon during node upgrades, so that kured does not reboot nodes
                        at the same time. If kured already holds the lock, Drover waits.
                        Defaults to false.
                      type: boolean
                  type: object
                drain:
                  description: Options for draining nodes. They apply only to Plans
                    that set spec.drain.
                  minProperties: 1
                  properties:
                    engine:
                      description: Deprecated and ignored. Nodes are always drained
                        by the Drover controller, not by the upgrade Job.
                      enum:
                        - Controller
                        - Job
                      type: string
                    forecast:
                      description: "Whether to check, before cordoning a node, that
                        its pods can be evicted. Warn: report PodDisruptionBudgets that
                        would block the drain. Enforce: also dry-run the evictions,
                        and postpone the node's upgrade while any eviction would be
                        refused. Off: do not report drains that would be blocked. Defaults
                        to Warn."
                      enum:
                        - Enforce
                        - Warn
                        - "Off"
                      type: string
                    maxBlockedNodes:
                      anyOf:
                        - type: integer
                        - type: string
                      description: Maximum number or percentage of nodes whose upgrade
                        can be postponed because their drain timed out. If more nodes
                        are postponed, the rollout stops. Applies when onTimeout is
                        Release or Quarantine. Defaults to 1.
                      pattern: ^[0-9]{1,9}%?$
                      x-kubernetes-int-or-string: true
                    onTimeout:
                      description: 'What to do when draining a node times out. Fail
                        (the default): mark the node as failed. Release: uncordon the
                        node and retry it after the other nodes. Quarantine: leave the
                        node cordoned until you run "kubectl drover retry", and continue
                        with other nodes. Proceed: upgrade the node anyway, if the only
                        pods left are those whose eviction was refused.'
                      enum:
                        - Fail
                        - Release
                        - Quarantine
                        - Proceed
                      type: string
                    rules:
                      description: Rules that change how and in which order specific
                        pods are drained. The first rule that matches a pod applies.
                      items:
                        properties:
                          behavior:
                            description: "What the drain does with the selected pods.
                              Evict: evict them. Skip: leave them running. WaitCompleted:
                              wait for them to finish. Defaults to Evict."
                            enum:
                              - Evict
                              - Skip
                              - WaitCompleted
                            type: string
                          order:
                            description: Eviction order of the selected pods. Pods are
                              evicted only after all pods with a lower order are gone.
                              Between -1000 and 1000. Defaults to 0.
                            format: int32
                            maximum: 1000
                            minimum: -1000
                            type: integer
                          podSelector:
                            description: Selects the pods that this drain rule applies
                              to, in all namespaces. An empty selector matches all pods.
                            properties:
                              matchExpressions:
                                description: Label selector requirements. An object
                                  must meet all of them to be selected.
                                items:
                                  properties:
                                    key:
                                      description: Label key that the requirement applies
                                        to.
                                      type: string
                                    operator:
                                      description: "How the label is compared with values:
                                        In, NotIn, Exists or DoesNotExist."
                                      type: string
                                    values:
                                      description: Label values for the operators In
                                        and NotIn. Must be empty for Exists and DoesNotExist.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  required:
                                    - key
                                    - operator
                                  type: object
                                type: array
                                x-kubernetes-list-type: atomic
                              matchLabels:
                                additionalProperties:
                                  type: string
                                description: Labels that an object must have, with exactly
                                  these values, to be selected.
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                          timeout:
                            description: How long to wait for the selected pods to finish
                              before evicting them, measured from when the node is cordoned.
                              Only valid with behavior WaitCompleted. If unset or 0s,
                              only the drain timeout applies.
                            pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                            type: string
                        required:
                          - podSelector
                        type: object
                        x-kubernetes-validations:
                          - message: timeout is only allowed with behavior WaitCompleted
                            rule: "!has(self.timeout) || (has(self.behavior) && self.behavior
                              == 'WaitCompleted')"
                      type: array
                    timeout:
                      description: Time limit for draining a node, such as 30m, measured
                        from when it is cordoned. 0s means no limit. If unset, the Plan's
                        spec.drain.timeout applies. If both this field and onTimeout
                        are unset, a drain that times out is retried until the upgrade
                        Job's backoff limit or deadline is reached.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      type: string
                    volumeDetachTimeout:
                      description: How long to wait for volumes to detach from a drained
                        node. After this time, the upgrade starts anyway. Defaults to
                        0s, which means no wait.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      type: string
                  type: object
                etcdSnapshot:
                  description: Checks for a recent etcd snapshot before a server is
                    upgraded.
                  minProperties: 1
                  properties:
                    maxAge:
                      description: Maximum age of an etcd snapshot that still counts
                        as recent. Must be greater than 0. Defaults to 24h.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      type: string
                    policy:
                      description: "What to do if there is no recent etcd snapshot before
                        a server upgrade. Off: do not check. Warn: emit a warning event
                        and continue. Require: wait for a snapshot. Defaults to Off."
                      enum:
                        - "Off"
                        - Warn
                        - Require
                      type: string
                  type: object
                exclusions:
                  description: Periods, such as a change freeze, in which no node upgrade
                    starts, even if a maintenance window is open.
                  items:
                    properties:
                      from:
                        description: Start of the period without upgrades, as an RFC
                          3339 time such as 2026-12-18T00:00:00Z.
                        type: string
                      reason:
                        description: Why upgrades are not allowed in this period. Shown
                          in the status of waiting Plans.
                        type: string
                      to:
                        description: End of the period without upgrades, as an RFC 3339
                          time. Must be later than "from".
                        type: string
                    required:
                      - from
                      - to
                    type: object
                    x-kubernetes-validations:
                      - message: '"from" must be earlier than "to"'
                        rule: timestamp(self.from) < timestamp(self.to)
                  type: array
                failure:
                  description: Specifies how failed node upgrades are retried, and how
                    many failures stop the rollout.
                  minProperties: 1
                  properties:
                    backoff:
                      description: Exponential backoff between automatic retries of
                        a failed node upgrade.
                      minProperties: 1
                      properties:
                        base:
                          description: Delay before the first retry of a failed node
                            upgrade. The delay doubles with each further retry. Defaults
                            to 5m.
                          pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                          type: string
                        cap:
                          description: Maximum delay between retries of a failed node
                            upgrade. Must not be shorter than backoff.base. Defaults
                            to 24h.
                          pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                          type: string
                      type: object
                      x-kubernetes-validations:
                        - message: backoff.base must not be greater than backoff.cap
                          rule: "!has(self.base) || !has(self.cap) || duration(self.base)
                            <= duration(self.cap)"
                    maxFailures:
                      anyOf:
                        - type: integer
                        - type: string
                      description: Number or percentage of failed nodes at which the
                        rollout stops. Minimum 1. Defaults to 1.
                      pattern: ^[0-9]{1,9}%?$
                      x-kubernetes-int-or-string: true
                    retries:
                      description: Number of times a failed node upgrade is retried
                        automatically. Between 0 and 100. Defaults to 0.
                      format: int32
                      maximum: 100
                      minimum: 0
                      type: integer
                    uncordonOnFailure:
                      description: "Whether to uncordon a node after its upgrade fails:
                        Always, Never, or IfUnchanged (uncordon only if the upgrade
                        container never ran on the node). Defaults to IfUnchanged."
                      enum:
                        - IfUnchanged
                        - Never
                        - Always
                      type: string
                  type: object
                gates:
                  description: External checks, such as a Prometheus query, that must
                    pass before the rollout continues. A check that cannot be evaluated
                    blocks the rollout. At most 20 checks are allowed.
                  items:
                    properties:
                      at:
                        description: "Points in the rollout at which this check must
                          pass. PlanStart: before the first node is upgraded. NodeStart:
                          before each node is upgraded. NodeEnd: after a node is upgraded
                          and verified, before it is uncordoned. WaveEnd: before the
                          next wave of nodes starts. PlanEnd: throughout spec.release.soak,
                          which must be set."
                        items:
                          enum:
                            - PlanStart
                            - NodeStart
                            - NodeEnd
                            - WaveEnd
                            - PlanEnd
                          type: string
                        maxItems: 5
                        minItems: 1
                        type: array
                        x-kubernetes-list-type: atomic
                      name:
                        description: Name of this gate (a check that the rollout waits
                          for), shown in status messages. Must be unique within the
                          policy.
                        maxLength: 63
                        pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                        type: string
                      object:
                        description: Checks the conditions or fields of Kubernetes objects.
                          The controller needs RBAC permission to read them.
                        properties:
                          apiVersion:
                            description: API version of the objects to check, such as
                              apps/v1.
                            maxLength: 253
                            type: string
                          expect:
                            description: Requirements that each checked object must
                              meet before the rollout can continue. Between 1 and 20
                              items.
                            items:
                              properties:
                                condition:
                                  description: Status condition that the object must
                                    have. A condition whose observedGeneration is older
                                    than the object's generation does not count. Cannot
                                    be combined with path.
                                  properties:
                                    status:
                                      description: Status that the condition must have.
                                        Defaults to True.
                                      maxLength: 253
                                      type: string
                                    type:
                                      description: Type of the status condition to check,
                                        such as Ready.
                                      maxLength: 253
                                      type: string
                                  required:
                                    - type
                                  type: object
                                operator:
                                  description: Operator used to check the field that
                                    "path" selects. eq and ne compare the field with
                                    "value" as a string. gt, ge, lt and le compare the
                                    field with "value" as a number or quantity. in and
                                    notIn check whether the field is one of "values".
                                    exists and absent check only whether the field is
                                    present.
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
                                  type: string
                                path:
                                  description: JSONPath of the field to check, such
                                    as .status.phase. If the path contains [*], every
                                    item of the list must pass the check. JSONPath filters
                                    are not supported. The operator field must also
                                    be set.
                                  maxLength: 512
                                  type: string
                                value:
                                  anyOf:
                                    - type: integer
                                    - type: string
                                  description: Value to compare with the field that
                                    "path" selects. Required for the operators eq, ne,
                                    gt, ge, lt and le.
                                  x-kubernetes-int-or-string: true
                                values:
                                  description: Values to compare with the field that
                                    "path" selects. Required for the operators in and
                                    notIn. Between 1 and 50 items.
                                  items:
                                    anyOf:
                                      - type: integer
                                      - type: string
                                    x-kubernetes-int-or-string: true
                                  maxItems: 50
                                  minItems: 1
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                              x-kubernetes-validations:
                                - message: must specify exactly one of condition or path
                                  rule: has(self.condition) != has(self.path)
                                - message: operator is required with path, and not allowed
                                    with condition
                                  rule: has(self.path) == has(self.operator)
                                - message: values is required with the operators in and
                                    notIn, and not allowed otherwise
                                  rule: has(self.values) == (has(self.operator) && self.operator
                                    in ['in', 'notIn'])
                                - message: value is required with the operators eq, ne,
                                    gt, ge, lt and le, and not allowed otherwise
                                  rule: has(self.value) == (has(self.operator) && self.operator
                                    in ['eq', 'ne', 'gt', 'ge', 'lt', 'le'])
                            maxItems: 20
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: atomic
                          kind:
                            description: Kind of the objects to check, such as Deployment.
                              Secret is not allowed.
                            maxLength: 253
                            type: string
                          name:
                            description: Name of the object to check. Specify either
                              name or selector.
                            maxLength: 253
                            type: string
                          namespace:
                            description: Namespace of the objects to check. Leave unset
                              for cluster-scoped objects, or to apply the selector to
                              all namespaces.
                            maxLength: 253
                            type: string
                          selector:
                            description: Selects the objects to check by label. At least
                              one object must match. Specify either name or selector.
                            properties:
                              matchExpressions:
                                description: Label selector requirements. An object
                                  must meet all of them to be selected.
                                items:
                                  properties:
                                    key:
                                      description: Label key that the requirement applies
                                        to.
                                      type: string
                                    operator:
                                      description: "How the label is compared with values:
                                        In, NotIn, Exists or DoesNotExist."
                                      type: string
                                    values:
                                      description: Label values for the operators In
                                        and NotIn. Must be empty for Exists and DoesNotExist.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  required:
                                    - key
                                    - operator
                                  type: object
                                type: array
                                x-kubernetes-list-type: atomic
                              matchLabels:
                                additionalProperties:
                                  type: string
                                description: Labels that an object must have, with exactly
                                  these values, to be selected.
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                        required:
                          - apiVersion
                          - expect
                          - kind
                        type: object
                        x-kubernetes-validations:
                          - message: must specify exactly one of name or selector
                            rule: has(self.name) != has(self.selector)
                          - message: kind must not be Secret
                            rule: self.apiVersion != 'v1' || self.kind != 'Secret'
                      onTimeout:
                        description: 'What to do if this check does not pass within
                          its timeout. Pause: keep waiting, and report the Plan as stalled.
                          Fail: stop the rollout until you run "kubectl drover retry"
                          (for a check at NodeEnd, mark the node as failed instead).
                          Continue: proceed as if the check had passed. Defaults to
                          Pause.'
                        enum:
                          - Pause
                          - Fail
                          - Continue
                        type: string
                      podsAbsent:
                        description: Blocks the rollout until no pods match a selector.
                          Pods that have succeeded or failed are ignored.
                        properties:
                          namespace:
                            description: Namespace in which to look for the pods. Defaults
                              to all namespaces.
                            maxLength: 253
                            type: string
                          onNode:
                            description: If true, only pods on the node being upgraded
                              are checked. Only valid if the gate's "at" field lists
                              nothing other than NodeStart and NodeEnd. Defaults to
                              false.
                            type: boolean
                          selector:
                            description: Label selector for the pods that must be gone
                              before the rollout can continue.
                            properties:
                              matchExpressions:
                                description: Label selector requirements. An object
                                  must meet all of them to be selected.
                                items:
                                  properties:
                                    key:
                                      description: Label key that the requirement applies
                                        to.
                                      type: string
                                    operator:
                                      description: "How the label is compared with values:
                                        In, NotIn, Exists or DoesNotExist."
                                      type: string
                                    values:
                                      description: Label values for the operators In
                                        and NotIn. Must be empty for Exists and DoesNotExist.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  required:
                                    - key
                                    - operator
                                  type: object
                                type: array
                                x-kubernetes-list-type: atomic
                              matchLabels:
                                additionalProperties:
                                  type: string
                                description: Labels that an object must have, with exactly
                                  these values, to be selected.
                                type: object
                            type: object
                            x-kubernetes-map-type: atomic
                        required:
                          - selector
                        type: object
                      prometheus:
                        description: Runs a Prometheus query and compares the result
                          with an expected value.
                        properties:
                          caBundle:
                            description: PEM-encoded CA certificates to trust for the
                              Prometheus server, in addition to the system's CA certificates.
                              Cannot be combined with caSecretRef.
                            maxLength: 65536
                            type: string
                          caSecretRef:
                            description: Reference to a key in a Secret that contains
                              PEM-encoded CA certificates to trust for the Prometheus
                              server. The Secret must have the label drover.io/readable=true.
                              Cannot be combined with caBundle.
                            properties:
                              key:
                                description: Key of the entry to read from the Secret's
                                  data.
                                maxLength: 253
                                type: string
                              name:
                                description: Name of the Secret, in the policy's namespace.
                                maxLength: 253
                                type: string
                            required:
                              - key
                              - name
                            type: object
                          emptyIs:
                            description: "What to do if the Prometheus query returns
                              no samples. Pass: treat the check as passed. Hold: block
                              the rollout. Defaults to Hold."
                            enum:
                              - Pass
                              - Hold
                            type: string
                          expect:
                            description: Comparison that every sample of the query result
                              must satisfy before the rollout can continue.
                            properties:
                              operator:
                                description: 'Operator that compares each sample of
                                  the query result with the number in "value": eq, ne,
                                  gt, ge, lt or le.'
                                enum:
                                  - eq
                                  - ne
                                  - gt
                                  - ge
                                  - lt
                                  - le
                                type: string
                              value:
                                description: Number that each sample of the query result
                                  is compared with.
                                type: number
                            required:
                              - operator
                              - value
                            type: object
                          query:
                            description: PromQL expression to evaluate. It must return
                              an instant vector or a scalar.
                            maxLength: 4096
                            minLength: 1
                            type: string
                          tokenSecretRef:
                            description: Reference to a key in a Secret that contains
                              a bearer token for the Prometheus server. The Secret must
                              have the label drover.io/readable=true.
                            properties:
                              key:
                                description: Key of the entry to read from the Secret's
                                  data.
                                maxLength: 253
                                type: string
                              name:
                                description: Name of the Secret, in the policy's namespace.
                                maxLength: 253
                                type: string
                            required:
                              - key
                              - name
                            type: object
                          url:
                            description: Base URL of the Prometheus server, without
                              /api/v1/query, such as https://prometheus.monitoring:9090.
                            maxLength: 2048
                            pattern: ^https?://
                            type: string
                        required:
                          - expect
                          - query
                          - url
                        type: object
                        x-kubernetes-validations:
                          - message: must not specify both caBundle and caSecretRef
                            rule: "!(has(self.caBundle) && has(self.caSecretRef))"
                      stableFor:
                        description: How long this check must pass without interruption
                          before the rollout continues. Defaults to 0s.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                        type: string
                      timeout:
                        description: How long to wait for this check to pass before
                          taking the action set in onTimeout. If unset, the rollout
                          waits indefinitely.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                        type: string
                    required:
                      - at
                      - name
                    type: object
                    x-kubernetes-validations:
                      - message: must specify exactly one of object, prometheus or podsAbsent
                        rule: "(has(self.object) ? 1 : 0) + (has(self.prometheus) ? 1
                          : 0) + (has(self.podsAbsent) ? 1 : 0) == 1"
                      - message: podsAbsent.onNode is only allowed for gates at NodeStart
                          or NodeEnd
                        rule: "!has(self.podsAbsent) || !has(self.podsAbsent.onNode) ||
                          !self.podsAbsent.onNode || self.at.all(where, where in ['NodeStart',
                          'NodeEnd'])"
                  maxItems: 20
                  type: array
                  x-kubernetes-list-map-keys:
                    - name
                  x-kubernetes-list-type: map
                health:
                  description: Options for the comparison of the cluster with its state
                    before a rollout.
                  minProperties: 1
                  properties:
                    ignore:
                      description: Nodes, and objects in kube-system, that never make
                        the cluster count as degraded, such as Deployment/metrics-server,
                        Job/helm-install-traefik or Node/edge-1. At most 100 are allowed.
                      items:
                        maxLength: 265
                        pattern: ^(Deployment|DaemonSet|StatefulSet|Job|Node)\/[a-z0-9][-.a-z0-9]*$
                        type: string
                      maxItems: 100
                      type: array
                      x-kubernetes-list-type: atomic
                    onDegraded:
                      description: 'What to do if a chart or workload in kube-system
                        breaks during a Kubernetes upgrade. Report: report it and continue.
                        Stop: also start no more nodes until it recovers or you run
                        "kubectl drover retry". Defaults to Report.'
                      enum:
                        - Report
                        - Stop
                      type: string
                  type: object
                hooks:
                  description: External programs that Drover waits for before or after
                    upgrading each node. A program signals that Drover can continue
                    by setting an annotation on the node.
                  minProperties: 1
                  properties:
                    after:
                      description: External programs to wait for after a node is upgraded
                        and verified, before it is uncordoned. Each program must confirm
                        by setting an annotation on the node. At most 10 hooks are allowed.
                      items:
                        properties:
                          ackAnnotation:
                            description: Key of the node annotation that the external
                              program sets to let Drover continue, such as example.com/ready.
                              The program must copy the value of the node's drover.io/hook-request
                              annotation into this annotation.
                            maxLength: 317
                            type: string
                          name:
                            description: Name of the hook, shown in status messages.
                            maxLength: 63
                            pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                            type: string
                          timeout:
                            description: How long to wait for the external program to
                              set its annotation on the node before reporting the Plan
                              as stalled. Drover keeps waiting even after this timeout.
                              If unset, there is no timeout.
                            pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                            type: string
                        required:
                          - ackAnnotation
                          - name
                        type: object
                      maxItems: 10
                      type: array
                      x-kubernetes-list-map-keys:
                        - name
                      x-kubernetes-list-type: map
                    before:
                      description: External programs to wait for before a node is cordoned
                        or the Plan's prepare container runs on it. Each program must
                        confirm by setting an annotation on the node. At most 10 hooks
                        are allowed.
                      items:
                        properties:
                          ackAnnotation:
                            description: Key of the node annotation that the external
                              program sets to let Drover continue, such as example.com/ready.
                              The program must copy the value of the node's drover.io/hook-request
                              annotation into this annotation.
                            maxLength: 317
                            type: string
                          name:
                            description: Name of the hook, shown in status messages.
                            maxLength: 63
                            pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                            type: string
                          timeout:
                            description: How long to wait for the external program to
                              set its annotation on the node before reporting the Plan
                              as stalled. Drover keeps waiting even after this timeout.
                              If unset, there is no timeout.
                            pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                            type: string
                        required:
                          - ackAnnotation
                          - name
                        type: object
                      maxItems: 10
                      type: array
                      x-kubernetes-list-map-keys:
                        - name
                      x-kubernetes-list-type: map
                  type: object
                lead:
                  description: Minimum time that must remain in the maintenance window
                    for a node upgrade to start. Specify a duration such as 30m, or
                    Auto to use the duration of the Plan's slowest node upgrade so far.
                    0s disables the check. Defaults to Auto.
                  pattern: ^Auto$|^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                  type: string
                managedElsewhere:
                  description: "What to do when a Plan would upgrade Kubernetes on a
                    node that is managed by RKE1, Rancher or Cluster API. Hold: do not
                    upgrade the node. Ignore: upgrade the node anyway. Defaults to Hold."
                  enum:
                    - Hold
                    - Ignore
                  type: string
                notify:
                  description: Webhooks that receive rollout events as Slack-compatible
                    JSON. A failing webhook never delays a rollout. At most 10 webhooks
                    are allowed.
                  items:
                    properties:
                      events:
                        description: Rollout events to send to this webhook. Defaults
                          to all events.
                        items:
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
                          type: string
                        type: array
                      secretRef:
                        description: Reference to a key in a Secret that contains the
                          webhook URL, as an alternative to url. The Secret must have
                          the label drover.io/readable=true.
                        properties:
                          key:
                            description: Key in the Secret's data that contains the
                              webhook URL.
                            minLength: 1
                            type: string
                          name:
                            description: Name of the Secret, in the policy's namespace.
                            minLength: 1
                            type: string
                        required:
                          - name
                          - key
                        type: object
                      url:
                        description: HTTP or HTTPS URL of the webhook. Anyone who can
                          read the policy can see this URL, so use secretRef instead
                          for a URL that contains a token.
                        pattern: ^https?://.+
                        type: string
                    type: object
                    x-kubernetes-validations:
                      - message: must specify exactly one of url or secretRef
                        rule: has(self.url) != has(self.secretRef)
                  maxItems: 10
                  type: array
                paused:
                  description: If true, the Plans that use this policy start no more
                    node upgrades. Upgrade Jobs that are already running are allowed
                    to finish. Defaults to false.
                  type: boolean
                planNames:
                  description: Names of the Plans that this policy applies to. If several
                    policies match a Plan, one that lists the Plan here takes precedence,
                    followed by one that selects the Plan by label, and then the policy
                    named "default".
                  items:
                    type: string
                  type: array
                  x-kubernetes-list-type: atomic
                planSelector:
                  description: Selects the Plans that this policy applies to by label.
                    An empty selector matches all Plans in the namespace. If unset,
                    no Plans are selected by label.
                  properties:
                    matchExpressions:
                      description: Label selector requirements. An object must meet
                        all of them to be selected.
                      items:
                        properties:
                          key:
                            description: Label key that the requirement applies to.
                            type: string
                          operator:
                            description: "How the label is compared with values: In,
                              NotIn, Exists or DoesNotExist."
                            type: string
                          values:
                            description: Label values for the operators In and NotIn.
                              Must be empty for Exists and DoesNotExist.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                          - key
                          - operator
                        type: object
                      type: array
                      x-kubernetes-list-type: atomic
                    matchLabels:
                      additionalProperties:
                        type: string
                      description: Labels that an object must have, with exactly these
                        values, to be selected.
                      type: object
                  type: object
                  x-kubernetes-map-type: atomic
                release:
                  description: Rules for which release of a Plan's channel is installed
                    and when, and for when an installed version counts as qualified.
                  minProperties: 1
                  properties:
                    block:
                      description: Versions that no node is upgraded to, such as v1.35.6+rke2r1.
                        A version without a suffix, such as v1.35.6, blocks all its
                        RKE2 and K3s releases. Also applies to Plans that set spec.version.
                        At most 100 versions are allowed.
                      items:
                        maxLength: 63
                        pattern: ^[A-Za-z0-9][-+._A-Za-z0-9]*$
                        type: string
                      maxItems: 100
                      type: array
                      x-kubernetes-list-type: atomic
                    minAge:
                      description: How long this cluster must have seen a release in
                        the channel before the release can start, such as 168h. A Plan
                        takes the newest release that is old enough. Does not apply
                        to Plans that set spec.version. Defaults to 0s.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      type: string
                    minorsBehind:
                      description: Number of minor versions to stay behind the Plan's
                        channel. With 1, if the channel returns a v1.35 release, the
                        Plan follows the channel v1.34 of the same server. A cluster
                        that already runs a newer minor version keeps getting its patch
                        releases. Applies only to channels of RKE2 and K3s. Between
                        0 and 3. Defaults to 0.
                      format: int32
                      maximum: 3
                      minimum: 0
                      type: integer
                    soak:
                      description: How long the cluster must stay healthy after the
                        Plan is complete for the version to be qualified. Until then,
                        the Plan is not Ready, and takes no newer release from its channel
                        unless the cluster is unhealthy. If unset, versions are not
                        qualified.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      type: string
                    stagger:
                      description: Longest additional wait after minAge. Each cluster
                        waits for a share of this time that depends on the cluster and
                        the release, so that clusters with the same policy do not start
                        together. Defaults to 0s.
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      type: string
                  type: object
                soak:
                  description: How long to wait after a node is upgraded and uncordoned
                    before marking that node as done and starting the next one. Defaults
                    to the Plan's postCompleteDelay.
                  pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                  type: string
                verify:
                  description: Checks that a node must pass after its upgrade.
                  minProperties: 1
                  properties:
                    minReadySeconds:
                      description: Number of seconds for which an upgraded node must
                        stay Ready to pass verification. Between 0 and 86400. Defaults
                        to the controller setting DROVER_VERIFY_MIN_READY (10s).
                      format: int32
                      maximum: 86400
                      minimum: 0
                      type: integer
                    reboot:
                      description: "How reboots affect the verification of an upgraded
                        node. Auto: if the node reboots, it must be Ready for minReadySeconds
                        afterward. Required: the upgrade fails unless the node reboots.
                        Off: reboots are ignored. Defaults to Auto."
                      enum:
                        - Auto
                        - Required
                        - "Off"
                      type: string
                    timeout:
                      description: How long to wait for an upgraded node to pass verification
                        before marking the node as failed. The time is measured from
                        when the upgrade Job ends or the node stops sending heartbeats,
                        whichever comes first. Defaults to the controller setting DROVER_VERIFY_TIMEOUT
                        (15m).
                      pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                      type: string
                    version:
                      description: "Whether to verify that the kubelet reports the Plan's
                        version after the upgrade. Auto: verify only if the Plan runs
                        a standard RKE2 or K3s upgrade image with its default command.
                        Kubelet: verify regardless of the image and command. Off: do
                        not verify, and also skip the checks for downgrades and version
                        skew. Defaults to Auto."
                      enum:
                        - Auto
                        - Kubelet
                        - "Off"
                      type: string
                  type: object
                versionPath:
                  description: Options for upgrades across several minor versions, and
                    exceptions to the version checks.
                  minProperties: 1
                  properties:
                    allow:
                      description: Version changes that are exempt from the checks for
                        downgrades, skipped minor versions, version skew and etcd compatibility.
                        Each entry has the form FROM>TO, such as v1.33.4+rke2r1>v1.32.9+rke2r1.
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                    stepThroughMinors:
                      description: If true, and the Plan's version is more than one
                        minor version ahead of the cluster, Drover first upgrades the
                        cluster to the latest release of each minor version in between.
                        Defaults to false.
                      type: boolean
                  type: object
                waves:
                  description: Ordered groups of nodes (waves). Each wave is upgraded
                    before the next one starts, so the first can serve as a canary.
                    Nodes are assigned to waves once per rollout, and nodes that belong
                    to no wave are upgraded last.
                  items:
                    properties:
                      approval:
                        description: 'Whether the rollout waits for approval after this
                          wave is complete. Manual: the next wave starts only after
                          you run "kubectl drover approve PLAN". None: no approval is
                          needed. Defaults to None.'
                        enum:
                          - Manual
                          - None
                        type: string
                      maxUnavailable:
                        anyOf:
                          - type: integer
                          - type: string
                        description: Maximum number or percentage of the wave's nodes
                          that can be unavailable at once. If unset, the wave adds no
                          limit.
                        pattern: ^[0-9]{1,9}%?$
                        x-kubernetes-int-or-string: true
                      name:
                        description: Name of this wave (group of nodes), used in status
                          messages and approvals. Must be unique within the policy.
                        pattern: ^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$
                        type: string
                      nodeSelector:
                        description: Selects the nodes of the wave by label. If unset,
                          the wave can include any of the Plan's nodes, up to the number
                          given by size.
                        properties:
                          matchExpressions:
                            description: Label selector requirements. An object must
                              meet all of them to be selected.
                            items:
                              properties:
                                key:
                                  description: Label key that the requirement applies
                                    to.
                                  type: string
                                operator:
                                  description: "How the label is compared with values:
                                    In, NotIn, Exists or DoesNotExist."
                                  type: string
                                values:
                                  description: Label values for the operators In and
                                    NotIn. Must be empty for Exists and DoesNotExist.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                              required:
                                - key
                                - operator
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          matchLabels:
                            additionalProperties:
                              type: string
                            description: Labels that an object must have, with exactly
                              these values, to be selected.
                            type: object
                        type: object
                        x-kubernetes-map-type: atomic
                      size:
                        anyOf:
                          - type: integer
                          - type: string
                        description: Maximum size of the wave, as a number of nodes
                          or a percentage of all the Plan's nodes. If unset, the wave
                          includes every remaining node that matches its nodeSelector.
                        pattern: ^[0-9]{1,9}%?$
                        x-kubernetes-int-or-string: true
                      soak:
                        description: How long to wait after the last node of the wave
                          is upgraded before starting the next wave, such as 30m. Defaults
                          to 0s.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                        type: string
                    required:
                      - name
                    type: object
                    x-kubernetes-validations:
                      - message: a wave must specify size or nodeSelector
                        rule: has(self.size) || has(self.nodeSelector)
                  type: array
                  x-kubernetes-list-map-keys:
                    - name
                  x-kubernetes-list-type: map
                windows:
                  description: Maintenance windows in which node upgrades can start.
                    If the list is empty, the policy does not restrict when upgrades
                    start. If a Plan sets its own spec.window, that window must also
                    be open.
                  items:
                    properties:
                      duration:
                        description: How long the maintenance window stays open, such
                          as 6h. Maximum 168h.
                        pattern: ^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$|^0$
                        type: string
                      start:
                        description: When the maintenance window opens, as a cron expression
                          such as "0 22 * * SAT".
                        type: string
                      timeZone:
                        description: IANA time zone of the cron expression in the start
                          field, such as Europe/Berlin. Defaults to UTC.
                        type: string
                    required:
                      - start
                      - duration
                    type: object
                  type: array
              type: object
            status:
              default:
                observedGeneration: -1
              description: Most recently observed status of the policy. Written by the
                controller.
              properties:
                conditions:
                  description: Conditions that report whether the policy is valid and
                    can be applied.
                  items:
                    properties:
                      lastTransitionTime:
                        description: Time at which the condition's status last changed.
                        type: string
                      message:
                        description: Human-readable details about the condition.
                        type: string
                      reason:
                        description: Machine-readable reason for the condition's status,
                          in CamelCase.
                        type: string
                      status:
                        description: "Status of the condition: True or False."
                        type: string
                      type:
                        description: Type of the condition. Ready is True if the policy
                          is valid and does not conflict with another policy. Otherwise,
                          Stalled is True.
                        type: string
                    required:
                      - status
                      - type
                    type: object
                  type: array
                  x-kubernetes-list-map-keys:
                    - type
                  x-kubernetes-list-type: map
                observedGeneration:
                  description: The policy's metadata.generation that this status is
                    based on. -1 until the controller has processed the policy.
                  format: int64
                  type: integer
                plans:
                  description: Names of the Plans that this policy currently applies
                    to.
                  items:
                    type: string
                  type: array
              type: object
          type: object
      served: true
      storage: true
      subresources:
        status: {}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover
  namespace: system-upgrade
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: system-upgrade
  namespace: system-upgrade
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover
  namespace: kube-node-lease
rules:
  - apiGroups:
      - coordination.k8s.io
    resources:
      - leases
    verbs:
      - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover
  namespace: kube-system
rules:
  - apiGroups:
      - ""
    resources:
      - pods
    verbs:
      - watch
  - apiGroups:
      - apps
    resources:
      - deployments
      - daemonsets
      - statefulsets
    verbs:
      - list
  - apiGroups:
      - batch
    resources:
      - jobs
    verbs:
      - list
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover
  namespace: system-upgrade
rules:
  - apiGroups:
      - upgrade.cattle.io
    resources:
      - plans
    verbs:
      - get
      - patch
  - apiGroups:
      - upgrade.cattle.io
    resources:
      - plans/status
    verbs:
      - patch
  - apiGroups:
      - drover.io
    resources:
      - rolloutpolicies
    verbs:
      - list
      - watch
  - apiGroups:
      - drover.io
    resources:
      - rolloutpolicies/status
    verbs:
      - patch
  - apiGroups:
      - ""
    resources:
      - pods
    verbs:
      - create
      - watch
  - apiGroups:
      - ""
    resources:
      - pods/log
    verbs:
      - get
  - apiGroups:
      - batch
    resources:
      - jobs
    verbs:
      - list
      - watch
      - create
      - patch
      - delete
  - apiGroups:
      - ""
    resources:
      - secrets
    verbs:
      - get
      - list
      - watch
  - apiGroups:
      - coordination.k8s.io
    resources:
      - leases
    verbs:
      - create
  - apiGroups:
      - coordination.k8s.io
    resourceNames:
      - system-upgrade-controller
    resources:
      - leases
    verbs:
      - get
      - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover-uninstall
  namespace: system-upgrade
rules:
  - apiGroups:
      - apps
    resourceNames:
      - drover
    resources:
      - deployments/scale
    verbs:
      - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover-upgrade-jobs
  namespace: system-upgrade
rules:
  - apiGroups:
      - upgrade.cattle.io
    resources:
      - plans
    verbs:
      - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover
rules:
  - apiGroups:
      - upgrade.cattle.io
    resources:
      - plans
    verbs:
      - list
      - watch
  - apiGroups:
      - ""
    resources:
      - nodes
    verbs:
      - list
      - watch
      - patch
  - apiGroups:
      - ""
    resources:
      - namespaces
    verbs:
      - list
      - watch
  - apiGroups:
      - ""
    resources:
      - pods
    verbs:
      - list
      - delete
  - apiGroups:
      - ""
    resources:
      - pods/eviction
    verbs:
      - create
  - apiGroups:
      - apps
    resources:
      - daemonsets
    verbs:
      - get
  - apiGroups:
      - policy
    resources:
      - poddisruptionbudgets
    verbs:
      - list
  - apiGroups:
      - storage.k8s.io
    resources:
      - volumeattachments
    verbs:
      - list
  - apiGroups:
      - k3s.cattle.io
    resources:
      - etcdsnapshotfiles
    verbs:
      - list
  - apiGroups:
      - ""
    resources:
      - events
    verbs:
      - create
      - patch
  - apiGroups:
      - apiextensions.k8s.io
    resourceNames:
      - plans.upgrade.cattle.io
      - rolloutpolicies.drover.io
    resources:
      - customresourcedefinitions
    verbs:
      - get
      - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: drover
    rbac.authorization.k8s.io/aggregate-to-view: "true"
  name: drover-aggregate-to-view
rules:
  - apiGroups:
      - upgrade.cattle.io
    resources:
      - plans
    verbs:
      - get
      - list
      - watch
  - apiGroups:
      - drover.io
    resources:
      - rolloutpolicies
    verbs:
      - get
      - list
      - watch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover-upgrade-jobs
rules:
  - apiGroups:
      - ""
    resources:
      - nodes
    verbs:
      - list
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover
  namespace: kube-node-lease
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover
subjects:
  - kind: ServiceAccount
    name: drover
    namespace: system-upgrade
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover
subjects:
  - kind: ServiceAccount
    name: drover
    namespace: system-upgrade
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover
  namespace: system-upgrade
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover
subjects:
  - kind: ServiceAccount
    name: drover
    namespace: system-upgrade
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover-uninstall
  namespace: system-upgrade
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-uninstall
subjects:
  - kind: ServiceAccount
    name: drover
    namespace: system-upgrade
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover-upgrade-jobs
  namespace: system-upgrade
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-upgrade-jobs
subjects:
  - kind: ServiceAccount
    name: system-upgrade
    namespace: system-upgrade
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover
subjects:
  - kind: ServiceAccount
    name: drover
    namespace: system-upgrade
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover-upgrade-jobs
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover-upgrade-jobs
subjects:
  - kind: ServiceAccount
    name: system-upgrade
    namespace: system-upgrade
---
apiVersion: v1
data:
  SYSTEM_UPGRADE_CONTROLLER_DEBUG: "false"
  SYSTEM_UPGRADE_CONTROLLER_THREADS: "2"
  SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS: "900"
  SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: "99"
  SYSTEM_UPGRADE_JOB_IMAGE_PULL_POLICY: IfNotPresent
  SYSTEM_UPGRADE_JOB_PRIVILEGED: "true"
  SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH: "900"
  SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: 15m
kind: ConfigMap
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: default-controller-env
  namespace: system-upgrade
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover
  namespace: system-upgrade
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: drover
  template:
    metadata:
      labels:
        app.kubernetes.io/name: drover
        upgrade.cattle.io/controller: system-upgrade-controller
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - key: kubernetes.io/os
                    operator: In
                    values:
                      - linux
                  - key: node-role.kubernetes.io/control-plane
                    operator: Exists
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - podAffinityTerm:
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: drover
                topologyKey: kubernetes.io/hostname
              weight: 100
      containers:
        - env:
            - name: SYSTEM_UPGRADE_CONTROLLER_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['upgrade.cattle.io/controller']
            - name: SYSTEM_UPGRADE_CONTROLLER_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: SYSTEM_UPGRADE_CONTROLLER_NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
          envFrom:
            - configMapRef:
                name: default-controller-env
          image: drover:0.1.0
          imagePullPolicy: IfNotPresent
          livenessProbe:
            failureThreshold: 6
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 20
            timeoutSeconds: 5
          name: drover
          ports:
            - containerPort: 8080
              name: http
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            limits:
              memory: 384Mi
            requests:
              cpu: 50m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          startupProbe:
            failureThreshold: 30
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 2
          volumeMounts:
            - mountPath: /tmp
              name: tmp
      priorityClassName: system-cluster-critical
      securityContext:
        fsGroup: 65534
        runAsGroup: 65534
        runAsNonRoot: true
        runAsUser: 65534
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: drover
      terminationGracePeriodSeconds: 30
      tolerations:
        - key: CriticalAddonsOnly
          operator: Exists
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
        - key: node-role.kubernetes.io/etcd
          operator: Exists
        - key: node-role.kubernetes.io/master
          operator: Exists
        - key: node-role.kubernetes.io/controlplane
          operator: Exists
        - effect: NoSchedule
          key: node.kubernetes.io/unschedulable
          operator: Exists
        - effect: NoSchedule
          key: node.kubernetes.io/not-ready
          operator: Exists
        - effect: NoSchedule
          key: node.kubernetes.io/unreachable
          operator: Exists
        - effect: NoExecute
          key: node.kubernetes.io/not-ready
          operator: Exists
          tolerationSeconds: 120
        - effect: NoExecute
          key: node.kubernetes.io/unreachable
          operator: Exists
          tolerationSeconds: 120
      volumes:
        - emptyDir: {}
          name: tmp
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    app.kubernetes.io/name: drover
  name: drover
  namespace: system-upgrade
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: drover
