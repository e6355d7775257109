#!/bin/sh
# Stands in for the program of a static pod: a process of that name, and answers to its health requests.
serve() {
  case ${0##*/} in
    etcd) httpd -f -p 127.0.0.1:2381 -h /www ;;
    kube-controller-manager) httpd -f -p 127.0.0.1:10257 -h /www ;;
    kube-proxy) httpd -f -p 127.0.0.1:10256 -h /www ;;
    kube-apiserver) /var/lib/rancher/rke2/bin/readyz serve ;;
  esac
}
if [ "$1" = --no-such-flag ]; then
  echo "Error: unknown flag: $1"
  yes '      --some-flag string   A line of the usage text.' | head -n 500
  exit 1
fi
trap 'exit 0' TERM
# The port may still be in use by the pod that this one replaces.
while :; do
  serve
  sleep 0.2
done &
wait
