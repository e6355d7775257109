/** `drover report --rollout ID`. */
import { formatTime } from '../../base/clock.ts'
import { CommandError } from '../../base/errors.ts'
import { listedRollout, notesOnRecords } from '../history/list.ts'
import type { HoldSources } from '../../operate/actions/holds.ts'
import { currentRolloutOf, recordedRollouts } from '../../inspect/view/current-rollout.ts'
import { periodSpanning } from './period.ts'
import { type Report, reportOf, type ReportOptions } from './report.ts'

/**
 * The Plans' status describes a rollout only until one of them takes another target. After that,
 * the report has only what the record says.
 * @throws CommandError `NotFound` when no rollout has this ID
 */
export function reportOfRollout(
  id: string,
  inventory: HoldSources,
  options: ReportOptions,
): Report {
  const { namespace, plans, nodes } = inventory
  const all = recordedRollouts(plans, nodes)
  const found = all.find((rollout) => rollout.id === id)
  if (found === undefined)
    throw new CommandError(
      'NotFound',
      `rollout ${JSON.stringify(id)} not found in namespace ${namespace}; "drover history" lists the IDs`,
    )
  const rollout = listedRollout(found)
  if (found.parts.every(({ plan }) => currentRolloutOf(plan, all) === found))
    return reportOf(inventory, { ...options, plans: rollout.plans })
  const { kind, outcome, startedAt, endedAt, reconstructed } = rollout
  return {
    now: formatTime(options.now),
    cluster: options.cluster,
    namespace,
    kind,
    outcome,
    ...periodSpanning([{ start: startedAt, end: endedAt, partial: reconstructed }], true),
    rollouts: [rollout],
    plans: [],
    holds: [],
    notes: [
      ...notesOnRecords(plans, [rollout]),
      'The Plans have changed since this rollout. Its record keeps no logs, approvals, holds or times of agents.',
    ],
  }
}
