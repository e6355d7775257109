# Controller settings; docs/reference/settings.md lists them all. The names and values are those of the
# manifest of system-upgrade-controller (SUC), so an existing SUC ConfigMap works unchanged. Only
# the pull policy differs: with SUC's Always, images that were preloaded on a node cannot be used
# without a registry.
#
# The high backoff limit lets an upgrade program exit with 1 until its node has rebooted. The
# deadline ends a Job that keeps failing.
apiVersion: v1
kind: ConfigMap
metadata:
  name: default-controller-env
  namespace: system-upgrade
  labels:
    app.kubernetes.io/name: drover
data:
  SYSTEM_UPGRADE_CONTROLLER_DEBUG: "false"
  SYSTEM_UPGRADE_CONTROLLER_THREADS: "2"
  SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS: "900"
  SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: "99"
  SYSTEM_UPGRADE_JOB_IMAGE_PULL_POLICY: IfNotPresent
  SYSTEM_UPGRADE_JOB_PRIVILEGED: "true"
  SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH: "900"
  SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: 15m
