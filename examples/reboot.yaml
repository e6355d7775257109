# Drain and reboot every agent once, one at a time.
#
# The reboot kills the pod that triggers it, so the Job starts a second pod afterward. The script
# therefore saves the boot ID: if the ID is unchanged, it reboots the node, and otherwise it exits
# successfully. To reboot the nodes again, change `version`.
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata:
  name: reboot
  namespace: system-upgrade
spec:
  concurrency: 1
  version: "2026-11-21"
  nodeSelector:
    matchExpressions:
      - key: node-role.kubernetes.io/control-plane
        operator: DoesNotExist
      - key: node-role.kubernetes.io/etcd
        operator: DoesNotExist
  serviceAccountName: system-upgrade
  jobActiveDeadlineSecs: 1800
  drain:
    ignoreDaemonSets: true
    deleteEmptydirData: true
  upgrade:
    image: docker.io/library/alpine:3.22
    command: ["chroot", "/host", "sh", "-euc"]
    args:
      - |
        notes=/var/lib/node-reboot
        note=$notes/$SYSTEM_UPGRADE_PLAN_LATEST_HASH
        boot=$(cat /proc/sys/kernel/random/boot_id)
        if [ -s "$note" ] && [ "$(cat "$note")" != "$boot" ]; then
          echo "rebooted"
          exit 0
        fi
        mkdir -p "$notes"
        echo "$boot" > "$note"
        sync
        systemctl reboot
        # Wait to be killed. Exiting now would report success before the reboot.
        sleep 600
        echo "the reboot did not happen" >&2
        exit 1
