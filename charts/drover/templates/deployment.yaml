apiVersion: apps/v1
kind: Deployment
metadata:
  name: drover
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
spec:
  replicas: {{ .Values.replicas }}
  {{- if .Values.hostNetwork }}
  # A new pod cannot start until the old one has freed the host port.
  strategy:
    rollingUpdate: { maxSurge: 0, maxUnavailable: 1 }
  {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: drover
  template:
    metadata:
      labels:
        app.kubernetes.io/name: drover
        upgrade.cattle.io/controller: system-upgrade-controller
      annotations:
        # The controller reads its settings only when it starts.
        checksum/settings: {{ .Values.settings | toJson | sha256sum }}
    spec:
      {{- include "drover.pod" . | nindent 6 }}
