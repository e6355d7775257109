/** A watching command, `status`, the fleet, `history`, `report` and notifications agree. */

/** What each reader says at one moment, in its released words. */
export interface Verdicts {
  readonly statusCode: number
  /** `status` lists a skipped node that needs an operator, of a Plan that is blocked as a whole. */
  readonly hasRefusedNode: boolean
  readonly fleetCode: number
  readonly fleet: string
  readonly report: string
  /** The outcome of the last upgrade or rollback in `history`. */
  readonly history: string | undefined
  /** The events that the webhook has got about that rollout's release. */
  readonly events: readonly string[]
}

/** What is so on the machines at that moment. */
export interface Truth {
  /** The machines that do not run the release which the fleet names as its target. */
  readonly behind: readonly string[]
  /** Damage from this request that has outlasted all of Drover's deadlines. */
  readonly overdue: readonly string[]
}

const TROUBLE_CODE = 3
const TROUBLES = ['Failed', 'Stalled', 'Degraded']
/** `report` shows the last rollout, which may be a restart that was given up. */
const ENDS = ['Complete', 'Aborted']
const ALARMS = ['NodeFailed', 'RolloutStalled', 'ClusterDegraded']

export function findDisagreements(verdicts: Verdicts, truth: Truth): string[] {
  return [
    ...amongCommands(verdicts),
    ...withNotifications(verdicts),
    ...withMachines(verdicts, truth),
  ]
}

function amongCommands(verdicts: Verdicts): string[] {
  const { statusCode, hasRefusedNode, fleetCode, fleet, report, history } = verdicts
  const found: string[] = []
  // A blocked Plan reports no refusals, and the fleet reads no nodes.
  const isHiddenFromFleet = fleetCode === 0 && hasRefusedNode
  if (statusCode !== fleetCode && !isHiddenFromFleet)
    found.push(`status exits with ${statusCode}, but the fleet (${fleet}) with ${fleetCode}`)
  if (TROUBLES.includes(report) && statusCode !== TROUBLE_CODE)
    found.push(`report says ${report}, but status exits with ${statusCode}`)
  if (
    (fleet === 'Failed') !== (report === 'Failed') ||
    (fleet === 'Done' && !ENDS.includes(report))
  )
    found.push(`the fleet says ${fleet}, but report says ${report}`)
  if (fleet === 'Done' && history === 'InProgress')
    found.push(`the fleet says ${fleet}, but history says ${history}`)
  return found
}

function withNotifications({ fleet, history, events }: Verdicts): string[] {
  if (history === 'Failed' && !events.includes('NodeFailed'))
    return ['history says Failed, but no NodeFailed was sent']
  if (fleet === 'Done' && events.includes('RolloutStarted') && !events.includes('RolloutComplete'))
    return ['the fleet says Done, but no RolloutComplete was sent']
  return []
}

function withMachines({ statusCode, fleet, report, events }: Verdicts, truth: Truth): string[] {
  const found: string[] = []
  for (const machine of truth.behind) {
    if (fleet === 'Done') found.push(`the fleet says Done, but ${machine}`)
    if (report === 'Complete') found.push(`report says Complete, but ${machine}`)
  }
  for (const damage of truth.overdue) {
    if (statusCode !== TROUBLE_CODE) found.push(`status exits with ${statusCode} ${damage}`)
    if (!ALARMS.some((event) => events.includes(event))) found.push(`no alarm was sent ${damage}`)
  }
  return found
}

interface Expected {
  readonly fleet: readonly string[]
  readonly history: readonly string[]
  /** One of them was sent. */
  readonly events: readonly string[]
}

/** Under `workloads: Report`, the outcome is only about the nodes. The cluster may be unwell. */
const SUCCESS: Expected = {
  fleet: ['Done', 'Waiting', 'Paused', 'Warning', 'Degraded'],
  history: ['Complete'],
  events: ['RolloutComplete'],
}

const AFTER_OUTCOME: Readonly<Record<string, Expected>> = {
  Upgraded: SUCCESS,
  Failed: { fleet: ['Failed'], history: ['Failed'], events: ['NodeFailed'] },
  Degraded: { fleet: ['Degraded'], history: ['Complete'], events: ALARMS },
  Stalled: { fleet: TROUBLES, history: [], events: [] },
}

/** @param outcome with which the watch of `drover upgrade` has just ended */
export function findContradictions(outcome: string, verdicts: Verdicts): string[] {
  const expected = AFTER_OUTCOME[outcome]
  if (expected === undefined) return []
  const { statusCode, fleet, history = 'nothing', events } = verdicts
  const found: string[] = []
  if (TROUBLES.includes(outcome) && statusCode !== TROUBLE_CODE)
    found.push(`status exits with ${statusCode}`)
  if (!expected.fleet.includes(fleet)) found.push(`the fleet says ${fleet}`)
  if (expected.history.length > 0 && !expected.history.includes(history))
    found.push(`history says ${history}`)
  if (expected.events.length > 0 && !expected.events.some((event) => events.includes(event)))
    found.push(`no ${expected.events.join(' or ')} was sent`)
  return found.map((text) => `upgrade says ${outcome}, but ${text}`)
}
