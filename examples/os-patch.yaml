# Patch the operating system of every agent with your own script, and reboot if the patches need it.
#
# The script is in a Secret. When the Secret changes, the Plan runs again on every node
# (`ignoreUpdates: true` turns this off). To run an unchanged script again, change `version`, which
# can be any string that is valid as an image tag and as a label value.
apiVersion: v1
kind: Secret
metadata:
  name: os-patch
  namespace: system-upgrade
type: Opaque
stringData:
  patch.sh: |
    #!/bin/sh
    # This script can run more than once on a node, so it must be idempotent.
    set -eu
    if command -v zypper >/dev/null 2>&1; then
      code=0
      zypper --non-interactive patch || code=$?
      # 102: reboot needed. 103: zypper has updated itself and must be run again.
      case "$code" in
        0|102) ;;
        103) zypper --non-interactive patch ;;
        *) exit "$code" ;;
      esac
    elif command -v apt-get >/dev/null 2>&1; then
      apt-get update
      DEBIAN_FRONTEND=noninteractive apt-get --yes upgrade
    else
      echo "no supported package manager found (zypper or apt-get)" >&2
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
    # Keep the node cordoned until it has rebooted, or has stayed up for two minutes after the Job.
    # Drover would detect `shutdown` in the script above without this annotation, but not in a
    # script that is built into the image.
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
  # Allow the Job half an hour on each node.
  jobActiveDeadlineSecs: 1800
  # Early on Saturday and Sunday. Node upgrades start only inside the window,
  # but can finish after it.
  window:
    days: ["saturday", "sunday"]
    startTime: "01:00"
    endTime: "05:00"
    timeZone: Europe/Berlin
  drain:
    # Time limit for one drain attempt. Attempts are repeated until jobActiveDeadlineSecs has
    # passed, and then the node fails.
    timeout: 10m
    ignoreDaemonSets: true
    deleteEmptydirData: true
  secrets:
    # The host's file system is mounted at /host, so the host sees the script under /run.
    - name: os-patch
      path: /host/run/system-upgrade/secrets/os-patch
  upgrade:
    # Any small image with chroot. It has a tag, so `version` is not used as the tag.
    image: docker.io/library/alpine:3.22
    command: ["chroot", "/host"]
    args: ["sh", "/run/system-upgrade/secrets/os-patch/patch.sh"]
