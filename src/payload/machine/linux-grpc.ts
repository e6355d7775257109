/** One gRPC call over HTTP/2 with a client certificate (gRPC, doc/PROTOCOL-HTTP2.md). */
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2'
import { connect as connectTls } from 'node:tls'
import type { Clock } from '../../base/clock.ts'
import type { GrpcCall } from './host.ts'

/** Each message follows a compression flag and its length. */
const PREFIX_BYTES = 5
const MAX_BYTES = 64 * 1024

export async function callGrpc(clock: Clock, call: GrpcCall): Promise<Uint8Array> {
  const { hostname, port } = new URL(call.origin)
  // Closing only the session would wait for a peer that does not answer.
  const socket = connectTls({
    ...call.tls,
    host: hostname.replaceAll(/[[\]]/g, ''),
    port: Number(port),
    ALPNProtocols: ['h2'],
  })
  const session = connect(call.origin, { createConnection: () => socket })
  const finished = new AbortController()
  const timeout = async (): Promise<never> => {
    await clock.sleep(call.timeoutMs, finished.signal)
    throw new Error(`no response within ${call.timeoutMs / 1000} s`)
  }
  try {
    return await Promise.race([exchange(session, call), timeout()])
  } finally {
    finished.abort()
    session.destroy()
    socket.destroy()
  }
}

function exchange(session: ClientHttp2Session, { method, message }: GrpcCall): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    session.on('error', reject)
    const stream = session.request({
      ':method': 'POST',
      ':path': method,
      'content-type': 'application/grpc',
      te: 'trailers',
    })
    let body = Buffer.alloc(0)
    // A call that fails at once has its status in the headers, any other in the trailers.
    const fields: IncomingHttpHeaders = {}
    stream.on('response', (headers) => Object.assign(fields, headers))
    stream.on('trailers', (trailers) => Object.assign(fields, trailers))
    stream.on('data', (chunk: Buffer) => {
      body = Buffer.concat([body, chunk])
      if (body.length > MAX_BYTES) reject(new Error('the response is too large'))
    })
    stream.on('error', (error: Error) => reject(error.cause ?? error))
    stream.on('close', () => {
      if (fields['grpc-status'] === '0') resolve(body.subarray(PREFIX_BYTES))
      else reject(new Error(String(fields['grpc-message'] ?? 'the call ended without a result')))
    })
    const prefix = Buffer.alloc(PREFIX_BYTES)
    prefix.writeUInt32BE(message.length, 1)
    stream.end(Buffer.concat([prefix, message]))
  })
}
