#!/bin/sh
# Has the effects of RKE2's script of this name (bundle/bin in rancher/rke2): it stops the service, kills the shims and all containers, and
# removes their mounts and the manifests of the static pods. Other processes of the machine keep running.
systemctl stop 'rke2-*.service'
cd /sys/fs/cgroup
groups='systemd/system.slice/rke2-*.service pids/kubepods'
[ -f cgroup.controllers ] && groups='system.slice/rke2-*.service kubepods'
find $groups -name cgroup.procs | xargs cat | xargs -r kill -KILL
awk '$2 ~ "^/(run/k3s|var/lib/kubelet/pods)/" { print $2 }' /proc/mounts | sort -r | xargs -r umount -l
rm -f /var/lib/rancher/rke2/agent/pod-manifests/*.yaml
