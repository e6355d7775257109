/**
 * Lets RKE2 or K3s itself read its settings. With `--help`, it parses its files, variables and
 * arguments as at a start, and exits before it acts on them (K3s, pkg/configfilearg, and
 * `Command.Run` in urfave/cli).
 */
import { DISTRIBUTION_NAMES } from '../../api/releases/version.ts'
import { parseLogLine } from '../../base/log-line.ts'
import type { YamlProblem } from '../machine/yaml-file.ts'
import {
  placeOfSetting,
  quotableName,
  runTrusted,
  type StartCheck,
  withPlace,
} from './start-check.ts'

export type SyntaxAnswer =
  | { readonly is: 'valid' }
  | { readonly is: 'invalid'; readonly problem: YamlProblem }
  | { readonly is: 'unknown' }

/** Settings that take any text, and whose values must not appear in the list of processes. */
const SECRET = /(?:token|secret|key|password|auth|datastore.endpoint|s3.proxy)$/i
/** `--help=false` would start the service. */
const HELP_FLAG = /^--?h(?:elp)?(?:=|$)/
const USAGE_ERROR = /^Incorrect Usage[:.] (.*)/m

/**
 * Asks the running program, because K3s' launcher does not parse everything. Under this name, the
 * process is also not taken for a second service.
 */
const ask = ({ host, service }: StartCheck, args: readonly string[], variables: string[] = []) =>
  runTrusted(host, `/proc/${service.main.pid}/exe`, args, variables)

/** Whether go-yaml reads the file, and those in `FILE.d`, whatever their keys are. */
export async function askAboutSyntax(check: StartCheck, path: string): Promise<SyntaxAnswer> {
  const args = [check.service.role, '--help', '--config', path]
  const { code, stdout, stderr } = await ask(check, args)
  if (code === 0 || USAGE_ERROR.test(stdout)) return { is: 'valid' }
  const fatal = stderr
    .split('\n')
    .map(parseLogLine)
    .find(({ level }) => level === 'fatal')
  const error = /^yaml: (.*)/.exec(fatal?.message ?? '')?.[1]
  if (error === undefined) return { is: 'unknown' }
  const line = /\bline (\d+): /.exec(error)?.[1]
  // The scanner's and parser's messages are constant. Others quote the file.
  const constant = /^(?:line \d+: (.*)|([A-Za-z0-9 -]+))$/.exec(error)
  const text = constant?.[1] ?? constant?.[2] ?? 'expected keys with values, and no unknown alias'
  return { is: 'invalid', problem: { line: line === undefined ? undefined : Number(line), text } }
}

export async function settingsProblem(check: StartCheck): Promise<string | undefined> {
  const { distribution } = check.service
  const [configFile] = check.configFiles
  if (configFile === undefined) return undefined
  const prefix = `${distribution.toUpperCase()}_`
  const variables = Object.entries({ ...check.variables, [`${prefix}CONFIG_FILE`]: configFile })
    .filter(([name]) => name.startsWith(prefix) && !SECRET.test(name))
    .map(([name, value]) => `${name}=${value}`)
  const { stdout } = await ask(check, helpArguments(check), variables)
  const error = USAGE_ERROR.exec(stdout)?.[1] ?? ''
  for (const [pattern, verdict] of FLAG_ERRORS) {
    const name = quotableName(pattern.exec(error)?.[1] ?? '')
    if (name === '') continue
    return withPlace(
      placeOfSetting(check, name),
      `${DISTRIBUTION_NAMES[distribution]} ${verdict} ${name}`,
    )
  }
  return undefined
}

/** The errors of Go's flag package and urfave/cli. */
const FLAG_ERRORS: readonly (readonly [RegExp, string])[] = [
  [/^(?:flag provided but not defined|bad flag syntax): (.*)/, 'does not know the option'],
  [/^flag needs an argument: (.*)/, 'needs a value for'],
  [/^invalid (?:boolean )?value ".*" for (?:flag )?(-\S+):/, 'rejects the value of'],
  [/^could not parse .* from environment variable "(\w+)"/, 'rejects the value of'],
  [/^Cannot use two forms of the same flag: .*?([\w-]{2,})/, 'rejects a second name for'],
]

/** `--help` directly follows the command, where no other flag can take it for its value. */
function helpArguments({ args, service: { role } }: StartCheck): readonly string[] {
  const words = withoutSecrets(args).filter((word) => !HELP_FLAG.test(word))
  const command = words.findIndex((word) => !word.startsWith('-'))
  return words[command] === role ? words.toSpliced(command + 1, 0, '--help') : [role, '--help']
}

function withoutSecrets(args: readonly string[]): readonly string[] {
  const isSecret = (flag = ''): boolean =>
    /^-[\w-]+$/.test(flag) && (SECRET.test(flag) || /^--?t$/.test(flag))
  return args.map((word, index) => {
    if (isSecret(args[index - 1])) return 'hidden'
    const [flag] = word.split('=', 1)
    return flag !== word && isSecret(flag) ? `${flag}=hidden` : word
  })
}
