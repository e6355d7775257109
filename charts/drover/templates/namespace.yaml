{{- if include "drover.createsNamespace" . }}
apiVersion: v1
kind: Namespace
metadata:
  name: system-upgrade
  labels:
    # Upgrade pods are privileged, because they change the host they run on.
    pod-security.kubernetes.io/enforce: privileged
  annotations:
    # Deleting the namespace would delete its Plans.
    helm.sh/resource-policy: keep
{{- end }}
