/** What to say while the API server does not respond, from what was last known about the nodes. */
import { formatTime } from '../../base/clock.ts'
import { isServer, type NodeView, recordOf } from '../../rollout/public/state.ts'
import type { Notice } from './view.ts'

/** The default name of the node's systemd unit. */
export function defaultUnitOf(node: NodeView | undefined): string {
  const role = node !== undefined && isServer(node) ? 'server' : 'agent'
  if (node?.kubeletVersion.includes('k3s') !== true) return `rke2-${role}`
  return role === 'server' ? 'k3s' : 'k3s-agent'
}

export const restartingServer = (nodes: readonly NodeView[]): NodeView | undefined =>
  nodes.filter(isServer).find((node) => {
    const { work } = recordOf(node)
    return work?.disruptive === true && work.startedAt !== undefined && work.provenAt === undefined
  })

/** Explains an outage by the upgrade of a server. Undefined if no server is being upgraded. */
export function restartText(nodes: readonly NodeView[]): string | undefined {
  const servers = nodes.filter(isServer)
  const server = restartingServer(nodes)
  if (server === undefined) return undefined
  const cause =
    servers.length === 1
      ? `This is expected while the only server, ${server.name}, restarts.`
      : `Server ${server.name} is restarting, and the kubeconfig may point to it.`
  return (
    `${cause} If it lasts, run "journalctl -u ${defaultUnitOf(server)}" there. ` +
    'If /var/lib/drover/rollback.txt exists, it says how long to wait.'
  )
}

export const unreachableNotice = (since: number, nodes: readonly NodeView[]): Notice => ({
  situation: 'Unreachable',
  endedBy: 'cluster',
  since: formatTime(Math.round(since / 1000) * 1000),
  text: 'The API server is not responding, so this status may be out of date',
  more: restartText(nodes) ?? 'No server was being upgraded. Check the network and the servers.',
})

/** Every command that a notice suggests needs the API server. */
export const withoutCommands = ({ run: _run, ...notice }: Notice): Notice => notice
