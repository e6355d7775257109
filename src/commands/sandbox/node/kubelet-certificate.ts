/** The payload reads its node's name from this certificate. Its key and signature are all zeros. */

const TAG = {
  integer: 0x02,
  bits: 0x03,
  oid: 0x06,
  text: 0x0c,
  time: 0x18,
  sequence: 0x30,
  set: 0x31,
}
const KEY_BYTES = 32
const SIGNATURE_BYTES = 64

/** X.690, 8.1.3. */
function lengthBytes(length: number): readonly number[] {
  if (length < 0x80) return [length]
  return length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
}

function element(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts)
  return Buffer.concat([Uint8Array.of(tag, ...lengthBytes(content.length)), content])
}

const sequence = (...parts: readonly Uint8Array[]): Buffer => element(TAG.sequence, ...parts)
/** The first byte counts the unused bits. */
const zeroBits = (bytes: number): Buffer => element(TAG.bits, Buffer.alloc(1 + bytes))

/** In PEM format; RFC 5280, 4.1. */
export function kubeletCertificate(node: string): string {
  const ed25519 = sequence(element(TAG.oid, Uint8Array.of(0x2b, 0x65, 0x70)))
  const commonName = element(TAG.oid, Uint8Array.of(0x55, 0x04, 0x03))
  const user = element(TAG.text, Buffer.from(`system:node:${node}`))
  const name = sequence(element(TAG.set, sequence(commonName, user)))
  const serial = element(TAG.integer, Uint8Array.of(1))
  const time = element(TAG.time, Buffer.from('20200101000000Z'))
  const key = sequence(ed25519, zeroBits(KEY_BYTES))
  const content = sequence(serial, ed25519, name, sequence(time, time), name, key)
  const base64 = sequence(content, ed25519, zeroBits(SIGNATURE_BYTES)).toString('base64')
  const lines = base64.match(/.{1,64}/g) ?? []
  return ['-----BEGIN CERTIFICATE-----', ...lines, '-----END CERTIFICATE-----', ''].join('\n')
}
