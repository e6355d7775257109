# Written by tools/write-manifests.js from tools/chart-values.js.
image:
  # Repository of the controller image, including the registry, such as
  # `registry.example.com/drover`.
  repository: drover
  # Tag of the controller image. Defaults to the chart's `appVersion`.
  tag: ""
  # Digest of the controller image, in the form `sha256:HEX`. Takes precedence over the tag.
  digest: ""
# Names of Secrets with registry credentials for pulling the controller image.
imagePullSecrets: []
# Number of controller pods. One is elected leader, and another takes over if the leader fails.
replicas: 2
# Resource requests and limits of each controller pod.
resources:
  requests:
    cpu: 50m
    memory: 128Mi
  limits:
    memory: 384Mi
# Name of the PriorityClass of the controller pods.
priorityClassName: system-cluster-critical
# Additional tolerations for the pods of the controller and the channel. Needed if your
# control-plane nodes have custom taints.
tolerations: []
# Allow the controller and the channel to run on any Linux node. Use this only if no node has the
# label `node-role.kubernetes.io/control-plane`. Keep other workloads off the controller's node,
# because the controller's service account can gain root access to every node.
anyNode: false
# Run the controller pods in the host network. Each replica then needs its own node, with port
# 8080 free.
hostNetwork: false
# Additional environment variables for the controller, such as `HTTPS_PROXY` and `NO_PROXY`.
env: []
# Controller settings, keyed by environment variable name. See `docs/reference/settings.md` for
# the full list.
settings:
  SYSTEM_UPGRADE_CONTROLLER_DEBUG: "false"
  SYSTEM_UPGRADE_CONTROLLER_THREADS: "2"
  SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS: "900"
  SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: "99"
  SYSTEM_UPGRADE_JOB_IMAGE_PULL_POLICY: IfNotPresent
  SYSTEM_UPGRADE_JOB_PRIVILEGED: "true"
  SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH: "900"
  SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: 15m
uninstall:
  # Run `drover uninstall` as a pre-delete hook of `helm uninstall`. It waits for running upgrades,
  # uncordons the nodes that Drover cordoned, and stops the controller.
  enabled: true
admission:
  # Install ValidatingAdmissionPolicies that restrict what Plans can run and who can change them.
  # Requires Kubernetes 1.30 or later.
  enabled: false
  # Upgrade images that the admission policy allows in Plans, without tag or digest.
  images:
    - rancher/rke2-upgrade
    - rancher/k3s-upgrade
  # Names of Plans that the admission policy allows to use any image. These Plans can therefore run
  # any program as root.
  exceptions: []
channel:
  # Run `drover channel`, which serves a ring of clusters as a release channel. See
  # `docs/fleets.md`.
  enabled: false
  # The clusters of the ring: names or a pattern, such as `*`, of contexts in the key `kubeconfig`
  # of the Secret `drover-ring`. If empty, the ring is this cluster.
  contexts: ""
  # Number of clusters in `channel.contexts` that may be unreachable.
  tolerate: 0
kured:
  # Allow the controller to acquire the lock of kured, the reboot daemon. Required for
  # RolloutPolicies that set `coordinate.kured`.
  enabled: false
monitoring:
  # Install a PodMonitor, alerting rules and a Grafana dashboard. Requires the Prometheus Operator,
  # for example from Rancher Monitoring.
  enabled: false
networkPolicy:
  # Install a NetworkPolicy that limits the controller's traffic to the ports for the API server,
  # DNS, HTTPS and Prometheus.
  enabled: false
# Global values, set by Rancher and RKE2. If `image.repository` has no registry, the controller
# image is pulled from `global.cattle.systemDefaultRegistry` or, if that is not set, from
# `global.systemDefaultRegistry`.
global: {}
