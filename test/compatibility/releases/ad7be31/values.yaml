# Written by tools/write-manifests.js from tools/chart-values.js.
image:
  # The controller's image with its registry, such as `registry.example.com/drover`.
  repository: drover
  # Tag of the image. Without it: the chart's `appVersion`.
  tag: ""
  # Digest of the image, `sha256:…`. It takes precedence over the tag.
  digest: ""
# Names of Secrets in the namespace, with passwords for the registry.
imagePullSecrets: []
# Pods of the controller. One leads, the others wait.
replicas: 2
# Requests and limits of each pod.
resources:
  requests:
    cpu: 50m
    memory: 128Mi
  limits:
    memory: 384Mi
# Priority class of the pods.
priorityClassName: system-cluster-critical
# More tolerations, for servers with a taint of your own.
tolerations: []
# Run on any Linux node. Only for clusters without nodes that have the label `node-role.kubernetes.io/control-plane`.
# Keep other workloads away from the node: whoever is root there is root on every node.
anyNode: false
# Use the network of the node. Port 8080 must be free there, and each replica needs a node of its own.
hostNetwork: false
# More variables of the controller, such as `HTTPS_PROXY` and `NO_PROXY`.
env: []
# Settings of the controller, under the names in `docs/settings.md`.
settings:
  SYSTEM_UPGRADE_CONTROLLER_DEBUG: "false"
  SYSTEM_UPGRADE_CONTROLLER_THREADS: "2"
  SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS: "900"
  SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: "99"
  SYSTEM_UPGRADE_JOB_IMAGE_PULL_POLICY: Always
  SYSTEM_UPGRADE_JOB_PRIVILEGED: "true"
  SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH: "900"
  SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: 15m
uninstall:
  # Run `drover uninstall` before `helm uninstall` deletes anything. It stops the controller, waits for upgrades that run,
  # and gives back all nodes.
  enabled: true
admission:
  # Add admission policies for what RBAC cannot express. Needs Kubernetes 1.30 or newer.
  enabled: false
  # Upgrade images that Plans may run, without tag and digest.
  images:
    - rancher/rke2-upgrade
    - rancher/k3s-upgrade
  # Names of Plans that may run any program as root.
  exceptions: []
kured:
  # Allow the controller to hold kured's lock, for RolloutPolicies with `coordinate.kured`.
  enabled: false
monitoring:
  # Add a PodMonitor, alerts and a dashboard. Needs the Prometheus Operator, for example from Rancher Monitoring.
  enabled: false
networkPolicy:
  # Limit the connections of the controller to the API server, DNS, HTTPS and Prometheus.
  enabled: false
# Set by Rancher and RKE2. The registry in `cattle.systemDefaultRegistry` or `systemDefaultRegistry` is used for an
# image that names none.
global: {}
