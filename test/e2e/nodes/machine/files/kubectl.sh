#!/bin/sh
# The machine's kubectl. Its callers only ask whether the machine's own API server is ready, so it ignores its arguments.
config=/etc/rancher/rke2
[ -d $config/control-plane ] || exec wget -q -O - http://127.0.0.1:6443/readyz
exec "${0%/*}/kube" kubectl --kubeconfig=$config/kubelet.kubeconfig --server=https://127.0.0.1:443 get --raw=/readyz
