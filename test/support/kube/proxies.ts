/**
 * Proxies on loopback. They lead every request to one port on loopback, so that names need not
 * resolve.
 */
import http from 'node:http'
import https from 'node:https'
import net from 'node:net'
import { listen } from './servers.ts'

export interface TestProxy<Seen> {
  /** With the user `us` and the password `er`. */
  readonly url: string
  readonly seen: Seen[]
  readonly close: () => Promise<void>
}

export type HttpProxy = TestProxy<{
  method: string
  target: string
  authorization: string | undefined
}>

export interface HttpProxyOptions {
  readonly status?: number
  readonly tls?: { readonly cert: string; readonly key: string }
}

export async function httpProxy(
  port: number,
  { status = 200, tls }: HttpProxyOptions = {},
): Promise<HttpProxy> {
  const seen: HttpProxy['seen'] = []
  const note = (request: http.IncomingMessage): void =>
    void seen.push({
      method: request.method ?? '',
      target: request.url ?? '',
      authorization: request.headers['proxy-authorization'],
    })
  const plain: http.RequestListener = (request, response) => {
    note(request)
    const target = new URL(request.url ?? '')
    const onward = http.get(
      { port, host: '127.0.0.1', path: target.pathname, headers: request.headers },
      (answer) => {
        response.writeHead(answer.statusCode ?? 500, answer.headers)
        answer.pipe(response)
      },
    )
    onward.on('error', () => response.destroy())
  }
  const server = tls === undefined ? http.createServer(plain) : https.createServer(tls, plain)
  server.on('connect', (request: http.IncomingMessage, socket: net.Socket) => {
    note(request)
    socket.on('error', () => {})
    if (status === 200) tunnel(socket, port, 'HTTP/1.1 200 Connection established\r\n\r\n')
    else socket.end(`HTTP/1.1 ${status} Forbidden\r\n\r\n`)
  })
  const { port: own, close } = await listen(server)
  return { url: `${tls === undefined ? 'http' : 'https'}://us:er@127.0.0.1:${own}`, seen, close }
}

/** Replies of a SOCKS5 proxy, in hexadecimal. */
export const SOCKS = {
  noLogin: '0500',
  askPassword: '0502',
  loggedIn: '0100',
  connected: '050000017f0000010438',
}

/**
 * Answers each message with the next of `replies`, and then opens the tunnel. An empty reply closes
 * the connection. `seen` is hexadecimal.
 */
export async function socksProxy(
  port: number,
  replies: readonly string[] = [SOCKS.noLogin, SOCKS.connected],
): Promise<TestProxy<string>> {
  const seen: string[] = []
  const answer = (socket: net.Socket, [reply = '', ...rest]: readonly string[]): void => {
    socket.once('data', (message: Buffer) => {
      seen.push(message.toString('hex'))
      if (reply === '') socket.end()
      else if (rest.length === 0) tunnel(socket, port, Buffer.from(reply, 'hex'))
      else {
        socket.write(Buffer.from(reply, 'hex'))
        answer(socket, rest)
      }
    })
  }
  const { port: own, close } = await listen(net.createServer((socket) => answer(socket, replies)))
  return { url: `socks5://us:er@127.0.0.1:${own}`, seen, close }
}

function tunnel(socket: net.Socket, port: number, reply: string | Buffer): void {
  const onward = net.connect(port, '127.0.0.1', () => {
    socket.write(reply)
    onward.pipe(socket).pipe(onward)
  })
  onward.on('error', () => socket.destroy())
  socket.on('close', () => onward.destroy())
}
