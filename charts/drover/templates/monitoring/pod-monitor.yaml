{{- /* Written by tools/write-manifests.js from manifests/components/monitoring/pod-monitor.yaml. */}}
{{- if (.Values.monitoring).enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: drover
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: drover
  # Adds the label job="drover" to all time series. The alerts and the dashboard use it for metric
  # names that other programs also export.
  jobLabel: app.kubernetes.io/name
  podMetricsEndpoints:
    - port: http
{{- end }}
