/** An etcd cluster for the machine in memory, whose first member runs on that machine. */
import { decodeProtobuf } from '../../../../src/payload/etcd/protobuf.ts'
import type { Machine } from '../../../support/payload/machine.ts'

/**
 * `isolated`: runs, but has no contact with a majority. `replaced`: another member has its address.
 * `slow`: votes, but answers no request in time.
 */
export type MemberState = 'up' | 'down' | 'slow' | 'isolated' | 'learner' | 'unstarted' | 'replaced'

export const ETCD_TLS = '/var/lib/rancher/rke2/server/tls/etcd'

function varint(value: bigint): number[] {
  return value < 128n ? [Number(value)] : [Number(value % 128n) + 128, ...varint(value / 128n)]
}
const integer = (field: number, value: bigint): number[] => [field * 8, ...varint(value)]
function delimited(field: number, value: string | number[]): number[] {
  return [field * 8 + 2, ...varint(BigInt(value.length)), ...Buffer.from(value)]
}

/** As numbers, these IDs would all be equal. */
const idOf = (index: number): bigint => 2n ** 63n + BigInt(index)
const urlOf = (index: number): string => `https://e${index + 1}.test:2379`

function encodeMember(state: MemberState, index: number): number[] {
  const published = [...delimited(2, `e${index + 1}`), ...delimited(4, urlOf(index))]
  return delimited(2, [
    ...integer(1, idOf(index)),
    ...(state === 'unstarted' ? [] : published),
    ...(state === 'learner' ? integer(5, 1n) : []),
  ])
}

export interface Leadership {
  /** Index of the member that leads. */
  leader: number
  /** The error with which a transfer fails. */
  failure?: string
}

export function serveEtcd(
  machine: Machine,
  statesNow: () => readonly MemberState[],
  loopback = '127.0.0.1',
): Leadership {
  const leadership: Leadership = { leader: 1 }
  for (const name of ['server-ca.crt', 'client.crt', 'client.key'])
    machine.file(`${ETCD_TLS}/${name}`, name)
  machine.state.grpc = async ({ origin, method, message, tls }) => {
    if (
      [tls.ca, tls.cert, tls.key, tls.servername].join() !==
      'server-ca.crt,client.crt,client.key,localhost'
    )
      throw new Error('bad certificate')
    const states = statesNow()
    const index =
      origin === `https://${loopback}:2379` ? 0 : states.findIndex((_, at) => urlOf(at) === origin)
    const state = states[index] ?? 'down'
    if (state === 'down') throw new Error(`connect ECONNREFUSED ${new URL(origin).host}`)
    if (state === 'slow') throw new Error('no response within 5 s')
    if (state === 'isolated' && message.join() === '8,1')
      throw new Error('no response\n within 5 s')
    const header = delimited(1, integer(2, idOf(state === 'replaced' ? 0 : index)))
    if (method === '/etcdserverpb.Cluster/MemberList')
      return Uint8Array.from([...header, ...states.flatMap(encodeMember)])
    if (method === '/etcdserverpb.Maintenance/Status')
      return Uint8Array.from([...header, ...integer(4, idOf(leadership.leader))])
    if (method !== '/etcdserverpb.Maintenance/MoveLeader') throw new Error('unknown method')
    if (index !== leadership.leader) throw new Error('etcdserver: not leader')
    if (leadership.failure !== undefined) throw new Error(leadership.failure)
    leadership.leader = Number(decodeProtobuf(message).integer(1) - idOf(0))
    return Uint8Array.from(header)
  }
  return leadership
}
