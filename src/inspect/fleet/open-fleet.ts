/** Turns `--context` with several names or a pattern, or a folder of kubeconfigs, into a fleet. */
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import pLimit from 'p-limit'
import { systemClock } from '../../base/clock.ts'
import type { Settings } from '../../base/settings.ts'
import { type CommandLine, UsageError } from '../../cli/command-line.ts'
import { isPlugin, prefixesOf } from '../../cli/command-prefix.ts'
import {
  kubeconfigPathsOf,
  namespaceIn,
  openContext,
  openSession,
  type Session,
  settingsOf,
} from '../../cli/connect.ts'
import { lineFor, selectedContexts } from '../../cli/contexts.ts'
import { durationOf } from '../../cli/flag-values.ts'
import type { FleetFlag } from '../../cli/shared-flags.ts'
import { isFolder } from '../../kube/client/kubeconfig-folder.ts'
import type { Fleet, Member } from './members.ts'

/** Each connection may run a credential plugin. */
const CONNECTING = 16

/** Requests to this many clusters leave more garbage in V8's old space than there is live data. */
const LARGE_FLEET = 200

export interface OpenFleet extends Fleet {
  readonly settings: Settings
  /** Neither `--context` nor a folder was given. */
  readonly isCurrentContext: boolean
  /** The session of a cluster, as if its context and namespace had been named. */
  sessionOf(name: string, namespace?: string): Promise<Session>
  readonly prefixesOf: (name: string, namespace: string) => Pick<Session, 'command' | 'kubectl'>
}

/** Connects to each cluster when it is first used. Without `--context`, that is the current one. */
export function openFleet(line: CommandLine<FleetFlag>, signal: AbortSignal): OpenFleet {
  const settings = settingsOf(line)
  const paths = kubeconfigPathsOf(line)
  const isCurrentContext = line.lists['context'] === undefined && !paths.some(isFolder)
  // It would replace the address of every cluster.
  if (settings.masterURL && !isCurrentContext)
    throw new UsageError(
      'SYSTEM_UPGRADE_CONTROLLER_MASTER_URL cannot be used with several contexts',
    )
  const timeoutMs = durationOf('timeout', line.values['timeout'] ?? '5s')
  const limit = pLimit(CONNECTING)
  const sessions = new Map<string, Session>()
  const contexts = isCurrentContext ? [] : selectedContexts(line, paths)
  // Otherwise V8 decides by the machine's speed, and lets the heap grow up to fourfold.
  if (contexts.length > LARGE_FLEET) setFlagsFromString('--heap-growing-percent=30')
  const lines = new Map(contexts.map((known) => [known.name, lineFor(line, known, paths)]))
  const lineOf = (name: string): CommandLine<FleetFlag> => lines.get(name) ?? line
  const open = async (name: string): Promise<Session> => {
    const connect = () => {
      signal.throwIfAborted()
      const options = { pluginMs: timeoutMs, search: false }
      return isCurrentContext
        ? openSession(line, signal, options)
        : openContext(lineOf(name), name, signal, options)
    }
    const session = sessions.get(name) ?? (await limit(connect))
    sessions.set(name, session)
    return session
  }
  const members = isCurrentContext ? [{ name: 'current', endpointOf: undefined }] : contexts
  const prefixes: OpenFleet['prefixesOf'] = (name, namespace) =>
    prefixesOf(lineOf(name), { ...settings, namespace }, isPlugin())
  return {
    members: members.map(
      ({ name, endpointOf }): Member => ({
        name,
        endpointOf,
        connect: async () => (await open(name)).process,
      }),
    ),
    clock: systemClock,
    namespace: namespaceIn(line),
    controller: settings.name,
    plans: line.positionals,
    timeoutMs,
    heapBytes: getHeapStatistics().heap_size_limit,
    settings,
    isCurrentContext,
    prefixesOf: prefixes,
    sessionOf: async (name, namespace = settings.namespace) => ({
      ...(await open(name)),
      ...prefixes(name, namespace),
      settings: { ...settings, namespace },
    }),
  }
}
