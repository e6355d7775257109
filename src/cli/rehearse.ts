/** `drover rehearse`: prints how rollouts will go. It only reads. */
import { readFile } from 'node:fs/promises'
import { parseAllDocuments } from 'yaml'
import { formatTime } from '../base/clock.ts'
import { DroverError, messageOf } from '../base/errors.ts'
import type { JsonObject } from '../base/json.ts'
import { ASSUMED } from '../rehearsal/durations.ts'
import { withPlanned } from '../rehearsal/planned.ts'
import type { Halt } from '../rehearsal/play.ts'
import { type Rehearsal, rehearse } from '../rehearsal/rehearse.ts'
import { readSnapshot } from '../rehearsal/snapshot.ts'
import { CONNECTION_FLAGS, openSession } from './connect.ts'
import { warnWithoutController } from './no-controller.ts'

const USAGE = `usage: drover rehearse [PLAN…] [-f FILE] [options]

Plays the rollouts of the cluster ahead, in memory, and prints their order, how long they take, and what will stop them. It writes nothing.

  -f, --file FILE    Plans and RolloutPolicies that are not applied yet, as YAML
  -o, --output json  everything, for programs
${CONNECTION_FLAGS}`

const SHORT: Readonly<Record<string, string>> = { '-f': '--file', '-o': '--output' }

export async function run(argv: readonly string[], signal: AbortSignal): Promise<number> {
  if (argv.includes('--help')) {
    process.stdout.write(USAGE)
    return 0
  }
  const session = await openSession(
    argv.map((arg) => SHORT[arg] ?? arg),
    [],
    ['file', 'output'],
  )
  try {
    const { settings, positionals, texts } = session
    const { file, output } = texts
    if (output !== undefined && output !== 'json')
      throw new DroverError('Usage', `--output takes json, not ${output}`, { retry: 'never' })
    const planned = file === undefined ? [] : await readObjects(file)
    const snapshot = await readSnapshot(
      session.process,
      settings,
      (world) => withPlanned(world, planned),
      signal,
    )
    const keys = positionals.map((name) => `${settings.namespace}/${name}`)
    const missing = keys.find((key) => !snapshot.world.plans.some((view) => view.key === key))
    if (missing !== undefined) throw new Error(`there is no Plan ${missing}`)
    const found = only(rehearse(snapshot), keys)
    process.stdout.write(
      output === 'json'
        ? `${JSON.stringify(forPrograms(found), undefined, 2)}\n`
        : `${rehearsalText(found).join('\n')}\n`,
    )
    await warnWithoutController(session, signal)
    return 0
  } finally {
    session.close()
  }
}

/** With times as in Kubernetes: `untilMs` becomes `until`. */
export function forPrograms(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(forPrograms)
  if (typeof value !== 'object' || value === null) return value
  const isTime = (key: string, of: unknown): of is number =>
    typeof of === 'number' && /(At|Ms)$/.test(key)
  return Object.fromEntries(
    Object.entries(value).map(([key, of]) => [
      key.replace(/Ms$/, ''),
      isTime(key, of) ? formatTime(of) : forPrograms(of),
    ]),
  )
}

async function readObjects(file: string): Promise<readonly JsonObject[]> {
  try {
    return parseAllDocuments(await readFile(file, 'utf8')).flatMap((document) => {
      const [error] = document.errors
      if (error !== undefined) throw error
      const object = document.toJS() as JsonObject | null
      return object === null ? [] : [object]
    })
  } catch (error) {
    throw new Error(`${file} cannot be read: ${messageOf(error)}`, { cause: error })
  }
}

/**
 * The other Plans take part in the rehearsal, because they may be in the way, but are not printed.
 */
function only(all: Rehearsal, keys: readonly string[]): Rehearsal {
  if (keys.length === 0) return all
  const of = <T extends { readonly plan: string }>(list: readonly T[]): readonly T[] =>
    list.filter(({ plan }) => keys.includes(plan))
  return {
    ...all,
    upgrades: of(all.upgrades),
    stops: of(all.stops),
    refused: of(all.refused),
    left: of(all.left),
    assumed: all.assumed.filter((plan) => keys.includes(plan)),
  }
}

/** More nodes are only counted. */
const MAX_ROWS = 40
const WIDTH = 80

