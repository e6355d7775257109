# The two Plans that Rancher (2.12 and newer) writes for an imported K3s cluster, so that
# you can recognize them and try them out. Do not apply this file in a cluster that Rancher
# manages: change the version in Rancher, which owns these Plans and overwrites them.
#
# Rancher's worker Plan also selects servers that run only etcd. Drover still upgrades them one at a
# time and keeps quorum.
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: k3s-master-plan
  namespace: cattle-system
  labels:
    rancher-managed: "true"
spec:
  concurrency: 1
  cordon: true
  nodeSelector:
    matchExpressions:
      - key: node-role.kubernetes.io/control-plane
        operator: In
        values: ["true"]
      # Rancher sets this label on Linux nodes that are older than the requested version.
      - key: upgrade.cattle.io/kubernetes-upgrade
        operator: In
        values: ["true"]
  serviceAccountName: system-upgrade-controller
  tolerations:
    - operator: Exists
  upgrade:
    image: rancher/k3s-upgrade
  version: v1.33.4+k3s1
---
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: k3s-worker-plan
  namespace: cattle-system
  labels:
    rancher-managed: "true"
spec:
  concurrency: 1
  cordon: true
  # Present only if draining of worker nodes is enabled in Rancher.
  drain:
    force: true
  nodeSelector:
    matchExpressions:
      - key: node-role.kubernetes.io/control-plane
        operator: DoesNotExist
      - key: upgrade.cattle.io/kubernetes-upgrade
        operator: In
        values: ["true"]
  prepare:
    image: rancher/k3s-upgrade:v1.33.4-k3s1
    args: ["prepare", "k3s-master-plan"]
  serviceAccountName: system-upgrade-controller
  tolerations:
    - operator: Exists
  upgrade:
    image: rancher/k3s-upgrade
  version: v1.33.4+k3s1
