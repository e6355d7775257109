# The two Plans that Rancher (2.12 and newer) writes for an imported RKE2 cluster, so that
# you can recognize them and try them out. Do not apply this file in a cluster that Rancher
# manages: change the version in Rancher, which owns these Plans and overwrites them.
#
# Rancher's worker Plan also selects servers that run only etcd. Drover still upgrades them one at a
# time and keeps quorum.
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: rke2-master-plan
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
    image: rancher/rke2-upgrade
  version: v1.33.4+rke2r1
---
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: rke2-worker-plan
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
    image: rancher/rke2-upgrade:v1.33.4-rke2r1
    args: ["prepare", "rke2-master-plan"]
  serviceAccountName: system-upgrade-controller
  tolerations:
    - operator: Exists
  upgrade:
    image: rancher/rke2-upgrade
  version: v1.33.4+rke2r1
