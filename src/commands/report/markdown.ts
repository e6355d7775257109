/**
 * A report as Markdown. Text from the cluster goes into code spans and blocks, because backslashes
 * would not stop a ticket system from turning it into links and mentions.
 */
import type { Rollback } from '../../api/messages/rollback.ts'
import { stripControlCharacters } from '../../base/plain-text.ts'
import { plainLogLine } from '../../cli/terminal/format.ts'
import { formatMs } from '../../kube/objects/duration.ts'
import type { ListedRollout } from '../history/list.ts'
import type { Hold } from '../../operate/actions/holds.ts'
import type { Period } from './period.ts'
import type { Report, ReportedNode, ReportedPlan } from './report.ts'

const WORDS: Readonly<Record<string, string>> = {
  InProgress: 'In progress',
  RolledBack: 'Rolled back',
  NoNodes: 'No nodes selected',
}

const word = (name: string): string => WORDS[name] ?? name

type Block = readonly string[]

export function reportMarkdown(report: Report): string[] {
  const {
    cluster,
    namespace,
    now,
    kind = 'Upgrade',
    outcome,
    rollouts,
    plans,
    holds,
    notes,
  } = report
  const blocks: Block[] = [
    [`# ${kind} report`],
    fields({
      Cluster: cluster && code(cluster),
      Namespace: code(namespace),
      Outcome: word(outcome),
      ...periodFields(report),
      Generated: now,
    }),
    ...rollouts.flatMap(rolloutBlocks),
    ...plans.flatMap(planBlocks),
    ...section('## Holds and pauses', holds.map(holdItem)),
    ...section(
      '## Limits of this report',
      notes.map((note) => `- ${sentence(note)}`),
    ),
  ]
  return blocks.flatMap((block, index) => (index === 0 ? block : ['', ...block]))
}

/** A list of the clusters, then the report of each. */
export function fleetMarkdown(
  entries: readonly { cluster: string; report?: Report | undefined; error?: string | undefined }[],
): string[] {
  return [
    '# Upgrade report of a fleet',
    '',
    ...entries.map(
      ({ cluster, report, error = '' }) =>
        `- ${code(cluster)}: ${report ? outcomeText(report) : `no report: ${code(error)}`}`,
    ),
    ...entries.flatMap(({ report }) => (report ? ['', ...reportMarkdown(report)] : [])),
  ]
}

const outcomeText = ({ outcome, kind }: Report): string =>
  kind === 'Rollback' ? `${word(outcome)} (rollback)` : word(outcome)

const section = (heading: string, lines: Block): Block[] =>
  lines.length === 0 ? [] : [[heading], lines]

const fields = (values: Readonly<Record<string, string | undefined>>): Block =>
  Object.entries(values).flatMap(([name, value]) => (value ? `- **${name}:** ${value}` : []))

function periodFields({ start, end, seconds, partial, outcome }: Period & Pick<Report, 'outcome'>) {
  if (outcome === 'NoNodes') return {}
  const unfinished = outcome === 'Complete' ? 'not recorded' : 'not finished'
  return {
    Start:
      start === undefined
        ? partial
          ? 'not recorded'
          : 'no node has started'
        : `${start}${partial ? ' or earlier' : ''}`,
    End: end === undefined ? unfinished : `${end}${partial ? ' (last recorded upgrade)' : ''}`,
    Duration: seconds === undefined ? undefined : `${partial ? 'at least ' : ''}${span(seconds)}`,
  }
}

const span = (seconds: number): string => formatMs(seconds * 1000)

function rolloutBlocks(rollout: ListedRollout): Block[] {
  const { id, kind, from, target, request, requestedBy, servers, agents, failures } = rollout
  return [
    [`## ${kind} ${code(id)}`],
    fields({
      Result: word(rollout.outcome),
      Replaces: from.map(code).join(', '),
      Target: code(target),
      'Step towards': request && request.target !== target ? code(request.target) : undefined,
      'Requested by': requestedBy && code(requestedBy),
      Plans: rollout.plans.map(code).join(', '),
      Began: rollout.startedAt,
      Ended: rollout.endedAt,
      'Agents before': agents.map((group) => `${group.count} on ${code(group.from)}`).join(', '),
    }),
    ...(servers.length === 0 ? [] : [table(SERVER_COLUMNS, servers.map(serverRow))]),
    ...section('### Failures, including those that were fixed', failures.map(failureItem)),
  ]
}

const SERVER_COLUMNS = ['Server', 'Before', 'State', 'Kubelet then', 'Supervised', 'Backup']

function serverRow(server: ListedRollout['servers'][number]): Block {
  const { name, from, state, runs, supervised, backup = '' } = server
  const answer = supervised ? 'yes' : 'no'
  return [
    code(name),
    code(from),
    word(state),
    code(runs),
    supervised === undefined ? '' : answer,
    code(backup),
  ]
}

function failureItem(failure: ListedRollout['failures'][number]): string {
  const { node, at, attempts, reason, message, machine } = failure
  const state = `machine ${word(machine).toLowerCase()}`
  return `- ${code(node)}, attempt ${attempts} at ${at}, ${state}: ${code(`${reason}: ${message}`)}`
}

