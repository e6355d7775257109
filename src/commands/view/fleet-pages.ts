/** What `drover view` serves for many clusters: the fleet's page, and each cluster's own. */
import { linkedController } from '../../base/abort.ts'
import { type Clock, formatTime } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import { readShippedFile } from '../../base/executable.ts'
import { clusterPagePath, type FleetView } from '../../inspect/fleet/states.ts'
import type { Follower } from '../../inspect/view/follow.ts'
import { capitalize } from '../../inspect/view/notices.ts'
import type { View } from '../../inspect/view/view.ts'
import { type Site, textOnPage, viewRoute } from './page-server.ts'

/** A cluster's nodes are watched only while its page is open, and for few clusters at a time. */
const IDLE_MS = 120_000
const MAX_FOLLOWED = 20
/** How long a failure is shown before the cluster is tried again. */
const RETRY_MS = 10_000

export interface FleetPages {
  readonly clock: Clock
  readonly names: readonly string[]
  view(): FleetView
  follow(cluster: string, signal: AbortSignal): Promise<Follower>
}

interface Followed {
  readonly end: () => void
  follower: Follower
  usedAt: number
}

export function fleetSite(pages: FleetPages, signal: AbortSignal): Site {
  const { clock } = pages
  // The page makes its links from the names that it shows.
  const byPath = new Map(
    pages.names.map((name) => [decodeURIComponent(clusterPagePath(textOnPage(name))), name]),
  )
  const followed = new Map<string, Followed>()

  async function keep(name: string, entry: Followed, ended: AbortSignal): Promise<void> {
    let isFollowing = false
    while (clock.mono() - entry.usedAt < IDLE_MS) {
      if (!isFollowing) {
        const attempt = linkedController(ended)
        try {
          entry.follower = await pages.follow(name, attempt.controller.signal)
          isFollowing = true
        } catch (error) {
          attempt.controller.abort()
          attempt.unlink()
          entry.follower = standIn(name, 'Cannot read the cluster', clock, messageOf(error))
        }
      }
      await clock.sleep(RETRY_MS, ended)
    }
    entry.end()
  }

  function followerOf(name: string): Follower {
    let entry = followed.get(name)
    if (entry === undefined) {
      if (followed.size >= MAX_FOLLOWED)
        [...followed.values()].reduce((a, b) => (a.usedAt <= b.usedAt ? a : b)).end()
      const { controller, unlink } = linkedController(signal)
      const end = (): void => {
        followed.delete(name)
        unlink()
        controller.abort()
      }
      entry = { end, usedAt: clock.mono(), follower: standIn(name, 'Reading the cluster', clock) }
      followed.set(name, entry)
      keep(name, entry, controller.signal).catch(() => undefined)
    }
    entry.usedAt = clock.mono()
    return entry.follower
  }

  return (path) => {
    if (path === '/') return { script: readShippedFile('fleet.js', import.meta.url) }
    if (path === '/fleet.json') return { json: pages.view() }
    const [, folder = '', file = ''] = /^\/(clusters\/[^/]+\/)(.*)$/.exec(path) ?? []
    const name = byPath.get(decoded(folder))
    return name === undefined ? undefined : viewRoute(`/${file}`, () => followerOf(name))
  }
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return ''
  }
}

/** Shown until a cluster has been read. */
function standIn(cluster: string, text: string, clock: Clock, error?: string): Follower {
  const why = error === undefined ? { endedBy: 'cluster' as const } : failed(error)
  const nodeCounts = { selected: 0, done: 0, inFlight: 0, failed: 0, held: 0 }
  const rest = { cluster, command: 'drover', nodeCounts, plans: [], nodes: [] }
  const view = (): View => ({ ...rest, now: formatTime(clock.wall()), say: [{ text, ...why }] })
  return { view, silentMs: () => 0 }
}

const failed = (error: string) =>
  ({ situation: 'Unreachable', endedBy: 'cluster', more: capitalize(error) }) as const
