# Upgrade RKE2 servers, then agents, to the newest release of a channel.
#
# All three Plans name the same channel, so they get the same version. See docs/reference/channels.md.
# Apply with: kubectl apply -f examples/rke2/by-channel.yaml
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: server-plan
  namespace: system-upgrade
spec:
  # How many nodes are upgraded at once. Keep this at 1 for servers, to protect etcd quorum.
  concurrency: 1
  cordon: true
  # Evict the node's pods first, as Kubernetes requires for a new minor version. Their emptyDir data
  # is lost. Drover skips the drain if no other node could run them, as in a single-node cluster.
  # To leave the pods running during a patch upgrade, remove `drain` from each Plan.
  drain:
    # Also evict pods that have no controller. They are not recreated.
    force: true
  nodeSelector:
    matchExpressions:
      - key: node-role.kubernetes.io/control-plane
        operator: In
        values: ["true"]
  # The service account of the upgrade Jobs. It is installed with Drover.
  serviceAccountName: system-upgrade
  # Servers often have a taint that keeps other pods away.
  tolerations:
    - {key: CriticalAddonsOnly, operator: Exists}
    - {key: node-role.kubernetes.io/control-plane, operator: Exists}
    - {key: node-role.kubernetes.io/etcd, operator: Exists}
  upgrade:
    # The image has no tag, so the Plan's version is used as the tag.
    image: rancher/rke2-upgrade
  # `stable` moves to new minor versions. A channel such as v1.33 does not.
  channel: https://update.rke2.io/v1-release/channels/stable
---
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: agent-plan
  namespace: system-upgrade
spec:
  concurrency: 1
  cordon: true
  drain:
    force: true
  nodeSelector:
    matchExpressions:
      - key: node-role.kubernetes.io/control-plane
        operator: DoesNotExist
      - key: node-role.kubernetes.io/etcd
        operator: DoesNotExist
  # Wait until server-plan has completed the same version. No Job is created before that.
  prepare:
    image: rancher/rke2-upgrade
    args: ["prepare", "server-plan"]
  serviceAccountName: system-upgrade
  upgrade:
    image: rancher/rke2-upgrade
  channel: https://update.rke2.io/v1-release/channels/stable
---
# Servers that run only etcd lack the control-plane label, so they need their own Plan. If you have
# none, you can delete it. See "Servers with split roles" in examples/README.md.
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: etcd-plan
  namespace: system-upgrade
spec:
  concurrency: 1
  cordon: true
  drain:
    force: true
  nodeSelector:
    matchExpressions:
      - key: node-role.kubernetes.io/etcd
        operator: In
        values: ["true"]
      - key: node-role.kubernetes.io/control-plane
        operator: DoesNotExist
  # These servers have a kubelet, which must not be newer than the API servers.
  prepare:
    image: rancher/rke2-upgrade
    args: ["prepare", "server-plan"]
  serviceAccountName: system-upgrade
  tolerations:
    - {key: CriticalAddonsOnly, operator: Exists}
    - {key: node-role.kubernetes.io/etcd, operator: Exists}
  upgrade:
    image: rancher/rke2-upgrade
  channel: https://update.rke2.io/v1-release/channels/stable