function planBlocks(plan: ReportedPlan): Block[] {
  const { nodes, earlier } = plan
  const results = [...new Set(nodes.map(({ result }) => result))]
  const known = nodes.filter(({ from }) => from !== undefined).length
  const share = known < nodes.length ? ` (recorded for ${known} of ${nodes.length} nodes)` : ''
  const having = (wanted: ReportedNode['result']) => nodes.filter(({ result }) => result === wanted)
  return [
    [`## Plan ${code(plan.name)}`],
    fields({
      Outcome: word(plan.outcome),
      From: known === 0 ? 'not recorded' : `${plan.from.map(code).join(', ')}${share}`,
      To: plan.to === undefined ? 'not resolved' : code(plan.to),
      'Final target': plan.finalTarget && code(plan.finalTarget),
      Nodes: results
        .map((result) => `${having(result).length} ${word(result).toLowerCase()}`)
        .join(', '),
      ...periodFields(plan),
      'Main blocker': plan.blocker && code(plan.blocker),
      'Automatic rollback': plan.rollback && rollbackText(plan.rollback),
      ...outlookFields(plan),
      RolloutPolicy: plan.policy && code(plan.policy),
      Approvals: plan.approvals.map(code).join(', '),
      Hash: plan.hash && code(plan.hash),
    }),
    ...(nodes.length === 0 ? [] : [table(NODE_COLUMNS, nodes.map(nodeRow))]),
    ...section(
      '### Upcoming releases',
      (plan.upcoming ?? []).map(({ message }) => `- ${code(message)}`),
    ),
    ...section('### Failed nodes', having('Failed').flatMap(nodeItem)),
    ...section(
      '### Nodes with failing pods',
      nodes.filter(({ reason }) => reason === 'PodsFailing').flatMap(nodeItem),
    ),
    ...section('### Skipped nodes', having('Skipped').flatMap(nodeItem)),
    ...section(
      '### Earlier upgrades that are still recorded',
      earlier.length === 0
        ? []
        : table(
            ['Node', 'To', 'End'],
            earlier.map(({ name, to, end }) => [code(name), code(to), code(end)]),
          ),
    ),
  ]
}

const rollbackText = ({ automatic, message, fix }: Rollback): string =>
  `${automatic ? 'yes' : 'no'}: ${code(message)}${fix === undefined ? '' : ` ${code(fix)}`}`

function outlookFields({ health, lastQualified, withdrawn = [], silentSince }: ReportedPlan) {
  const at = (version: string, time: string): string => `${code(version)} at ${code(time)}`
  const why = health?.message === undefined ? '' : `: ${code(health.message)}`
  const scope =
    health?.state === 'Healthy' ? ' (covers add-ons and upgraded nodes, not failed ones)' : ''
  const components = health?.components ?? []
  const isSettling =
    health?.state === 'Healthy' && components.some(({ state }) => state === 'Settling')
  return {
    'Cluster health': isSettling
      ? `${code('Settling')}${why}`
      : health && `${code(health.state)} since ${code(health.since)}${why}${scope}`,
    'Components that are not up': components
      .map(({ name, state }) => `${code(name)} (${code(state)})`)
      .join(', '),
    'Soak ends': health?.qualifiesAt && code(health.qualifiesAt),
    'Last qualified': lastQualified && at(lastQualified.version, lastQualified.qualifiedAt),
    'Withdrawn from the channel': withdrawn
      .map((release) => at(release.version, release.withdrawnAt))
      .join(', '),
    'Channel not responding since': silentSince,
  }
}

const NODE_COLUMNS = ['Node', 'Result', 'Start', 'End', 'Duration', 'Kubelet now', 'Notes']

function nodeRow(node: ReportedNode): Block {
  const notes = [
    node.wave && `wave ${code(node.wave)}`,
    node.reason && code(node.reason),
    (node.attempts ?? 0) > 1 && `attempt ${node.attempts}`,
    node.drainSkipped && 'drain skipped',
    node.snapshot && `etcd snapshot ${code(node.snapshot)}`,
    node.cordoned && 'cordoned',
    !node.ready && 'not Ready',
  ]
  return [
    code(node.name),
    word(node.result),
    node.start ?? '',
    node.end ?? '',
    node.seconds === undefined ? '' : span(node.seconds),
    code(node.version),
    notes.filter(Boolean).join(', '),
  ]
}

function nodeItem({ name, reason, message, log }: ReportedNode): Block {
  const item = `- ${code(name)}: ${code([reason, message].filter(Boolean).join(': '))}`
  if (!log) return [item]
  const lines = log.trimEnd().split('\n').map(plainLogLine)
  const fence = backticksFor(lines.join('\n'), 3)
  return [item, '', ...[`${fence}text`, ...lines, fence].map((line) => `  ${line}`)]
}

function holdItem({ kind, name, state, reason, policy }: Hold): string {
  const by = policy === undefined ? '' : ` by RolloutPolicy ${code(policy)}`
  const why = reason === undefined ? '' : `: ${code(reason)}`
  return `- ${kind} ${code(name)} is ${state === 'Held' ? 'on hold' : state.toLowerCase()}${by}${why}`
}

/** Parsers disagree about an escaped bar in a code span, so a similar character replaces it. */
const table = (columns: Block, rows: readonly Block[]): Block =>
  [columns, columns.map(() => '---'), ...rows].map(
    (cells) => `| ${cells.map((cell) => cell.replaceAll('|', '¦')).join(' | ')} |`,
  )

function code(raw: string): string {
  const text = stripControlCharacters(raw).trim()
  if (text === '') return ''
  const ticks = backticksFor(text, 1)
  return ticks.length === 1 ? `\`${text}\`` : `${ticks} ${text} ${ticks}`
}

/**
 * A code span or block ends only at a run of backticks that is as long as the one that began it.
 */
const backticksFor = (text: string, least: number): string =>
  '`'.repeat((text.match(/`+/g) ?? []).reduce((most, run) => Math.max(most, run.length + 1), least))

/** A note can quote an error, so anything but plain words becomes code. */
const sentence = (text: string): string => (/^[a-z\d ,.:'-]*$/i.test(text) ? text : code(text))