/** The rehearsal for a terminal. */
export function rehearsalText({
  fromMs,
  end,
  upgrades,
  stops,
  refused,
  left,
  failure,
  assumed,
}: Rehearsal): readonly string[] {
  const lines = ['Rehearsed in memory; nothing was changed. Times are UTC.', '']
  const section = (title: string, items: readonly string[]): void => {
    if (items.length > 0) lines.push('', title, ...items.flatMap(wrap))
  }
  if (end === undefined) lines.push('No node will be upgraded.')
  else
    lines.push(
      `The last node is done at ${clock(end.atMs)}, in ${span(end.atMs - fromMs)}`,
      `(${span(end.earliestMs - fromMs)} if all goes quickly, ${span(end.latestMs - fromMs)} if slowly).`,
    )
  if (upgrades.length > 0)
    lines.push('', `${'TAKEN'.padEnd(13)}${'TAKES'.padEnd(9)}${'PLAN'.padEnd(20)} NODE`)
  for (const { plan, node, takenAt, endedAt, failed } of upgrades.slice(0, MAX_ROWS)) {
    const takes = endedAt === undefined ? 'no end' : span(endedAt - takenAt)
    lines.push(
      `${clock(takenAt).padEnd(13)}${takes.padEnd(9)}${nameOf(plan).padEnd(20)} ${node}${failed === true ? ' (fails)' : ''}`,
    )
  }
  if (upgrades.length > MAX_ROWS)
    lines.push(`… and ${upgrades.length - MAX_ROWS} more; -o json has all`)
  section(
    'Drains that will be refused',
    refused.map(({ node, message, fromMs: since, untilMs }) => {
      const time = untilMs === undefined ? 'for good' : `for ${span(untilMs - since)}`
      return `${clock(since)} ${time}: ${message.startsWith('node ') ? '' : `node ${node}: `}${message}`
    }),
  )
  section(
    'Waits',
    stops.map(
      ({ plan, reason, message, fromMs: since }) =>
        `${clock(since)} ${nameOf(plan)}: ${reason}: ${message}`,
    ),
  )
  section(
    'Not done in the end',
    left.map(
      ({ plan, nodes, why }) =>
        `${count(nodes)} of ${nameOf(plan)}${why === undefined ? '' : `: ${whyText(why, refused)}`}`,
    ),
  )
  if (failure !== undefined)
    section('If the first node fails', [
      failure.holds === 0
        ? `${failure.node} waits for a person, and the others go on.`
        : `${failure.node} and ${failure.holds} more ${failure.holds === 1 ? 'node' : 'nodes'} wait for a person.`,
    ])
  section('What a rehearsal cannot know', [
    ...(assumed.length === 0 ? [] : [assumedText(assumed)]),
    ...UNKNOWN,
  ])
  return lines
}

const [server, agent] = [ASSUMED.server, ASSUMED.agent].map(
  ([usual, least, most]) => `${span(usual * 1000)} (${span(least * 1000)} to ${span(most * 1000)})`,
)

const assumedText = (plans: readonly string[]): string =>
  `How long upgrades take that were not seen here yet (${plans.map(nameOf).join(', ')}). Assumed: a server ${server}, an agent ${agent}.`

/** A refused drain has been told already. */
const whyText = (why: Halt, refused: readonly Halt[]): string =>
  refused.includes(why) ? `${why.reason}, see above` : `${why.reason}: ${why.message}`

const UNKNOWN = [
  'Where evicted pods go and whether there is room for them, admission webhooks that refuse evictions, and machines that fail.',
  'People approve at once, gates are met, and hooks agree.',
]

const count = (nodes: number): string => `${nodes} node${nodes === 1 ? '' : 's'}`

const nameOf = (plan: string): string => plan.slice(plan.indexOf('/') + 1)

/** Such as `Dec 24 03:15`. */
function clock(ms: number): string {
  const [, day, month, time] =
    /^\w+, (\d+) (\w+) \d+ (\d+:\d+)/.exec(new Date(ms).toUTCString()) ?? []
  return `${month} ${day} ${time}`
}

/** Such as `2 h 5 min`. */
function span(ms: number): string {
  const minutes = Math.round(ms / 60_000)
  if (minutes === 0) return `${Math.max(0, Math.round(ms / 1000))} s`
  const [days, hours] = [Math.floor(minutes / 1440), Math.floor((minutes % 1440) / 60)]
  const parts = [
    days > 0 ? `${days} d` : '',
    hours > 0 ? `${hours} h` : '',
    minutes % 60 > 0 ? `${minutes % 60} min` : '',
  ]
  return parts.filter((part) => part !== '').join(' ')
}

/** Breaks a sentence into lines for a terminal. */
function wrap(text: string): readonly string[] {
  const lines: string[] = []
  let line = '-'
  for (const word of text.split(' ')) {
    if (line.length + word.length + 1 > WIDTH && line.trim().length > 1) {
      lines.push(line)
      line = ' '
    }
    line += ` ${word}`
  }
  return [...lines, line]
}
