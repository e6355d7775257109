/** What to do about a node that is down, the gentlest step first. */
import { disabledIn } from '../../api/messages/rollback.ts'
import type { Plan } from '../../api/plan/plan.ts'
import { DEFAULT_MAX_WAIT_MS, runsOwnPayload } from '../../api/policy/supervision.ts'
import type { Prefixes } from '../../api/reasons/advice.ts'
import type { FailureRecord } from '../../api/state/record.ts'
import { formatTime } from '../../base/clock.ts'
import { shellCommand } from '../../base/shell.ts'
import { isServer, type NodeView, recordOf } from '../../rollout/public/state.ts'
import { defaultUnitOf } from './unreachable.ts'
import type { Notice } from './view.ts'

type PayloadState =
  /** It has changed nothing, or has undone its change and removed its instructions. */
  | { readonly is: 'Absent' }
  | { readonly is: 'Started'; readonly at: number }
  /** The new binary may be in place, and the old one beside it. */
  | { readonly is: 'Ended' }
  /** Nothing rolls back, and rollback.txt is about an earlier upgrade. */
  | { readonly is: 'Restarted' }

function payloadOn(node: NodeView, plan: Plan | undefined): PayloadState {
  const { work, past = {} } = recordOf(node)
  const lastFailure = Object.values(past)
    .toSorted((a, b) => a.at.localeCompare(b.at))
    .at(-1)
  if ((work ?? lastFailure)?.restart === true) return { is: 'Restarted' }
  const isOwnImage = plan !== undefined && runsOwnPayload(plan.spec.upgrade)
  if (work?.startedAt !== undefined && (work.supervision?.state === 'Supervised' || isOwnImage))
    return work.provenAt === undefined
      ? { is: 'Started', at: Date.parse(work.startedAt) }
      : { is: 'Ended' }
  const wasLeftChanged = Object.values(past).some(
    ({ supervision, machine = 'Changed' }) =>
      (supervision === 'Failed' || isOwnImage) && machine === 'Changed',
  )
  return { is: wasLeftChanged ? 'Ended' : 'Absent' }
}

/** The time is that of the payload's default limit. rollback.txt has the one in effect. */
export function waitAdvice(
  node: NodeView,
  plan: Plan | undefined,
  now: number,
): string | undefined {
  const payload = payloadOn(node, plan)
  if (payload.is !== 'Started' || (plan && disabledIn(plan.spec.upgrade))) return undefined
  const until = payload.at + DEFAULT_MAX_WAIT_MS
  return now < until
    ? `Wait first: if the release does not start, ${node.name} rolls back by itself where that is safe, by about ${formatTime(until)}`
    : undefined
}

/** The cluster cannot show the logs of a node that is down. */
export function machineCommands(node: NodeView, plan?: Plan): NonNullable<Notice['run']> {
  const { is } = payloadOn(node, plan)
  const log = [
    `On ${node.name}, read the log`,
    `journalctl -u ${defaultUnitOf(node)} -n 100`,
  ] as const
  if (is === 'Restarted')
    return [
      [`On ${node.name}, see what failed`, 'cat /var/lib/drover/restart.json'],
      log,
      [`On ${node.name}, fix the cause, then`, `systemctl restart ${defaultUnitOf(node)}`],
    ]
  if (is === 'Absent' || !isServer(node)) return [log]
  const purpose = is === 'Started' ? 'see whether to wait' : 'see how to repair it'
  return [log, [`On ${node.name}, ${purpose}`, 'cat /var/lib/drover/rollback.txt']]
}

/** Empty if no Job has run, or its log is neither recorded nor within reach. */
export function logCommands(
  node: NodeView,
  { reason, log }: FailureRecord,
  plan: string,
  { command }: Prefixes,
): NonNullable<Notice['run']> {
  if (reason === 'DrainTimeout' || (node.ready === 'Unknown' && log === undefined)) return []
  const { work, past = {} } = recordOf(node)
  const isOnlyPlan = work === undefined && Object.keys(past).length === 1
  return [
    [
      'Show the logs',
      shellCommand(command, ['logs', node.name], isOnlyPlan ? {} : { '--plan': plan }),
    ],
  ]
}
