# `helm test` fails if the controller's ServiceAccount lacks a read permission,
# or if there is no leader.
apiVersion: v1
kind: Pod
metadata:
  name: drover-test
  namespace: {{ include "drover.namespace" . }}
  labels:
    upgrade.cattle.io/controller: system-upgrade-controller
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # The controller may still be starting.
  restartPolicy: OnFailure
  activeDeadlineSeconds: 240
  {{- include "drover.pod" (dict "args" (list "explain" "controller") "Values" .Values "Chart" .Chart) | nindent 2 }}
