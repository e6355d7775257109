/**
 * Recognizes commands that take a server down. This only causes a warning. What the controller
 * treats as disruptive is decided in api/plan/classify.ts.
 */
import type { Words } from './shell-words.ts'

/** The units and processes of a server, also as a pattern or with a variable role. */
const SERVER =
  /^\^?(?:(?:rke2|k3s)(?:-server)?(?:\.service|\.pid|[-.]?[*${].*)?|etcd|kube-apiserver)$/

const SERVICE_MANAGER = /^(?:systemctl|service|rc-service|invoke-rc\.d|supervisorctl|sv)$/
const STOP_VERB = /^(?:(?:reload-or-|try-|cond){0,2}restart|force-reload|stop|kill)$/
const KILL = /^(?:kill|pkill|killall)$/
const KILL_SCRIPT = /^(?:rke2|k3s)-killall\.sh$/
const REBOOT = /^(?:(?:--|soft-)?reboot(?:\.target)?|shutdown|poweroff|halt|kexec|sysrq-trigger)$/

/** These only read, or work on a file that may be named like a command. */
const HARMLESS = /^(?:grep|last|test|\[\[?|touch|rm|ls|cat|stat|(?:un)?mask)$/

const basename = (word: string): string => word.slice(word.lastIndexOf('/') + 1)

const has = (words: Words, pattern: RegExp): boolean =>
  words.some((word) => pattern.test(basename(word)))

/** `grep [k]3s` keeps grep from finding itself. */
const withoutBrackets = (word: string): string => word.replace(/^\[(\w)\]/, '$1')

const namesServer = (words: Words): boolean =>
  words.some(
    (word, index) => SERVER.test(withoutBrackets(basename(word))) && words[index + 1] !== 'agent',
  )

export function stopsServer(pipelines: readonly Words[]): boolean {
  const variables = new Set(pipelines.flatMap(serverVariablesOf))
  const isAboutServer = (words: Words): boolean =>
    namesServer(words) || variablesIn(words).some((name) => variables.has(name))
  return pipelines.some(
    (words) =>
      runs(words, KILL_SCRIPT) ||
      runsK3sInstaller(words) ||
      (stopsSomething(words) && isAboutServer(words)),
  )
}

/** Unlike that of RKE2, it restarts the service. */
const runsK3sInstaller = (words: Words): boolean =>
  words.some((word) => word.includes('get.k3s.io')) &&
  has(words, /^(?:ba)?sh$/) &&
  !words.some((word) => /^INSTALL_K3S_SKIP_(?:START|ENABLE)=true$/.test(word))

function stopsSomething(words: Words): boolean {
  // Signal 0 only tests whether the process exists.
  if (has(words, KILL)) return !words.includes('-0')
  if (has(words, /^crictl$/)) return has(words, /^(?:stop|rm)p?$/)
  if (has(words, /^(?:disable|mask)$/)) return words.includes('--now')
  const isManager = has(words, SERVICE_MANAGER) || words.some((word) => word.includes('/init.d/'))
  return isManager && has(words, STOP_VERB)
}

/** The variables in `UNIT=k3s`, `pid=$(pidof rke2)` and `for unit in rke2-server`. */
function serverVariablesOf(words: Words): readonly string[] {
  if (!namesServer(words.flatMap((word) => word.split(/=|:-|\}/)))) return []
  return words.flatMap((word, index) =>
    words[index - 1] === 'for' ? word : (/^\w+(?==)/.exec(word) ?? []),
  )
}

/** `$NAME`, `${NAME}`, and Kubernetes's `$(NAME)`, which has become two words. */
const variablesIn = (words: Words): readonly string[] =>
  words.join(' ').match(/(?<=\$[{ ]?)\w+/g) ?? []

function runs(words: Words, program: RegExp): boolean {
  const index = words.findIndex((word) => program.test(basename(word)))
  return index !== -1 && !has(words.slice(0, index), HARMLESS)
}

export function rebootsMachine(words: Words): boolean {
  const line = words.join(' ')
  if (/\bshutdown -[ck]\b/.test(line)) return false
  return runs(words, REBOOT) || /\b(?:tel)?init [06]\b/.test(line)
}
