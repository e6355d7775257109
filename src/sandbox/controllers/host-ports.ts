/** The ports of a node that the scheduler reserves for a pod. */
import type { Pod } from '../../kube/objects/types.ts'
import { isTerminal } from '../kinds.ts'

const ANY_ADDRESS = '0.0.0.0'

interface HostPort {
  readonly address: string
  readonly protocol: string
  readonly port: number
}

/** A terminating pod keeps its ports. */
export function lacksHostPort(pod: Pod, podsOnNode: readonly Pod[]): boolean {
  return hostPortsOf(pod).some((wanted) =>
    podsOnNode
      .filter((other) => !isTerminal(other))
      .flatMap(hostPortsOf)
      .some((used) => collide(wanted, used)),
  )
}

function hostPortsOf({ spec }: Pod): HostPort[] {
  const sidecars = spec?.initContainers?.filter((each) => each.restartPolicy === 'Always') ?? []
  return [...sidecars, ...(spec?.containers ?? [])]
    .flatMap(({ ports }) => ports ?? [])
    .map(({ hostIP, protocol, hostPort, containerPort }) => ({
      address: hostIP || ANY_ADDRESS,
      protocol: protocol || 'TCP',
      // The real API server sets this default.
      port: spec?.hostNetwork === true ? containerPort : (hostPort ?? 0),
    }))
    .filter(({ port }) => port > 0)
}

const collide = (a: HostPort, b: HostPort): boolean =>
  a.port === b.port &&
  a.protocol === b.protocol &&
  (a.address === b.address || [a.address, b.address].includes(ANY_ADDRESS))
