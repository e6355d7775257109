/** The part of a restore script that changes a server. */
import type { Distribution } from '../../../api/releases/version.ts'
import { K3S_TOOLS } from '../../swap/hard-links.ts'
import { restoreK3sLinks } from '../rollback-commands.ts'
import { CHECKED_FILE } from './checks.ts'
import { sh } from './sh.ts'

/**
 * The killall scripts find the containers by the data directory, and do not read the configuration
 * (`getshims` in RKE2's bundle/bin/rke2-killall.sh and in K3s' install.sh). K3s' script fails at its
 * last step on a machine without iptables, and its datastore has stopped with the service.
 */
export const stopAndStart = (distribution: Distribution): string => sh`
stop_server() {
  stop_service && { env "\${prefix}_DATA_DIR=$data" $distribution-killall.sh || [ $distribution = k3s ]; }
}
start_server() { rm -f ${CHECKED_FILE}; start_service; }
relink_tools() {
  for tool in ${K3S_TOOLS.join(' ')}; do
    tool=\${binary%/*}/$tool
    [ -L "$tool" ] || [ ! "$tool" -ef "$binary" ] || ln -f "$old" "$tool" || return
  done
}
restore_binary() {
  old=$(old_binary)
  [ "\${old:-$binary}" = "$binary" ] || { relink_tools && mv "$old" "$binary"; } || exit
  ${distribution === 'k3s' ? restoreK3sLinks('"$data"/data', '"$binary"') : 'return 0'}
}
`

/**
 * A reset is refused while `server` is set, and with `etcd-s3` it looks for the snapshot in the
 * bucket. The last flag wins over earlier ones, files and variables, but urfave/cli refuses a flag
 * that is given by both of its names. Each flag is one word with its value, so that nothing can end
 * the flags before `--cluster-reset`: the server would then start on the newer datastore.
 */
export const RESET_ETCD = sh`
reset_with_current_arguments() {
  server_flag=$(flag_in_use 'server|s')
  data_flag=$(flag_in_use 'data-dir|d')
  while IFS= read -r word; do set -- "$@" "$word"; done <<END
$(echo server; flags)
END
  "$binary" "$@" "\${data_flag:---data-dir}=$data" "\${server_flag:---server}=" --etcd-s3=false --cluster-reset --cluster-reset-restore-path="$snapshot"
}
`

/** SQLite would apply the new release's log to the restored database. */
export const REPLACE_SQLITE = sh`
restore_datastore() {
  aside=$(mktemp -d "$db.replaced-XXXXXX") || exit
  for file in "$db" "$db-wal" "$db-shm" "$db-journal"; do [ ! -e "$file" ] || mv "$file" "$aside" || exit; done
  cp "$snapshot" "$db" || exit
  [ ! -e "$snapshot-wal" ] || cp "$snapshot-wal" "$db-wal"
}
`

/**
 * A server with neither data nor the setting `server` founds a new cluster, and the first server
 * has no `token` either (`shouldBootstrapLoad` in K3s' pkg/cluster/bootstrap.go). The last
 * configuration file wins over variables, but only a later flag wins over a flag. OpenRC has no
 * drop-ins, so its script gets a line. The snapshots stay, in case a restore has to follow.
 */
export const JOIN = sh`
rejoin_file=$config.d/zz-drover-rejoin.yaml
drop_in=/run/systemd/system/$service.service.d/zz-drover-rejoin.conf
append_argument() {
  if [ "$init" = openrc ]; then
    sed -i "\$a command_args=\"\$command_args '$1'\" # drover-rejoin" /etc/init.d/"$service"
  else
    line=$(command_line) && mkdir -p "\${drop_in%/*}" &&
      printf '[Service]\nExecStart=\nExecStart=%s %s\n' "$line" "$1" > "$drop_in" && systemctl daemon-reload
  fi
}
point_to() (
  mkdir -p "$config.d" && umask 077 && : > "$rejoin_file" || exit
  [ -n "$(flag_in_use 'token|t')" ] || printf 'token: |-\n  %s\n' "$(cat "$data/server/token")" >> "$rejoin_file" || exit
  flag=$(flag_in_use 'server|s')
  if [ -n "$flag" ]; then append_argument "$flag=$1"; else echo "server: $1" >> "$rejoin_file"; fi
)
remove_join_settings() {
  rm -f "$rejoin_file" || exit
  if grep -qs '# drover-rejoin$' /etc/init.d/"$service"; then sed -i '/# drover-rejoin$/d' /etc/init.d/"$service"; fi
  if [ -e "$drop_in" ]; then rm "$drop_in" && systemctl daemon-reload; fi
}
join_server() {
  case $1 in '' | *[!][A-Za-z0-9.:-]*) die 'Add the address of the server to join to the command.' ;; esac
  check_join
  remove_join_settings && point_to "https://$1:$port" && stop_server && restore_binary || exit
  aside=$(mktemp -d "$data/server/db.replaced-XXXXXX") || exit
  for file in "$data"/server/db/*; do
    [ ! -e "$file" ] || [ "\${file##*/}" = snapshots ] || mv "$file" "$aside" || exit
  done
  start_server
}
`
