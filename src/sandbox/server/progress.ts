/**
 * The revision that the watch cache of each resource has reached. A real cache advances with the
 * changes of its own resource, and otherwise only with etcd's progress notifications
 * (`dispatchEvents` in k8s.io/apiserver, pkg/storage/cacher/cacher.go).
 */
import type { Clock } from '../../base/clock.ts'
import type { ServerStore } from './store.ts'

/** Returns a function that gives the revision of a resource's cache. */
export function trackProgress(
  clock: Clock,
  store: ServerStore,
  progressMs: number,
): (resource: string) => number {
  const changed = new Map<string, number>()
  const intervalNow = (): number => Math.floor(clock.mono() / progressMs)
  let interval = intervalNow()
  let notified = store.revision

  /**
   * Applies the notification that was due, if any. It needs no timer, because `revision` has been
   * the latest since then.
   */
  function notify(revision: number): void {
    if (intervalNow() === interval) return
    interval = intervalNow()
    notified = revision
  }

  store.subscribe((resource, { rv }) => {
    notify(rv - 1)
    changed.set(resource, rv)
  })
  return (resource) => {
    notify(store.revision)
    return Math.max(notified, changed.get(resource) ?? 0)
  }
}
