/** Turns `--context` with several names or a pattern into a fleet. */
import pLimit from 'p-limit'
import { systemClock } from '../../base/clock.ts'
import { DroverError } from '../../base/errors.ts'
import type { Settings } from '../../base/settings.ts'
import type { Fleet, Member } from '../../fleet/members.ts'
import { kubeconfigFiles } from '../../kube/client/config.ts'
import { contextNames } from '../../kube/client/kubeconfig-file.ts'
import { type CommandLine, UsageError } from '../command-line.ts'
import { isPlugin, prefixesOf } from '../command-prefix.ts'
import { namespaceIn, openSession, type Session, settingsOf } from '../connect.ts'
import { durationOf } from '../flag-values.ts'

/** Each connection may run a credential plugin. */
const CONNECTING = 16
const MAX_CLUSTERS = 2_000

const knownTo = (line: CommandLine): { files: readonly string[]; names: readonly string[] } => {
  const file = line.values['kubeconfig'] ?? settingsOf(line).kubeConfig
  const files = kubeconfigFiles(file || undefined, process.env)
  return { files, names: [...new Set(contextNames(files))] }
}

/** A context whose own name has a comma or a wildcard is still one cluster. */
export function namesSeveral(line: CommandLine): boolean {
  const [first = '', another] = new Set(line.lists['context'])
  return another !== undefined || (/[*?,]/.test(first) && !knownTo(line).names.includes(first))
}

/** `*` stands for any text, including slashes, and `?` for one character. */
function patternOf(word: string): RegExp {
  const escaped = word.replace(/[$()+.[\\\]^{|}]/g, '\\$&')
  return new RegExp(`^${escaped.replaceAll('?', '.').replace(/\*+/g, '.*')}$`, 'su')
}

/** @throws when a name or a pattern matches no context, so that a typo leaves out no cluster */
export function contextsOf(line: CommandLine): string[] {
  const { files, names } = knownTo(line)
  const words = (line.lists['context'] ?? []).flatMap((value) =>
    names.includes(value) ? value : value.split(',').map((word) => word.trim()),
  )
  const found = words.flatMap((word) => {
    if (word === '') throw new UsageError('flag --context needs a value')
    const pattern = patternOf(word)
    const matched = names.includes(word) ? [word] : names.filter((name) => pattern.test(name))
    if (matched.length > 0) return matched
    const message = `--context ${JSON.stringify(word)} does not match any context in ${files.join(', ')}`
    throw new DroverError('Kubeconfig', message, { retry: 'never' })
  })
  const all = [...new Set(found)]
  if (all.length > MAX_CLUSTERS)
    throw new UsageError(`--context matches ${all.length} contexts; the limit is ${MAX_CLUSTERS}`)
  return all
}

export interface OpenFleet extends Fleet {
  readonly settings: Settings
  /** The session of a cluster, as if its context and namespace had been named. */
  sessionOf(name: string, namespace?: string): Promise<Session>
  readonly prefixesOf: (name: string, namespace: string) => Pick<Session, 'command' | 'kubectl'>
}

/** Connects to each cluster when it is first used. Without `--context`, that is the current one. */
export function openFleet(line: CommandLine, signal: AbortSignal): OpenFleet {
  const settings = settingsOf(line)
  // It would replace the address of every cluster.
  if (settings.masterURL && line.lists['context'])
    throw new UsageError(
      'SYSTEM_UPGRADE_CONTROLLER_MASTER_URL cannot be used with several contexts',
    )
  const timeoutMs = durationOf('timeout', line.values['timeout'] ?? '5s')
  const limit = pLimit(CONNECTING)
  const sessions = new Map<string, Session>()
  const lineOf = (name: string): CommandLine =>
    line.lists['context'] === undefined
      ? line
      : { ...line, values: { ...line.values, context: name }, lists: { context: [name] } }
  const open = async (name: string): Promise<Session> => {
    const connect = () => {
      signal.throwIfAborted()
      return openSession(lineOf(name), signal, { pluginMs: timeoutMs, search: false })
    }
    const session = sessions.get(name) ?? (await limit(connect))
    sessions.set(name, session)
    return session
  }
  const names = line.lists['context'] === undefined ? ['current'] : contextsOf(line)
  const prefixes: OpenFleet['prefixesOf'] = (name, namespace) =>
    prefixesOf(lineOf(name), { ...settings, namespace }, isPlugin())
  return {
    members: names.map(
      (name): Member => ({ name, connect: async () => (await open(name)).process }),
    ),
    clock: systemClock,
    namespace: namespaceIn(line),
    controller: settings.name,
    plans: line.positionals,
    timeoutMs,
    settings,
    prefixesOf: prefixes,
    sessionOf: async (name, namespace = settings.namespace) => ({
      ...(await open(name)),
      ...prefixes(name, namespace),
      settings: { ...settings, namespace },
    }),
  }
}
