/** Corrects a view whose Plans and Nodes are from before the API server stopped responding. */
import { endSentence } from '../../cli/terminal/format.ts'
import { isServer, type NodeView, type PlanView, recordOf } from '../../rollout/public/state.ts'
import { machineCommands, waitAdvice } from './repair-advice.ts'
import { restartingServer } from './unreachable.ts'
import type { Notice, View } from './view.ts'

/** Twice the longest restart that was measured on real RKE2 servers. */
const SERVER_DOWN_MS = 180_000

/** Returns any other view unchanged. */
export function correctedIfStale<T extends View>(
  view: T,
  nodes: readonly NodeView[],
  plans: readonly PlanView[],
): T {
  const [first, ...others] = view.say
  if (first.situation !== 'Unreachable' || first.since === undefined) return view
  const known = others.map(withoutDeadline)
  const server = restartingServer(nodes)
  const now = Date.parse(view.now)
  if (server === undefined || now - Date.parse(first.since) < SERVER_DOWN_MS)
    return { ...view, say: [first, ...known] }
  const plan = plans.find(({ key }) => key === recordOf(server).work?.plan)?.plan
  const hasOtherServers = nodes.some((node) => node !== server && isServer(node))
  const advice = [
    waitAdvice(server, plan, now),
    hasOtherServers ? 'For the current status, point the kubeconfig to another server' : undefined,
  ].filter((text) => text !== undefined)
  const down: Notice = {
    situation: 'ServerDown',
    node: server.name,
    endedBy: 'cluster',
    since: first.since,
    text: `Server ${server.name} is probably down, because the API server has not returned after its restart`,
    ...(advice.length === 0 ? {} : { more: advice.map(endSentence).join(' ') }),
    run: machineCommands(server, plan),
  }
  return { ...view, say: [first, down, ...known.filter(({ node }) => node !== server.name)] }
}

/** The controller moves a deadline when a node goes silent. The details quote the old one. */
function withoutDeadline(notice: Notice): Notice {
  const { failsAt, more: _more, ...rest } = notice
  return failsAt === undefined ? notice : rest
}
