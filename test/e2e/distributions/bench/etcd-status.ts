/** Asks a member of etcd for its status, which it answers without the other members. */
import { systemClock } from '../../../../src/base/clock.ts'
import { callGrpc } from '../../../../src/payload/machine/linux-grpc.ts'
import { decodeProtobuf } from '../../../../src/payload/etcd/protobuf.ts'
import type { RealMachine } from '../machine.ts'
import { REQUEST_MS } from '../server-api.ts'

// Field numbers in etcd's api/etcdserverpb/rpc.proto.
const STATUS = { header: 1, leader: 4 }
const HEADER = { memberId: 2 }

export type EtcdState = 'Leads' | 'Follows' | 'Absent'

export async function etcdStateOf(server: RealMachine): Promise<EtcdState> {
  const read = (name: string): string => server.read(`${server.dataDir}/server/tls/etcd/${name}`)
  const bytes = await callGrpc(systemClock, {
    origin: `https://${server.address}:2379`,
    method: '/etcdserverpb.Maintenance/Status',
    message: Uint8Array.of(),
    tls: {
      ca: read('server-ca.crt'),
      cert: read('client.crt'),
      key: read('client.key'),
      servername: 'localhost',
    },
    timeoutMs: REQUEST_MS,
  }).catch(() => undefined)
  if (bytes === undefined) return 'Absent'
  const status = decodeProtobuf(bytes)
  const header = decodeProtobuf(Buffer.concat(status.values(STATUS.header)))
  return status.integer(STATUS.leader) === header.integer(HEADER.memberId) ? 'Leads' : 'Follows'
}
