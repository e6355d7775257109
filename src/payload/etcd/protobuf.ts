/** Reads and writes Protocol Buffers messages (protobuf.dev/programming-guides/encoding). */

const VARINT = 0
const LENGTH_DELIMITED = 2
const FIXED_BYTES: Readonly<Record<number, number>> = { 1: 8, 5: 4 }

export interface ProtobufMessage {
  /** An integer or boolean field; 0 when it is absent. */
  integer(field: number): bigint
  /** Each value of a string or message field. */
  values(field: number): readonly Buffer[]
}

/** Returns a message with one unsigned integer field. */
export function encodeInteger(field: number, value: bigint): Uint8Array {
  return Uint8Array.from([...encodeVarint(BigInt((field << 3) | VARINT)), ...encodeVarint(value)])
}

function encodeVarint(value: bigint): readonly number[] {
  const low = Number(value & 0x7fn)
  return value < 0x80n ? [low] : [low | 0x80, ...encodeVarint(value >> 7n)]
}

/** @throws Error when the message is malformed */
export function decodeProtobuf(bytes: Uint8Array): ProtobufMessage {
  let rest = Buffer.from(bytes)
  const take = (count: number | undefined): Buffer => {
    if (count === undefined || count > rest.length) throw new Error('the response is malformed')
    const taken = rest.subarray(0, count)
    rest = rest.subarray(count)
    return taken
  }
  const varint = (): bigint => {
    let value = 0n
    for (let shift = 0n; ; shift += 7n) {
      const byte = take(1).readUInt8()
      value |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return value
    }
  }
  const integers = new Map<number, bigint>()
  const values: { readonly field: number; readonly value: Buffer }[] = []
  while (rest.length > 0) {
    const tag = Number(varint())
    const field = tag >> 3
    const type = tag & 7
    if (type === VARINT) integers.set(field, varint())
    else if (type === LENGTH_DELIMITED) values.push({ field, value: take(Number(varint())) })
    else take(FIXED_BYTES[type])
  }
  return {
    integer: (field) => integers.get(field) ?? 0n,
    values: (field) => values.filter((entry) => entry.field === field).map(({ value }) => value),
  }
}
