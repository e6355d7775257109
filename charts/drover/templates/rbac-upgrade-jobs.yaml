{{- /* Written by tools/write-manifests.js from manifests/rbac-upgrade-jobs.yaml. */}}
# The `prepare` step of the upgrade images reads the Plan that it waits for, and that Plan's nodes.
# The controller cordons and drains, so upgrade Jobs need no other permissions.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-upgrade-jobs
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
rules:
  - apiGroups: [upgrade.cattle.io]
    resources: [plans]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-upgrade-jobs
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-upgrade-jobs
subjects:
  - kind: ServiceAccount
    name: system-upgrade
    namespace: {{ include "drover.namespace" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-upgrade-jobs
  labels:
    app.kubernetes.io/name: drover
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: drover-upgrade-jobs
  labels:
    app.kubernetes.io/name: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: drover-upgrade-jobs
subjects:
  - kind: ServiceAccount
    name: system-upgrade
    namespace: {{ include "drover.namespace" . }}
