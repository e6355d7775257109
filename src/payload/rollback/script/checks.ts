/** The part of a restore script that checks a server. It stops nothing. */
import { STATE_FOLDER } from '../../journal/journal.ts'
import { previousOf } from '../../swap/replace.ts'
import { sh } from './sh.ts'

/** etcd reserves two log files of 64 MB. */
const SPARE_KIB = '131072'

export const MESSAGES = sh`
die() { echo "$*" >&2; exit 1; }
refuse() { echo "$*" >&2; [ "$DROVER_RESTORE_FORCE" = 1 ] || die 'To continue anyway, run: export DROVER_RESTORE_FORCE=1'; }
`

/**
 * On a server that was not upgraded, the previous binary is that of an even older release. Servers
 * may also have had different patch releases, which counts only if this upgrade has replaced it.
 * The program also prints its file's name, which may contain a version.
 */
const OLD_BINARY = sh`
runs() { "$1" --version 2>/dev/null | grep -vF " $upgraded " | grep -qF " $2" && echo "$1"; }
old_binary() {
  previous=${previousOf('$binary')}
  runs "$binary" "$version " || runs "$previous" "$version " || runs "$binary" "\${version%.*}." ||
    { grep -qsF "\"$upgraded\"" "$previous.json" && runs "$previous" "\${version%.*}."; }
}
`

/**
 * Upgrades replace only the binary, so the script can be years old. Until August 2024 it unmounted
 * and emptied every file system in the data directory (rancher/rke2#6557, k3s-io/k3s#8527), and
 * RKE2's found the pods only in a data directory named `rke2`.
 */
const KILLALL = sh`
check_killall() {
  killall=$(command -v $distribution-killall.sh) || {
    [ $distribution = k3s ] || refuse 'rke2-killall.sh is missing, so the pods cannot be stopped.'
    return
  }
  if grep -qE '^do_unmount.*(DATA_DIR|lib/rancher)' "$killall" && mount | grep -qF " on $data"; then
    die "$killall would unmount or delete what is mounted in $data. Remove its do_unmount line for the data directory."
  fi
  [ "\${data##*/}" = rke2 ] || ! grep -qF "'rke2/data/" "$killall" ||
    refuse "$killall is too old to find the pods in $data. Replace it with that of a current release."
}
`

/** The program reads its configuration before it rejects the unknown flag, and starts nothing. */
const SERVER = sh`
check_settings() {
  problem=$(env "\${prefix}_CONFIG_FILE=$config" "$(old_binary)" server --drover-check 2>&1 | grep -E 'level=fatal|^FATA' | grep -v drover-check)
  [ -z "$problem" ] || refuse "$version cannot read $config or its drop-ins: $problem"
}
check_space() {
  free=$(df -Pk "$1" | awk 'END { print $4 }')
  [ "\${free:-0}" -ge "$2" ] || refuse "The restore needs $2 KiB in $1, which has \${free:-no} KiB free."
}
check_server() {
  for tool in awk sed xargs df du od sha256sum; do command -v $tool >/dev/null || refuse "$tool is not installed."; done
  [ -n "$(command_line)" ] || refuse "$init has no service $service."
  started=$(words | head -n 1)
  [ ! -L "$started" ] || [ "\${started##*/}" != "$distribution" ] || [ "$started" -ef "$binary" ] ||
    refuse "$started no longer leads to $binary. Point the link back to it."
  [ -n "$(old_binary)" ] || refuse "There is no binary of $version. Download it to ${previousOf('$binary')}, and make it executable."
  [ "$(old_binary)" = "$binary" ] || [ -w "$(dirname "$binary")" ] || refuse "The folder of $binary is read-only."
  check_killall
  [ -s "$data/server/token" ] || refuse "$data/server/token is missing or empty."
  check_settings
}
check_join() {
  check_server
  used=$(du -sk "$data/server/db/etcd/member/snap" 2>/dev/null | cut -f 1)
  check_space "$data/server" $((\${used:-0} + ${SPARE_KIB}))
  folder=$config.d
  while [ ! -d "$folder" ]; do folder=$(dirname "$folder"); done
  [ -w "$folder" ] || refuse "$folder is read-only, so the settings for joining cannot be written."
  [ -z "$(flag_in_use 'server|s')" ] || flags > /dev/null ||
    die "Cannot override --server, because a word in the arguments of $service belongs to no flag. Remove that word and those after it, but keep any --config. The server ignores them."
  sees_arguments || echo "Warning: cannot see the arguments of $service. If they include --server, point it to the restored server." >&2
}
`

/**
 * The script unpacks a compressed snapshot itself, because some releases cannot (k3s-io/k3s#14526).
 * A snapshot ends with the SHA-256 of the rest (etcd, etcdutl/snapshot). It keeps the cluster's keys
 * under a hash of the token's password (`storageKey` in K3s' pkg/cluster/encrypt.go). The restore
 * copies the snapshot, and then defragments the copy.
 */
export const CHECK_SNAPSHOT = sh`
unpack() { unzip -p "$1" 2>/dev/null || gzip -dc < "$1"; }
check_snapshot() {
  [ "$has_arguments" ] || sees_arguments || die "Cannot see the arguments of $service. Name those after \"server\", if any: export DROVER_SERVER_ARGS='--node-ip=...'"
  [ -f "$snapshot" ] || die "There is no snapshot $snapshot. Add the name or path of one to the command."
  packed=$snapshot
  case $packed in *.zip)
    check_space "$data/server" $(($(unpack "$packed" | wc -c) / 1024 + ${SPARE_KIB}))
    snapshot=$data/server/drover-unpacked-snapshot
    trap 'rm -f "$data/server/drover-unpacked-snapshot"' EXIT
    (umask 077 && unpack "$packed" > "$snapshot") || die "Cannot unpack $packed with unzip or gzip." ;;
  esac
  size=$(wc -c < "$snapshot")
  [ "$(head -c $((size - 32)) "$snapshot" | sha256sum | cut -c 1-64)" = "$(tail -c 32 "$snapshot" | od -An -vtx1 | tr -d ' \n')" ] ||
    refuse "$packed is incomplete or damaged: its checksum does not match."
  key=$(sed 's/^K10[^:]*::[^:]*://' "$data/server/token" | tr -d '\n' | sha256sum | cut -c 1-12)
  grep -qF "/bootstrap/$key" "$snapshot" || ! grep -qE '/bootstrap/[0-9a-f]{12}' "$snapshot" ||
    refuse "$packed was taken with another token than the one in $data/server/token."
  check_space "$data/server/db" $((size * 2 / 1024 + ${SPARE_KIB}))
}
`

export const CHECKS = [OLD_BINARY, KILLALL, SERVER].join('\n')

/** A database consists of whole pages of at least 512 bytes (sqlite.org/fileformat.html). */
export const CHECK_SQLITE = sh`
check_snapshot() {
  [ -f "$snapshot" ] || die "There is no backup $snapshot. Add the path of one to the command."
  [ "$(head -c 15 "$snapshot")" = 'SQLite format 3' ] && [ $(($(wc -c < "$snapshot") % 512)) = 0 ] ||
    refuse "$snapshot is not a whole SQLite database."
  check_space "$(dirname "$db")" $(($(cat "$snapshot" "$snapshot-wal" 2>/dev/null | wc -c) / 1024))
}
`

/** Holds the version for which this server has passed a check, until it is started again. */
export const CHECKED_FILE = `${STATE_FOLDER}/restore.checked`
