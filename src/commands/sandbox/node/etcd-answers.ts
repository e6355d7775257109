/** Answers the payload's requests to etcd from the members of the simulated cluster. */
import { LOCAL_ORIGINS } from '../../../payload/etcd/etcd-members.ts'
import { encodeInteger } from '../../../payload/etcd/protobuf.ts'
import type { GrpcCall } from '../../../payload/machine/host.ts'
import type { Etcd } from '../../../sandbox/machines/etcd.ts'

// The field numbers are those that src/payload/etcd/etcd-members.ts reads.
const RESPONSE = { header: 1, members: 2 }
const HEADER = { memberId: 2 }
const MEMBER = { id: 1, name: 2, clientUrls: 4 }
const LENGTH_DELIMITED = 2

/** The simulated etcd has no leader, so no member has to hand its leadership over. */
export function answerAsEtcd({ members }: Etcd, local: string, call: GrpcCall): Uint8Array {
  const asked = LOCAL_ORIGINS.includes(call.origin) ? local : new URL(call.origin).hostname
  if (members.get(asked)?.up !== true) throw new Error('connect ECONNREFUSED')
  const names = [...members.keys()]
  const idOf = (name: string): bigint => BigInt(names.indexOf(name) + 1)
  const header = encodeBytes(RESPONSE.header, encodeInteger(HEADER.memberId, idOf(asked)))
  if (!call.method.endsWith('/MemberList')) return header
  const list = names.map((name) =>
    encodeBytes(
      RESPONSE.members,
      encodeInteger(MEMBER.id, idOf(name)),
      encodeBytes(MEMBER.name, Buffer.from(name)),
      encodeBytes(MEMBER.clientUrls, Buffer.from(`https://${name}:2379`)),
    ),
  )
  return Buffer.concat([header, ...list])
}

/** Such a field starts like an integer field that holds its length, but has another wire type. */
function encodeBytes(field: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const content = Buffer.concat(parts)
  const [tag = 0, ...length] = encodeInteger(field, BigInt(content.length))
  return Buffer.concat([Uint8Array.of(tag | LENGTH_DELIMITED, ...length), content])
}
