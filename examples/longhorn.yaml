# Start a node only while no Longhorn volume lacks a replica.
#
# Longhorn itself blocks a drain only for a volume's last healthy replica.
#
# If you have a policy, such as default, add the gate there and apply only the role and its binding.
# This policy would replace yours, with its windows and notifications.
apiVersion: drover.io/v1alpha1
kind: RolloutPolicy
metadata:
  name: longhorn
  namespace: system-upgrade
spec:
  planNames: [server-plan, agent-plan]
  gates:
    - name: longhorn-volumes
      # Not NodeEnd: the node is still cordoned then, so its replicas cannot be rebuilt.
      at: [NodeStart]
      object:
        apiVersion: longhorn.io/v1beta2
        kind: Volume
        namespace: longhorn-system
        # Between 1 and 500 volumes must match.
        selector: {}
        expect:
          # A detached volume reports "unknown", so do not require "healthy".
          - { path: .status.robustness, operator: notIn, values: [degraded, faulted] }
      stableFor: 2m
      timeout: 2h
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-longhorn-gate
rules:
  - apiGroups: [longhorn.io]
    resources: [volumes]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover-longhorn-gate
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover-longhorn-gate
subjects:
  - kind: ServiceAccount
    name: drover
    namespace: system-upgrade
