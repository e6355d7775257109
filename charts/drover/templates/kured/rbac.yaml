{{- /* Written by tools/write-manifests.js from manifests/components/kured/rbac.yaml. */}}
{{- if (.Values.kured).enabled }}
# kured's lock is an annotation on its DaemonSet. Anyone who can patch this DaemonSet has root
# access to every node. If the DaemonSet is not kube-system/kured, change the namespaces and the
# name here, and set DROVER_KURED.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: drover-kured
  namespace: {{ .Values.settings.DROVER_KURED | default "kube-system/kured" | splitList "/" | first }}
  labels:
    app.kubernetes.io/name: drover
rules:
  - apiGroups: [apps]
    resources: [daemonsets]
    resourceNames: [{{ .Values.settings.DROVER_KURED | default "kube-system/kured" | splitList "/" | last }}]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: drover-kured
  namespace: {{ .Values.settings.DROVER_KURED | default "kube-system/kured" | splitList "/" | first }}
  labels:
    app.kubernetes.io/name: drover
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: drover-kured
subjects:
  - kind: ServiceAccount
    name: drover
    namespace: {{ include "drover.namespace" . }}
{{- end }}
