#!/bin/sh
# Upgrades a node as the published upgrade images do, with their weaknesses: it copies the binary in place, checks nothing but its checksum,
# ends the service with signals as its last step, and does not wait for it to start again.
set -e
[ "${1:-}" = upgrade ] || { echo "unknown command: ${1:-}" >&2; exit 1; }

service=
for process in /proc/[0-9]*; do
  line=$(tr '\0' ' ' <"$process/cmdline" 2>/dev/null) || continue
  case $line in
    "/usr/bin/rke2 server"* | "/usr/bin/rke2 agent"* | "/usr/local/bin/rke2 server"* | "/usr/local/bin/rke2 agent"* | "/opt/rke2/bin/rke2 server"* | "/opt/rke2/bin/rke2 agent"*)
      [ -z "$service" ] || { echo "more than one rke2 is running: $service ${process#/proc/}" >&2; exit 1; }
      service=${process#/proc/} ;;
  esac
done
[ -n "$service" ] || { echo "no rke2 is running" >&2; exit 1; }
binary=/host$(tr '\0' '\n' <"/proc/$service/cmdline" | head -n 1)
echo "process $service runs $binary"

if [ "$(sha256sum <"$binary")" = "$(sha256sum </opt/rke2)" ]; then
  echo "the binary is the new one already"
  exit 0
fi
cp -f /opt/rke2 "$binary"
for role in server agent; do
  settings=$(dirname "$binary")/../lib/systemd/system/rke2-$role.env
  grep -q '^HOME=' "$settings" 2>/dev/null || echo HOME=/root >>"$settings"
done

containerd=
children=
for process in /proc/[0-9]*; do
  { read -r name <"$process/comm" && read -r state <"$process/stat"; } 2>/dev/null || continue
  case $name in containerd | kubelet) ;; *) continue ;; esac
  # The fields after the name in parentheses: state, parent, …
  set -- ${state##*) }
  [ "$2" = "$service" ] || continue
  children="$children ${process#/proc/}"
  [ "$name" = containerd ] && containerd=$process
done
echo "ending $service$children"
kill $children "$service"
# containerd 2 forgets the exit code of containers that ended while it was down, so the first pod of a successful upgrade fails with exit
# code 255. containerd 1 remembers the code. Killing the container's shim gives the same result with both.
tries=20
while [ "$tries" -gt 0 ] && [ -e "$containerd/exe" ]; do
  tries=$((tries - 1))
  sleep 0.05
done
kill -KILL "$PPID"
