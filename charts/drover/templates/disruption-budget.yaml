{{- /* Written by tools/write-manifests.js from manifests/disruption-budget.yaml. */}}
# Keeps one replica running during drains by other tools, which do not skip the controller's pods.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: drover
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: drover
