/** One HTTPS request with a client certificate. */
import { once } from 'node:events'
import type { ClientRequest, IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { createSecureContext, type SecureContext } from 'node:tls'
import { getOrSet } from '../../base/cached.ts'
import type { Clock } from '../../base/clock.ts'
import type { HttpsRequest, HttpsResponse } from './host.ts'

/** More than etcd stores for one object. */
const MAX_BYTES = 4 * 1024 * 1024

/** Parsing the certificates costs more than the request. They change only when the service starts. */
const contexts = new Map<string, SecureContext>()

function contextFor(tls: HttpsRequest['tls']): SecureContext {
  // Like Go, trust each certificate of `ca`. By default, OpenSSL requires a self-signed root.
  const options = { ...tls, allowPartialTrustChain: true }
  return getOrSet(contexts, JSON.stringify(tls), () => createSecureContext(options))
}

export async function getHttps(
  clock: Clock,
  { url, tls, timeoutMs }: HttpsRequest,
): Promise<HttpsResponse> {
  const options = { secureContext: contextFor(tls), servername: tls.servername, agent: false }
  const request = get(url, options)
  const finished = new AbortController()
  const timeout = async (): Promise<never> => {
    await clock.sleep(timeoutMs, finished.signal)
    throw new Error(`no response within ${timeoutMs / 1000} s`)
  }
  try {
    return await Promise.race([responseTo(request), timeout()])
  } finally {
    finished.abort()
    request.destroy()
  }
}

async function responseTo(request: ClientRequest): Promise<HttpsResponse> {
  // An error after the headers also ends the response, which reports it.
  request.on('error', () => {})
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes > MAX_BYTES) throw new Error('the response is too large')
    chunks.push(chunk)
  }
  return { status: response.statusCode ?? 0, body: Buffer.concat(chunks).toString('utf8') }
}
