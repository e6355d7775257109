# Patch the operating system of every agent with your own script, and reboot it if the patches ask for that.
#
# The script is in a Secret. When it changes, the Plan runs again on every node, because the content of a Plan's
# Secrets is part of its hash (`ignoreUpdates: true` turns this off). To run an unchanged script again, change
# `version`, which may be any text that is valid as an image tag and as a label.
apiVersion: v1
kind: Secret
metadata:
  name: os-patch
  namespace: system-upgrade
type: Opaque
stringData:
  patch.sh: |
    #!/bin/sh
    # May run more than once on a node: do nothing when there is nothing to do.
    set -eu
    if command -v zypper >/dev/null 2>&1; then
      code=0
      zypper --non-interactive patch || code=$?
      # 102: reboot needed. 103: zypper has updated itself and wants to be run once more.
      case "$code" in
        0|102) ;;
        103) zypper --non-interactive patch ;;
        *) exit "$code" ;;
      esac
    elif command -v apt-get >/dev/null 2>&1; then
      apt-get update
      DEBIAN_FRONTEND=noninteractive apt-get --yes upgrade
    else
      echo "no package manager that this script knows" >&2
      exit 1
    fi
    # Reboot in a minute, so that the Job can succeed first.
    if [ -f /run/reboot-required ] || [ -f /run/reboot-needed ]; then
      shutdown -r +1
    fi
---
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: os-patch
  namespace: system-upgrade
  annotations:
    # Keep the node cordoned until it has rebooted, or has stayed up for two minutes after the Job. Drover also finds `shutdown` in the
    # script above by itself, but not in a script that is part of the image.
    drover.io/reboots: "true"
spec:
  concurrency: 1
  version: "2026-11"
  nodeSelector:
    matchExpressions:
      - key: node-role.kubernetes.io/control-plane
        operator: DoesNotExist
      - key: node-role.kubernetes.io/etcd
        operator: DoesNotExist
      - key: kubernetes.io/os
        operator: In
        values: ["linux"]
  serviceAccountName: system-upgrade
  # The Job on one node may take half an hour.
  jobActiveDeadlineSecs: 1800
  # Saturday and Sunday nights. Upgrades of nodes start only inside the window; one that has started is finished.
  window:
    days: ["saturday", "sunday"]
    startTime: "01:00"
    endTime: "05:00"
    timeZone: Europe/Berlin
  drain:
    # One attempt to evict the pods. Attempts are repeated until jobActiveDeadlineSecs is over, and then the node fails.
    timeout: 10m
    ignoreDaemonSets: true
    deleteEmptydirData: true
  secrets:
    # The host's file system is mounted at /host, so the host sees the script below /run.
    - name: os-patch
      path: /host/run/system-upgrade/secrets/os-patch
  upgrade:
    # Any small image with chroot. It has a tag, so `version` is not used as the tag.
    image: docker.io/library/alpine:3.22
    command: ["chroot", "/host"]
    args: ["sh", "/run/system-upgrade/secrets/os-patch/patch.sh"]
