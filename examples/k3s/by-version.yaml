# Upgrade K3s servers, then agents, to one exact version.
#
# Edit the version in all three Plans, then: kubectl apply -f examples/k3s/by-version.yaml
# Follow it with: kubectl drover status --watch
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: server-plan
  namespace: system-upgrade
spec:
  # Nodes that are upgraded at once. Keep 1 for servers: of three etcd members only one may be down.
  concurrency: 1
  # Cordon the node while it is upgraded. Running pods stay on it.
  cordon: true
  # To move pods to other nodes first (necessary when the minor version changes), drain instead:
  # drain:
  #   force: true
  nodeSelector:
    matchExpressions:
      - key: node-role.kubernetes.io/control-plane
        operator: In
        values: ["true"]
  # Service account of the upgrade Jobs, created by manifests/.
  serviceAccountName: system-upgrade
  # Servers often have a taint that keeps other pods away.
  tolerations:
    - {key: CriticalAddonsOnly, operator: Exists}
    - {key: node-role.kubernetes.io/control-plane, operator: Exists}
    - {key: node-role.kubernetes.io/etcd, operator: Exists}
  upgrade:
    # Without a tag: the version that the Plan resolves to is used as the tag.
    image: rancher/k3s-upgrade
  # Exactly this release. The plus sign is valid here; in image tags and labels Drover replaces it with a minus.
  # renovate: datasource=github-releases depName=k3s-io/k3s
  version: v1.33.4+k3s1
---
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: agent-plan
  namespace: system-upgrade
spec:
  concurrency: 1
  cordon: true
  nodeSelector:
    matchExpressions:
      - key: node-role.kubernetes.io/control-plane
        operator: DoesNotExist
      - key: node-role.kubernetes.io/etcd
        operator: DoesNotExist
  # "prepare server-plan" means that agents wait for the servers. Drover holds this Plan itself until server-plan is
  # complete for the same version, and creates no Job before that.
  prepare:
    image: rancher/k3s-upgrade
    args: ["prepare", "server-plan"]
  serviceAccountName: system-upgrade
  upgrade:
    image: rancher/k3s-upgrade
  # renovate: datasource=github-releases depName=k3s-io/k3s
  version: v1.33.4+k3s1
---
# Servers that run only etcd do not have the control-plane label, and a selector cannot match one label or another,
# so they need a Plan of their own. Without such servers, this Plan selects no node and you can delete it.
# With them, change the agents' prepare to ["prepare", "etcd-plan"] if the agents should wait for these servers too.
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: etcd-plan
  namespace: system-upgrade
spec:
  concurrency: 1
  cordon: true
  nodeSelector:
    matchExpressions:
      - key: node-role.kubernetes.io/etcd
        operator: In
        values: ["true"]
      - key: node-role.kubernetes.io/control-plane
        operator: DoesNotExist
  # These servers have a kubelet, which must not be newer than the API servers.
  prepare:
    image: rancher/k3s-upgrade
    args: ["prepare", "server-plan"]
  serviceAccountName: system-upgrade
  tolerations:
    - {key: CriticalAddonsOnly, operator: Exists}
    - {key: node-role.kubernetes.io/etcd, operator: Exists}
  upgrade:
    image: rancher/k3s-upgrade
  # renovate: datasource=github-releases depName=k3s-io/k3s
  version: v1.33.4+k3s1
