import { type HttpServer, serveHttp, textReply } from '../base/http-server.ts'
import type { Health } from './health.ts'

export interface Exposition {
  readonly contentType: string
  metrics(): Promise<string>
}

/** Serves `/healthz`, `/readyz` and `/metrics` over plain HTTP. See `serveHttp`. */
export const serveObservability = (
  address: string,
  health: Health,
  exposition: Exposition,
): Promise<HttpServer> =>
  serveHttp(address, async ({ method, url = '/' }) => {
    if (method !== 'GET' && method !== 'HEAD')
      return textReply(405, 'method not allowed; use GET or HEAD')
    switch (url.split('?')[0]) {
      case '/healthz': {
        const error = health.livenessError()
        return textReply(error === undefined ? 200 : 503, error ?? 'ok')
      }
      case '/readyz': {
        const missing = health.missing().join(', ')
        return missing === ''
          ? textReply(200, 'ok')
          : textReply(503, `not ready: waiting for ${missing}`)
      }
      case '/metrics': {
        const headers = { 'content-type': exposition.contentType }
        return { status: 200, headers, body: await exposition.metrics() }
      }
      default:
        return textReply(404, 'not found; valid paths are /healthz, /readyz and /metrics')
    }
  })
