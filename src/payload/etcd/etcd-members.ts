/**
 * Requests to etcd about its members. RKE2 and K3s offer only gRPC to other machines, and install
 * no etcdctl (`listenClientHTTPURLs` in K3s' pkg/etcd/etcd.go).
 */
import type { GrpcCall, Host } from '../machine/host.ts'
import { decodeProtobuf, encodeInteger, type ProtobufMessage } from './protobuf.ts'

export interface EtcdMember {
  readonly id: bigint
  readonly name: string
  /** Undefined for a member that was added but has never started. */
  readonly url: string | undefined
  readonly isLearner: boolean
}

export interface MemberList {
  /** The member that answered. */
  readonly responder: bigint
  readonly members: readonly EtcdMember[]
}

export const LOCAL_ORIGINS: readonly string[] = ['https://127.0.0.1:2379', 'https://[::1]:2379']
const RESPONSE_MS = 5000

// The messages and their field numbers are in etcd's api/etcdserverpb/rpc.proto.
const REQUESTS = { serializable: Uint8Array.of(), linearizable: Uint8Array.of(0x08, 1) }
const RESPONSE = { header: 1, members: 2 }
const HEADER = { memberId: 2 }
const MEMBER = { id: 1, name: 2, clientUrls: 4, isLearner: 5 }
const STATUS = { leader: 4 }
const MOVE_LEADER = { targetId: 1 }

/**
 * A member answers a `serializable` request from its own state. It answers a `linearizable` one
 * only after a majority has confirmed the leader, and it has caught up with that leader.
 */
export async function listEtcdMembers(
  host: Host,
  dataDir: string,
  origin: string,
  consistency: keyof typeof REQUESTS,
  timeoutMs: number = RESPONSE_MS,
): Promise<MemberList> {
  const response = decodeProtobuf(
    await host.callGrpc({
      origin,
      method: '/etcdserverpb.Cluster/MemberList',
      message: REQUESTS[consistency],
      tls: clientTls(host, dataDir),
      timeoutMs,
    }),
  )
  return {
    responder: responderOf(response),
    members: response.values(RESPONSE.members).map(decodeMember),
  }
}

/** Returns true when the member at `origin` is the leader. */
export async function leadsEtcd(
  host: Host,
  dataDir: string,
  origin: string,
  timeoutMs: number,
): Promise<boolean> {
  const response = decodeProtobuf(
    await host.callGrpc({
      origin,
      method: '/etcdserverpb.Maintenance/Status',
      message: Uint8Array.of(),
      tls: clientTls(host, dataDir),
      timeoutMs,
    }),
  )
  return response.integer(STATUS.leader) === responderOf(response)
}

/** Resolves when the member `target` leads. Only the leader accepts this request. */
export async function moveEtcdLeader(
  host: Host,
  dataDir: string,
  origin: string,
  target: bigint,
  timeoutMs: number,
): Promise<void> {
  await host.callGrpc({
    origin,
    method: '/etcdserverpb.Maintenance/MoveLeader',
    message: encodeInteger(MOVE_LEADER.targetId, target),
    tls: clientTls(host, dataDir),
    timeoutMs,
  })
}

function responderOf(response: ProtobufMessage): bigint {
  return decodeProtobuf(Buffer.concat(response.values(RESPONSE.header))).integer(HEADER.memberId)
}

function decodeMember(bytes: Uint8Array): EtcdMember {
  const member = decodeProtobuf(bytes)
  const id = member.integer(MEMBER.id)
  return {
    id,
    name: member.values(MEMBER.name)[0]?.toString() ?? id.toString(16),
    url: member.values(MEMBER.clientUrls)[0]?.toString(),
    isLearner: member.integer(MEMBER.isLearner) === 1n,
  }
}

/**
 * Every member's certificate is valid for localhost, whichever address the member advertises
 * (`genETCDCerts` in K3s' pkg/daemons/control/deps). The response tells the members apart.
 */
function clientTls({ machine }: Host, dataDir: string): GrpcCall['tls'] {
  const read = (name: string): string => {
    const path = `${dataDir}/server/tls/etcd/${name}`
    const text = machine.text(path)
    if (text === undefined) throw new Error(`${path} does not exist`)
    return text
  }
  return {
    ca: read('server-ca.crt'),
    cert: read('client.crt'),
    key: read('client.key'),
    servername: 'localhost',
  }
}
