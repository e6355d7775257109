# Keep an RKE2 cluster on the stable channel, unattended. See docs/automatic-upgrades.md.
# Keep the policy first. If you already have one named default, copy its fields into this one.
apiVersion: drover.io/v1alpha1
kind: RolloutPolicy
metadata:
  name: default
  namespace: system-upgrade
spec:
  supervise: Auto # Roll back a release that does not start.
  release:
    minAge: 7d # Wait a week before installing a release.
    soak: 48h # Qualify it after two healthy days.
    block: [] # Versions to skip.
  windows:
    - { start: "0 22 * * SAT", duration: 6h, timeZone: Europe/Berlin }
  versionPath:
    stepThroughMinors: true
  health:
    onDegraded: Stop
  notify:
    - secretRef: { name: slack, key: url }
---
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: server-plan
  namespace: system-upgrade
spec:
  channel: https://update.rke2.io/v1-release/channels/stable
  concurrency: 1
  cordon: true
  drain: { force: true }
  nodeSelector:
    matchExpressions:
      - { key: node-role.kubernetes.io/control-plane, operator: In, values: ["true"] }
  tolerations:
    - { key: CriticalAddonsOnly, operator: Exists }
    - { key: node-role.kubernetes.io/control-plane, operator: Exists }
    - { key: node-role.kubernetes.io/etcd, operator: Exists }
  serviceAccountName: system-upgrade
  upgrade: { image: rancher/rke2-upgrade }
---
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: agent-plan
  namespace: system-upgrade
spec:
  channel: https://update.rke2.io/v1-release/channels/stable
  concurrency: 1
  cordon: true
  drain: { force: true }
  nodeSelector:
    matchExpressions:
      - { key: node-role.kubernetes.io/control-plane, operator: DoesNotExist }
      - { key: node-role.kubernetes.io/etcd, operator: DoesNotExist }
  prepare: { image: rancher/rke2-upgrade, args: [prepare, server-plan] }
  serviceAccountName: system-upgrade
  upgrade: { image: rancher/rke2-upgrade }
