/** The headline of a notice, such as "Needs manual action". */
import { type Operation, operationOfKind, OPERATIONS } from '../../api/plan/operations.ts'
import { parseCore } from '../../api/releases/version.ts'
import type { Style } from '../../cli/terminal/format.ts'
import { capitalize } from './notices.ts'
import type { Notice, Situation, Topic, View } from './view.ts'

export interface Headline {
  readonly words: string
  readonly sign: string
  readonly style: Style | undefined
}

export const HEADLINES = {
  failed: { words: 'Failed, needs manual action', sign: '✗', style: 'red' },
  person: { words: 'Needs manual action', sign: '!', style: 'yellow' },
  stalled: { words: 'Stalled', sign: '!', style: 'yellow' },
  failing: { words: 'Pods failing', sign: '!', style: 'red' },
  // For the first minute, the controller reports even a budget that can never allow an eviction as
  // a wait for the cluster, so this headline promises nothing.
  drain: { words: 'Drain blocked', sign: '…', style: undefined },
  cluster: { words: 'Waiting for the cluster', sign: '…', style: undefined },
  time: { words: 'Scheduled wait', sign: '…', style: undefined },
  progressing: { words: 'Progressing', sign: '>', style: 'cyan' },
  checking: { words: "Checking the cluster's health", sign: '>', style: 'cyan' },
  done: { words: 'Done', sign: '✓', style: 'green' },
  idle: { words: 'Nothing to do', sign: '·', style: undefined },
} as const satisfies Record<string, Headline>

const SITUATIONS: Readonly<Record<Situation, Headline>> = {
  Unreachable: { words: 'Status unknown', sign: '!', style: 'red' },
  NoController: HEADLINES.person,
  NoLeader: { words: 'No leader', sign: '!', style: 'yellow' },
  ServerDown: { words: 'Server down', sign: '!', style: 'red' },
  NodeDown: { words: 'Node down', sign: '!', style: 'red' },
  NotUpgraded: { words: 'Not upgraded', sign: '!', style: 'yellow' },
  Overdue: { words: 'Overdue', sign: '!', style: 'yellow' },
  ServerUpgrading: { words: 'Upgrading a server', sign: '…', style: undefined },
}

const TOPICS: Readonly<Record<Topic, Headline>> = {
  Degraded: { words: 'Cluster degraded', sign: '!', style: 'red' },
  Settling: { words: 'Cluster settling', sign: '…', style: 'yellow' },
  HealthUnknown: { words: 'Note', sign: '?', style: undefined },
  NotReturned: { words: 'Workloads lack pods', sign: '!', style: 'yellow' },
  Protected: { words: 'Workloads protected', sign: '·', style: undefined },
  RunsWithdrawn: { words: 'Release withdrawn', sign: '!', style: 'yellow' },
  RunsBlocked: { words: 'Release blocked', sign: '!', style: 'yellow' },
  ChannelSilent: { words: 'Channel not responding', sign: '!', style: 'yellow' },
  NotStarting: { words: 'Release not starting', sign: '!', style: 'yellow' },
  Skipped: { words: 'Release skipped', sign: '·', style: undefined },
  Upcoming: { words: 'Upcoming release', sign: '…', style: undefined },
  Soaking: { words: 'Soaking', sign: '…', style: undefined },
  Qualified: { words: 'Qualified', sign: '✓', style: 'green' },
  Rollback: { words: 'Automatic rollback', sign: '·', style: undefined },
  Warning: { words: 'Warning', sign: '!', style: 'yellow' },
  NotifyFailed: { words: 'Notifications failing', sign: '!', style: 'yellow' },
  NoRollback: { words: 'No automatic rollback', sign: '·', style: undefined },
}

type RolloutStage = 'Idle' | 'InProgress' | 'CheckingHealth' | 'Done'

const STAGES: Readonly<Record<RolloutStage, Headline>> = {
  Idle: HEADLINES.idle,
  InProgress: HEADLINES.progressing,
  CheckingHealth: HEADLINES.checking,
  Done: HEADLINES.done,
}

export function stageOf({ nodeCounts, plans, checkingHealth }: View): RolloutStage {
  if (nodeCounts.selected === 0) return 'Idle'
  // All nodes are also done between two minor versions, and right after a change to a Plan.
  if (plans.some(({ complete }) => complete !== true)) return 'InProgress'
  return checkingHealth === true ? 'CheckingHealth' : 'Done'
}

/** A reason as it stands in a node's row: `NodeNotReady` becomes "Node not ready". */
export const reasonInWords = (reason: string): string =>
  reason === 'NodeHeld'
    ? 'On hold'
    : reason.replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)

/** The most important notice about the rollouts themselves. */
export const mainRolloutNotice = (say: View['say']): Notice =>
  say.find(({ topic }) => topic === undefined) ?? say[0]

/** Something is wrong, and its end cannot be estimated. */
export const isHealthProblem = ({ situation, reason }: Notice): boolean =>
  reason === 'PodsFailing' || (situation !== undefined && situation !== 'ServerUpgrading')

export function headlineOf(
  { situation, topic, failed, stalled, reason, endedBy }: Notice,
  view: View,
): Headline {
  if (situation !== undefined) return SITUATIONS[situation]
  if (topic !== undefined) return TOPICS[topic]
  if (failed === true && (endedBy ?? 'person') === 'person') return HEADLINES.failed
  if (stalled === true) return HEADLINES.stalled
  if (reason === 'PodsFailing') return HEADLINES.failing
  if (endedBy === 'cluster' && (reason === 'DrainBlocked' || reason === 'DrainForecastBlocked'))
    return HEADLINES.drain
  if (endedBy !== undefined) return HEADLINES[endedBy]
  return STAGES[stageOf(view)]
}

/** During a rollback, a node may still be finishing the upgrade. */
const operationIn = ({ kind, stillUpgrading }: View): Operation =>
  stillUpgrading === true ? OPERATIONS.upgrade : operationOfKind(kind)

export function headlineWords(notice: Notice, view: View): string {
  const headline = headlineOf(notice, view)
  const { words, repairs } = operationIn(view)
  if (headline === SITUATIONS.ServerUpgrading) return `${capitalize(words.doing)} a server`
  if (headline === SITUATIONS.NotUpgraded) return `Not ${words.done}`
  // "Done" could be taken for the success of the upgrade.
  if (repairs && headline === HEADLINES.done) return capitalize(words.done)
  if (repairs && headline === HEADLINES.progressing) return capitalize(words.doing)
  return headline.words
}

export const phaseInWords = (phase: string, view: View): string =>
  phase === 'Upgrading' ? capitalize(operationIn(view).words.doing) : phase

/** The nodes that a notice is about. Empty when it is about a whole Plan. */
export const nodesOf = ({ node, alsoNodes = [] }: Notice): readonly string[] =>
  node === undefined ? alsoNodes : [node, ...alsoNodes]

/** A Plan's version such as `v1` or `v0.15.0-suc` has nothing to do with that of the kubelets. */
export const versionsShown = ({ from, to }: View): readonly string[] =>
  to !== undefined && parseCore(to) === undefined
    ? []
    : [...new Set([from, to])].filter((version) => version !== undefined)
