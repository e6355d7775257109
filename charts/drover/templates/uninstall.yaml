{{- if .Values.uninstall.enabled }}
# Stops the controller and releases its nodes while its ServiceAccount and permissions still exist.
apiVersion: batch/v1
kind: Job
metadata:
  name: drover-uninstall
  namespace: {{ include "drover.namespace" . }}
  labels:
    app.kubernetes.io/name: drover
  annotations:
    helm.sh/hook: pre-delete
    # Delete the Job when Helm stops waiting, so that the controller resumes. Otherwise the Job
    # would stop the controller later.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
    # Prints the log of a failed Job, in Helm versions that support this annotation.
    helm.sh/hook-output-log-policy: hook-failed
spec:
  # Helm reports the failure, and the operator decides whether to try again.
  backoffLimit: 0
  # Longer than the timeout of `drover uninstall`.
  activeDeadlineSeconds: 1200
  template:
    metadata:
      labels:
        upgrade.cattle.io/controller: system-upgrade-controller
    spec:
      restartPolicy: Never
      {{- include "drover.pod" (dict "args" (list "uninstall") "Values" .Values "Chart" .Chart) | nindent 6 }}
{{- end }}
