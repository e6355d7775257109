/**
 * One of several API servers behind one address has lost its etcd. It serves watches from its cache
 * and answers no other request.
 */
import type { Request } from '../../base/process.ts'
import type { WatchHub } from './watch.ts'

export interface FrozenServer {
  /**
   * Freezes the server that has all open watches and dedicated connections of the user. `reaches`
   * decides whether a new dedicated connection reaches it too; by default none does. Returns a
   * function that restarts the server.
   */
  freeze(user: string, reaches?: () => boolean): () => void
  /** Returns true when the request arrives at the frozen server. */
  receives(user: string, request: Request): boolean
  /** Records that the client has closed the request's connection. */
  closed(request: Request): void
}

interface Freeze {
  readonly reaches: () => boolean
}

export function createFrozenServer(hub: WatchHub): FrozenServer {
  const freezes = new Map<string, Freeze>()
  /** For each open connection, the freeze that it has avoided. */
  const connections = new WeakMap<object, Freeze | undefined>()
  return {
    freeze(user, reaches = () => false) {
      freezes.set(user, { reaches })
      hub.freeze(user)
      return () => {
        freezes.delete(user)
        hub.cutFrozen(user)
      }
    },
    receives(user, { connection }) {
      if (connection === undefined) return false
      const freeze = freezes.get(user)
      if (!connections.has(connection))
        connections.set(connection, freeze?.reaches() === true ? undefined : freeze)
      return freeze !== undefined && connections.get(connection) !== freeze
    },
    closed({ connection }) {
      if (connection !== undefined) connections.delete(connection)
    },
  }
}
