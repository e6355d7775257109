#!/bin/sh
# The machine's kubectl. rke2 and older payloads only ask whether the machine's own API server is ready, so it ignores its arguments.
config=/etc/rancher/rke2
[ -d $config/control-plane ] || exec "${0%/*}/readyz" ask
exec "${0%/*}/kube" kubectl --kubeconfig=$config/kubelet.kubeconfig --server=https://127.0.0.1:6443 get --raw=/readyz
