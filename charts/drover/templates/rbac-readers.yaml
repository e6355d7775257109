{{- /* Written by tools/write-manifests.js from manifests/rbac-readers.yaml. */}}
# Users with the view, edit or admin role in a namespace can read its Plans and RolloutPolicies.
# None of these roles can write them: anyone who can write a Plan has root access to every node, so
# you must grant that permission explicitly.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: drover-aggregate-to-view
  labels:
    app.kubernetes.io/name: drover
    # Kubernetes aggregates view into edit, and edit into admin.
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [upgrade.cattle.io]
    resources: [plans]
    verbs: [get, list, watch]
  - apiGroups: [drover.io]
    resources: [rolloutpolicies]
    verbs: [get, list, watch]
