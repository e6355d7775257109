/**
 * The environment variables that the controller and the payload read, and the values that they
 * accept for a choice.
 */
import { type Cli, filterAsync, preload } from './cli.ts'
import { USAGE_ERROR } from './exit-codes.ts'
import type { Surface } from './surface.ts'
import { captures, jsonKeys, readDoc, tableRows } from './text.ts'

const REPORT_READS = preload(`
  process.env = new Proxy(process.env, {
    get(env, name) {
      if (typeof name === 'string') process.stderr.write('\\nreads ' + name + '\\n')
      return env[name]
    },
  })`)

/** Node.js and packages read variables too. */
const OWN_READS = /^reads ((?:DROVER_|SYSTEM_UPGRADE_|ALLOW_USER_|KUBECONFIG)\w*)$/gm

/**
 * Both stop right after reading their settings: the controller has no kubeconfig, and the payload's
 * machine is an empty folder.
 */
const CONTROLLER = ['--namespace=system-upgrade']
const PAYLOAD = ['payload', 'upgrade']

export async function recordSettings(cli: Cli, earlier: Surface): Promise<Partial<Surface>> {
  const [controller, payload, payloadHelp] = await Promise.all([
    cli.run([], { ...REPORT_READS, SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: 'system-upgrade' }),
    cli.run(PAYLOAD, REPORT_READS),
    cli.run(['payload', '--help']),
  ])
  const values = new Set([
    ...controllerChoices(cli.release),
    ...payloadChoices(payloadHelp.stdout),
    ...earlier.value,
  ])
  const result: unknown = JSON.parse(captures(payload.stdout, /^(\{.*\})$/gm).at(-1) ?? '{}')
  return {
    setting: captures(controller.stderr + payload.stderr, OWN_READS),
    value: await filterAsync([...values], (entry) => acceptsValue(cli, entry)),
    'json key': jsonKeys(result).map((key) => `payload result ${key}`),
  }
}

/**
 * A choice is documented as `native or strict`, with one of them as the default. Booleans are
 * skipped: no value of theirs is an error.
 */
function controllerChoices(release: string): string[] {
  return tableRows(readDoc(release, 'settings.md')).flatMap(
    ([variable, , type = '', byDefault = '']) => {
      const choices = type.split(/, | or /)
      return choices.includes(byDefault) && choices.length > 1 && !choices.includes('true')
        ? choices.map((one) => `${variable}=${one}`)
        : []
    },
  )
}

/** A choice is shown as `--rpm refuse|replace`. */
function payloadChoices(help: string): string[] {
  return [...help.matchAll(/^ +(--[a-z-]+) (\w+(?:\|\w+)+)/gm)].flatMap(([, flag, choices = '']) =>
    choices.split('|').map((choice) => `payload ${flag}=${choice}`),
  )
}

async function acceptsValue(cli: Cli, entry: string): Promise<boolean> {
  const [name = '', value = ''] = entry.split('=')
  const { code } = await (name.startsWith('payload ')
    ? cli.run([...PAYLOAD, entry.slice('payload '.length)])
    : cli.run(CONTROLLER, { [name]: value }))
  return code !== USAGE_ERROR
}
