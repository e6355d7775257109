/** What a Plan keeps of its nodes' probes, and the condition that names what was not checked. */
import { isDeepStrictEqual } from 'node:util'
import type { PlanCondition } from '../../api/plan/status.ts'
import { knownProbeChecks, NETWORK_CHECKED, type PlanProbe } from '../../api/pods/probe.ts'
import { asStored } from '../../api/state/plan-state.ts'
import { groupedBy } from '../../base/cached.ts'
import { ascending } from '../../base/order.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isLabeledServer, workOn } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import type { Rollout } from '../reconcile/rollout.ts'

/** Each name costs a write of the Plan. One more is kept, to show that there are more. */
const MAX_NAMES = 3

export const storedProbeOf = ({ state, hash }: Rollout): PlanProbe | undefined =>
  state.probe?.hash === hash ? state.probe : undefined

/** The new value of `probe` in the Plan's state; undefined when it does not change. */
export function probeToStore(rollout: Rollout, reconcile: Reconcile): PlanProbe | undefined {
  const { key, hash, state, rules } = rollout
  if (hash === '' || (state.probe === undefined && rules.workloads !== 'Protect')) return undefined
  const stored = storedProbeOf(rollout)
  const afterCharts = reconcile.notes(key).afterCharts ?? stored?.afterCharts
  let next: PlanProbe = { ...stored, hash, afterCharts }
  for (const node of reconcile.nodesInSlots(key)) next = withNode(next, node, rollout)
  return isDeepStrictEqual(asStored(next), asStored(state.probe ?? { hash })) ? undefined : next
}

function withNode(before: PlanProbe, node: NodeView, { key, hash }: Rollout): PlanProbe {
  const work = workOn(node, key)
  if (work?.hash !== hash || work.probe === undefined) return before
  const next = { ...before }
  const passed = knownProbeChecks(work.probe.passed)
  // The baseline can stop other nodes, so no worker provides it.
  if (isLabeledServer(node) && passed.length > 0) next.baseline ??= { node: node.name, passed }
  const { unchecked: message } = work.probe
  const others = (before.unchecked ?? []).filter((entry) => entry.node !== node.name)
  if (message !== undefined && others.length <= MAX_NAMES)
    next.unchecked = [...others, { node: node.name, message }].toSorted(
      ascending((entry) => entry.node),
    )
  return next
}

/** Undefined unless something was not checked. */
export function networkCondition(rollout: Rollout): PlanCondition | undefined {
  const { unchecked = [], afterCharts } = storedProbeOf(rollout) ?? {}
  const byMessage = groupedBy(unchecked.slice(0, MAX_NAMES), ({ message }) => message)
  const gaps = [...byMessage].map(
    ([message, entries]) => `on ${entries.map(({ node }) => node).join(', ')}, ${message}`,
  )
  if (unchecked.length > MAX_NAMES) gaps.push('more nodes are affected')
  if (afterCharts?.state === 'Done' && afterCharts.unchecked !== undefined)
    gaps.push(`after the charts, ${afterCharts.unchecked}`)
  if (gaps.length === 0) return undefined
  const message = `the pod network was not checked in full: ${gaps.join('; ')}`
  return { type: NETWORK_CHECKED, status: 'False', reason: 'NotChecked', message }
}
