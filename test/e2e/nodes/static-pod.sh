#!/bin/sh
# Stands in for the program of a static pod: a process of that name, and answers to its health requests.
case ${0##*/} in
  etcd) port=2381 ;;
  kube-controller-manager) port=10257 ;;
  kube-proxy) port=10256 ;;
  *) port=6443 ;;
esac
if [ "$1" = --no-such-flag ]; then
  echo "Error: unknown flag: $1"
  yes '      --some-flag string   A line of the usage text.' | head -n 500
  exit 1
fi
trap 'exit 0' TERM
# The port may still be in use by the pod that this one replaces.
while :; do
  httpd -f -p "127.0.0.1:$port" -h /www
  sleep 0.2
done &
wait
