/** A model of the network probe's program. */
import type { ImageProgram, Machine, MachineFleet } from '../machines/model.ts'
import { hasNetworkFault } from '../machines/pod-network.ts'
import { pause } from '../timers.ts'

interface Asked {
  readonly checks: readonly string[]
  readonly peers: readonly string[]
  readonly tryMs: number
}

const ATTEMPT_MS = 1000

export const probeProgram =
  (fleet: MachineFleet): ImageProgram =>
  async (_pod, machine, io) => {
    const { checks, peers, tryMs } = JSON.parse(io.container.args?.[0] ?? '') as Asked
    const deadline = io.clock.mono() + tryMs
    let failed = checks
    while (failed.length > 0 && io.clock.mono() < deadline) {
      if (!(await pause(io.clock, ATTEMPT_MS, io.killed))) return 143
      failed = failed.filter((check) => !passes(check, peers, machine, fleet))
    }
    const passed = checks.filter((check) => !failed.includes(check))
    io.leaveMessage(JSON.stringify({ passed, failed }))
    return 0
  }

function passes(
  check: string,
  peers: readonly string[],
  machine: Machine,
  fleet: MachineFleet,
): boolean {
  const forwards = (host: Machine | undefined): boolean =>
    host?.power === 'on' && !hasNetworkFault(fleet, host, 'podTraffic')
  if (check === 'Start') return true
  if (!forwards(machine)) return false
  if (check !== 'Peer' && hasNetworkFault(fleet, machine, 'services')) return false
  if (check === 'Service') return true
  function reaches(host: Machine | undefined): boolean {
    if (host === undefined || !forwards(host)) return false
    return (
      host === machine || ![host, machine].some((end) => hasNetworkFault(fleet, end, 'overlay'))
    )
  }
  return [...fleet.pods.all()].some(
    ({ metadata, spec, status }) =>
      metadata.labels?.['k8s-app'] === 'kube-dns' &&
      status?.phase === 'Running' &&
      (check === 'DNS' || peers.includes(status.podIP ?? '')) &&
      reaches(fleet.kubelets.get(spec?.nodeName ?? '')?.machine),
  )
}
