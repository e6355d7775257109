/** The client side of SOCKS5 (RFC 1928), with user name and password (RFC 1929). `ssh -D` is such a proxy. */
import net from 'node:net'
import { bare, portOf } from './proxy.ts'

const VERSION = 5
const CONNECT = 1
const METHOD = { none: 0, password: 2 }
const PASSWORD_VERSION = 1
const ADDRESS = { ipv4: 1, name: 3, ipv6: 4 }
/** By reply code. */
const FAILURES: Readonly<Record<number, string>> = {
  1: 'general failure',
  2: 'not allowed by its rules',
  3: 'network unreachable',
  4: 'host unreachable',
  5: 'connection refused',
}

/** Asks the proxy at the other end of `socket` for a tunnel to the server of `url`. The proxy resolves names, as it does for Go. */
export async function socksConnect(socket: net.Socket, proxy: URL, url: URL): Promise<void> {
  const failure = (problem: string): Error => new Error(`The proxy ${proxy.host} ${problem}`)
  const receive = (length: number): Promise<Buffer> => read(socket, length, () => failure('closed the connection'))
  const send = (...bytes: readonly number[]): void => void socket.write(Buffer.from(bytes))

  const methods = proxy.username === '' ? [METHOD.none] : [METHOD.none, METHOD.password]
  send(VERSION, methods.length, ...methods)
  const [version, method = -1] = await receive(2)
  if (version !== VERSION) throw failure('is not a SOCKS5 proxy')
  if (!methods.includes(method)) throw failure('requires another authentication method')
  if (method === METHOD.password) {
    send(PASSWORD_VERSION, ...withLength(decodeURIComponent(proxy.username)), ...withLength(decodeURIComponent(proxy.password)))
    const [, status] = await receive(2)
    if (status !== 0) throw failure('rejected the user name or password')
  }

  const port = portOf(url)
  send(VERSION, CONNECT, 0, ...addressOf(bare(url.hostname)), port >> 8, port & 0xff)
  const [, code = -1, , type] = await receive(4)
  if (code !== 0) throw failure(`refused to connect to ${url.hostname}:${port}: ${FAILURES[code] ?? `code ${code}`}`)
  // The reply ends with an address and a port, which must not be taken for the server's data.
  const addressLength = type === ADDRESS.name ? (await receive(1)).readUInt8() : type === ADDRESS.ipv6 ? 16 : 4
  await receive(addressLength + 2)
}

/** `host` comes from a URL, so an IPv6 address has only hexadecimal groups. */
function addressOf(host: string): readonly number[] {
  if (net.isIPv4(host)) return [ADDRESS.ipv4, ...host.split('.').map(Number)]
  if (!net.isIPv6(host)) return [ADDRESS.name, ...withLength(host)]
  const [head = '', tail = ''] = host.split('::').map((half) =>
    half
      .split(':')
      .map((group) => group.padStart(4, '0'))
      .join(''),
  )
  return [ADDRESS.ipv6, ...Buffer.from(head.padEnd(32 - tail.length, '0') + tail, 'hex')]
}

function withLength(text: string): readonly number[] {
  const bytes = Buffer.from(text)
  if (bytes.length > 255) throw new Error('SOCKS5 limits host names, user names and passwords to 255 bytes')
  return [bytes.length, ...bytes]
}

/** Reads exactly `length` bytes and leaves the rest in the socket. */
function read(socket: net.Socket, length: number, closed: () => Error): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const onClose = (): void => reject(closed())
    const onReadable = (): void => {
      const bytes = socket.read(length) as Buffer | null
      if (bytes === null) return
      socket.off('readable', onReadable).off('error', reject).off('close', onClose)
      // A stream that has ended returns whatever is left.
      if (bytes.length < length) onClose()
      else resolve(bytes)
    }
    if (socket.destroyed) onClose()
    else socket.on('readable', onReadable).on('error', reject).on('close', onClose)
  })
}
