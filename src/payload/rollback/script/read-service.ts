/** The part of a restore script that reads how the service is started, also while it is down. */
import { FREE_TEXT_NAMES, SWITCH_NAMES } from '../../../base/service-arguments.ts'
import { sh } from './sh.ts'

/**
 * Follows `readServiceArguments`, and needs `stray_words`. Prints each flag that takes effect as one
 * word. Fails if a flag that is appended to the command line would have no effect.
 */
const FLAGS = sh`
flags() {
  words | awk -v rule="$stray_words" '
    function is_flag(text) { return text ~ /^--?[A-Za-z]/ }
    function is_switch(text) { return text ~ /^--?(${SWITCH_NAMES})$/ }
    { word[NR] = $0 }
    !start && $0 == "server" { start = NR + 1 }
    !first && is_flag($0) { first = NR }
    !config && /^(--config|-c)(=|$)/ { config = NR }
    END {
      if (!start) start = first ? first : NR + 1
      for (i = start; i <= NR && !ended; i++) {
        flag = word[i]
        if (!is_flag(flag)) { ended = flag == "--" || rule == "EndsFlags" || follows_switch; continue }
        follows_switch = is_switch(flag)
        if (!index(flag, "=") && !follows_switch) {
          has_value = i < NR && (flag ~ /^--?(${FREE_TEXT_NAMES})$/ || !is_flag(word[i + 1]))
          flag = flag "=" (has_value ? word[++i] : "true")
        }
        if (flag !~ /^--?(config|c)=/) print flag
      }
      if (config) print "--config=" (sub(/^[^=]*=/, "", word[config]) ? word[config] : word[config + 1])
      exit ended
    }'
}
`

/**
 * Needs `service` and `init`. `xargs` splits quoted words without running anything, but that of
 * BusyBox drops empty ones. The specifiers and escapes of systemd are not resolved, so a command
 * line with those counts as unseen.
 */
export const READ_SERVICE = sh`
split_words() { sed -E "s/\s(''|\"\")(\s|$)/ @empty@ /g" | xargs printf '%s\n' | sed 's/^@empty@$//'; }
property() { systemctl show -p "$1" "$service" | cut -d= -f2-; }
command_line() {
  if [ "$init" = openrc ]; then
    (load_environment && printf '%s %s\n' "$command" "$command_args")
  else
    { systemctl cat "$service" 2>/dev/null; echo; } | awk '/^[ \t]*[#;]/ { next }
      { line = line $0 } sub(/\\$/, " ", line) { next }
      sub(/^[ \t]*ExecStart *= */, "", line) { last = line } { line = "" } END { print last }'
  fi
}
unit_environment() {
  property Environment | split_words
  property EnvironmentFiles | sed 's/ (ignore_errors=.*//' | while read -r file; do
    [ -f "$file" ] && sed -E -e 's/^\s+|\s+$//g' -e "s/^(\w+)='(.*)'$/\1=\2/" -e t \
      -e 's/^(\w+)="(.*)"$/\1=\2/' -e 's/\\(["$\\])/\1/g' "$file" && echo
  done
}
load_environment() {
  if [ "$init" = openrc ]; then
    [ ! -f /etc/conf.d/"$service" ] || . /etc/conf.d/"$service"
    . /etc/init.d/"$service"
  else
    while IFS= read -r entry; do [ -z "$entry" ] || export "$entry"; done <<END
$(unit_environment | grep -E '^[A-Za-z_]\w*=')
END
  fi
}
words() {
  if [ "\${DROVER_SERVER_ARGS+set}" ]; then
    printf '%s\n' "$distribution server $DROVER_SERVER_ARGS" | split_words
    return
  fi
  command_line | (path=$PATH; load_environment; PATH=$path; awk '{ gsub(/%%/, "%")
    while (match($0, / [$][A-Za-z_][A-Za-z0-9_]*|[$][{][A-Za-z0-9_]+[}]/)) {
      name = substr($0, RSTART, RLENGTH); gap = name ~ /^ / ? " " : ""; gsub(/[ \${}]/, "", name)
      printf "%s", substr($0, 1, RSTART - 1) gap ENVIRON[name]; $0 = substr($0, RSTART + RLENGTH)
    } print }') | split_words | grep -v '^[0-9]*>'
}
${FLAGS}
flag_in_use() { flags | sed 's/=.*//' | grep -Ex -e "--?($1)" | tail -n 1; }
sees_arguments() {
  [ "\${DROVER_SERVER_ARGS+set}" ] && return
  [ "$(readlink -f "$(command -v "$(words | head -n 1)")")" = "$binary" ] &&
    ! command_line | sed 's/%%//g' | grep -qE '\\|%[A-Za-z]|[$][$]'
}
`

/**
 * Finds what the payload would have recorded. `setting` takes a flag's names and the end of its
 * variable, and follows `readConfiguration`. It also reads Rancher's files, which are JSON.
 * @param port the distribution's default for joining
 */
export const discoverService = (defaultName: string, port: number): string => sh`
if [ -d /run/openrc ]; then init=openrc; else init=systemd; fi
control() { if [ "$init" = openrc ]; then rc-service "$service" "$1"; else systemctl "$1" "$service"; fi; }
stop_service() { control stop; }
start_service() { control start; }
server_services() {
  if [ "$init" = openrc ]; then set -- /etc/init.d/*
  else set -- /etc/systemd/system/*.service /usr/local/lib/systemd/system/*.service /usr/lib/systemd/system/*.service; fi
  for service in $(grep -lsE "^(ExecStart|command)=.*$distribution" "$@" | sed 's|.*/||; s/\.service$//' | sort -u); do
    (unset DROVER_SERVER_ARGS; words) | grep -qx server && echo "$service"
  done
}
setting() {
  { (load_environment; printenv "\${prefix}_$2")
    [ -z "$config" ] || sed -nE "s/^\s*\"?($1)\"?: *[\"']?([^\"'#]*[^\"'#,[:space:]]).*/\2/p" "$config" "$config".d/*.y*ml 2>/dev/null
    echo; flags | sed -nE "s/^--?($1)=//p"
  } | grep . | tail -n 1 | grep . || echo "$3"
}
service=\${DROVER_SERVICE:-$(server_services)}
service=\${service:-${defaultName}}
case $service in *[[:space:]]*) die "Several services start a server:" $service". Run: export DROVER_SERVICE=NAME" ;; esac
[ -n "$(command_line)" ] || die "$init has no service $service. Run: export DROVER_SERVICE=NAME"
program=$(words | head -n 1 | grep -E "/$distribution(-a[a-z0-9]+)?$" || command -v "$distribution")
binary=$(readlink -f "$program")
config=$(config=; (load_environment; printenv "\${prefix}_CONFIG_FILE") | grep . || setting config '' /etc/rancher/$distribution/config.yaml)
data=$(setting 'data-dir|d' DATA_DIR /var/lib/rancher/$distribution)
port=$(setting supervisor-port SUPERVISOR_PORT "$(setting https-listen-port '' ${String(port)})")
snapshot=$(setting etcd-snapshot-dir '' db/snapshots)/
case $snapshot in /*) ;; *) snapshot=$data/server/$snapshot ;; esac
`
