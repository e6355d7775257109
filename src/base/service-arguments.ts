/**
 * Reads the arguments of an RKE2 or K3s service as the program does: with Go's flag package, through
 * urfave/cli. The restore script needs the same rules without Node.js, in its function `flags`.
 */

/** What the program does at a word that is neither a flag nor a flag's value. */
export type StrayWordRule = 'EndsFlags' | 'IsSkipped'

export interface ServiceFlag {
  /** The long name, without dashes. */
  readonly name: string
  /** The name as it was given, such as `-d`. */
  readonly spelling: string
  /** `true` for a switch without a value. */
  readonly value: string
}

export interface ServiceArguments {
  /** Those that take effect, in order. */
  readonly flags: readonly ServiceFlag[]
  /** Those before the subcommand, and those after the end of the flags. */
  readonly ignored: readonly ServiceFlag[]
  readonly configFile: string | undefined
}

/**
 * The flags that take a value only after `=` (pkg/cli/cmds of K3s v1.35 and of RKE2 up to v1.36).
 * This and the next pattern are also valid in awk.
 */
export const SWITCH_NAMES = [
  'alsologtostderr|cluster-(init|reset)|debug|disable-.*|docker|embedded-registry|enable-.*',
  'etcd-(disable-snapshots|expose-metrics|s3|s3-insecure|s3-skip-ssl-verify|snapshot-compress)',
  'flannel-(external-ip|ipv6-masq)|kine-tls|multi-cluster-cidr|no-flannel|nonroot-devices',
  'node-name-from-cloud-provider-metadata|prefer-bundled-bin|prime|protect-kernel-defaults',
  'rootless|secrets-encryption|selinux|supervisor-metrics|tls-san-security|with-node-id',
].join('|')

/**
 * The flags whose value may itself look like a flag. Any other that is followed by a flag is taken
 * for a switch of a later release.
 */
export const FREE_TEXT_NAMES = '.*-(arg|dir|file|key|label|name|token)|disable|tls-san|token|t'

const SWITCH = new RegExp(`^--?(${SWITCH_NAMES})$`)
const FREE_TEXT = new RegExp(`^--?(${FREE_TEXT_NAMES})$`)
const FLAG_WORD = /^--?[A-Za-z]/

const LONG_NAMES: ReadonlyMap<string, string> = new Map([
  ['c', 'config'],
  ['d', 'data-dir'],
  ['i', 'node-ip'],
  ['l', 'log'],
  ['o', 'write-kubeconfig'],
  ['s', 'server'],
  ['t', 'token'],
])

/** By minor version. Sources: RKE2's pkg/cli/cmds/root.go, which followed k3s-io/k3s#11830. */
const FIRST_PATCH_WITH_CLI_V2: Readonly<Record<number, number>> = { 31: 8, 32: 4 }

interface ParsingRelease {
  readonly distribution: 'rke2' | 'k3s'
  readonly minor: number
  readonly patch: number
}

/**
 * urfave/cli v1 moves stray words to the end (`reorderArgs`), except for a command that has
 * subcommands, as `rke2 agent` does. An unknown release counts as a current one.
 */
export function strayWordRule(
  release: ParsingRelease | undefined,
  role: 'server' | 'agent',
): StrayWordRule {
  if (release === undefined) return 'EndsFlags'
  const { distribution, minor, patch } = release
  if (distribution === 'rke2' && role === 'agent') return 'EndsFlags'
  const hasCliV1 = minor < 31 || patch < (FIRST_PATCH_WITH_CLI_V2[minor] ?? 0)
  return hasCliV1 ? 'IsSkipped' : 'EndsFlags'
}

export const isServiceSwitch = (word: string): boolean => SWITCH.test(word)

/** @param words a wrapper's may lack the subcommand, and are then read from their first flag */
export function readServiceArguments(
  words: readonly string[],
  rule: StrayWordRule,
): ServiceArguments {
  const command = words.findIndex((word) => word === 'server' || word === 'agent')
  const start = command >= 0 ? command + 1 : words.findIndex((word) => FLAG_WORD.test(word))
  const flags: ServiceFlag[] = []
  const ignored: ServiceFlag[] = []
  let isReading = false
  let followsSwitch = false
  for (let index = 0; index < words.length; index++) {
    if (index === start) isReading = true
    const word = words[index] ?? ''
    if (FLAG_WORD.test(word)) {
      const next = words[index + 1]
      const value = takesAsValue(word, next) ? next : undefined
      if (value !== undefined) index++
      const list = isReading ? flags : ignored
      list.push(serviceFlag(word, value))
    } else if (word === '--' || rule === 'EndsFlags' || followsSwitch) {
      // urfave/cli v1 takes the word after a switch for its value, and so leaves it in place.
      isReading = false
    }
    followsSwitch = isServiceSwitch(word)
  }
  return { flags, ignored, configFile: configFileIn(words) }
}

function takesAsValue(word: string, next = ''): boolean {
  if (word.includes('=') || isServiceSwitch(word)) return false
  return FREE_TEXT.test(word) || !FLAG_WORD.test(next)
}

function serviceFlag(word: string, nextWord = 'true'): ServiceFlag {
  const [spelling = '', ...inline] = word.split('=')
  const name = spelling.replace(/^--?/, '')
  const value = inline.length > 0 ? inline.join('=') : nextWord
  return { name: LONG_NAMES.get(name) ?? name, spelling, value }
}

/** The first one counts, wherever it is (`findConfigFileFlag` in K3s' pkg/configfilearg). */
function configFileIn(words: readonly string[]): string | undefined {
  const index = words.findIndex((word) => /^(?:--config|-c)(?:=|$)/.test(word))
  const word = words[index]
  return word === undefined ? undefined : serviceFlag(word, words[index + 1] ?? '').value
}

/** In order. For a flag that is no list, the last one applies. */
export const valuesOfFlag = (flags: readonly ServiceFlag[], name: string): readonly string[] =>
  flags.filter((flag) => flag.name === name).map(({ value }) => value)
