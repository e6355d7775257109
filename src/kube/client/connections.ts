/**
 * The connections to the API server: a pool that requests share, and dedicated ones for requests
 * that must reach the same server.
 */
import type http from 'node:http'
import type https from 'node:https'
import type { SecureContext } from 'node:tls'
import { secureContextOf } from './trust.ts'

/** TLS settings. Certificates and keys are in PEM. */
export interface TlsMaterial {
  /** Replaces the system's root certificates. */
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
  readonly servername?: string
  /** Default true. */
  readonly rejectUnauthorized?: boolean
}

export interface Connections {
  /** Returns the agent of a request's dedicated connection, or that of the pool. */
  agentFor(connection: object | undefined): http.Agent
  /** Number of idle connections in the pool. */
  idle(): number
  /** Closes the pool's idle connections now, and its busy ones when their request has ended. */
  dropPool(): void
}

const MAX_SOCKETS = 128
/**
 * As many as a busy rollout has requests in progress at once: opening a new TLS connection costs
 * more than keeping an idle one.
 */
const MAX_IDLE_SOCKETS = 32
const IDLE_MS = 30_000

/**
 * `tls` is called before each request. When it returns another object, new connections are opened.
 */
export function createConnections(
  createAgent: (options: https.AgentOptions) => http.Agent,
  tls: (() => TlsMaterial) | undefined,
): Connections {
  const pool = {}
  const agents = new WeakMap<
    object,
    { readonly agent: http.Agent; readonly material: TlsMaterial | undefined }
  >()

  function retire(key: object): void {
    const agent = agents.get(key)?.agent
    if (agent === undefined) return
    agents.delete(key)
    agent.maxFreeSockets = 0
    for (const socket of idleSockets(agent)) socket.destroy()
  }

  return {
    agentFor(connection) {
      const key = connection ?? pool
      const material = tls?.()
      const known = agents.get(key)
      if (known !== undefined && known.material === material) return known.agent
      retire(key)
      const maxSockets = key === pool ? MAX_SOCKETS : 1
      const agent = createAgent({
        keepAlive: true,
        keepAliveMsecs: IDLE_MS,
        maxSockets,
        maxFreeSockets: MAX_IDLE_SOCKETS,
        ...tlsOptions(material),
      })
      agents.set(key, { agent, material })
      return agent
    },
    idle: () => idleSockets(agents.get(pool)?.agent).length,
    dropPool: () => retire(pool),
  }
}

const prepared = new WeakMap<TlsMaterial, https.AgentOptions>()

/** Parses the certificates once for all connections, because there may be hundreds. */
function tlsOptions(material: TlsMaterial | undefined): https.AgentOptions {
  if (material === undefined) return {}
  const { ca, cert, key, ...verification } = material
  const options = prepared.get(material) ?? {
    ...verification,
    secureContext: cert === undefined ? contextFor(ca) : secureContextOf({ ca, cert, key }),
  }
  prepared.set(material, options)
  return options
}

let last: { readonly ca: string | undefined; readonly context: SecureContext } | undefined

/** The clusters behind one proxy, such as Rancher's, share its authorities. */
function contextFor(ca: string | undefined): SecureContext {
  if (last === undefined || last.ca !== ca) last = { ca, context: secureContextOf({ ca }) }
  return last.context
}

const idleSockets = (agent: http.Agent | undefined): { destroy(): void }[] =>
  Object.values(agent?.freeSockets ?? {}).flatMap((sockets) => sockets ?? [])
