/** Reads a Plan's withdrawn releases from its state. Shared with the view. */
import { toReleaseForm } from '../../api/releases/version.ts'
import { formatTime } from '../../base/clock.ts'
import type { PlanView } from '../../rollout/public/state.ts'

export interface WithdrawnRelease {
  readonly version: string
  readonly withdrawnAt: string
  /** It is the Plan's version. Otherwise the Plan dropped it before any node had started. */
  readonly current?: true
}

/** Those that still matter: the Plan's version, and releases that no newer one has replaced. */
export function withdrawnReleases(view: PlanView): readonly WithdrawnRelease[] {
  if (view.plan === undefined || view.state.is === 'Failed') return []
  const { spec, status } = view.plan
  const channel = view.state.value?.channel
  if (channel === undefined || channel.url !== spec.channel || spec.version) return []
  const { seen = [], minors = {} } = channel
  const newest = seen.slice(
    seen.findLastIndex((sighting) => sighting.withdrawnAt === undefined) + 1,
  )
  const steps = Object.values(minors).flatMap((track) => track.seen ?? [])
  return [...steps, ...seen].flatMap((sighting) => {
    const current = sighting.version === status.latestVersion
    if (sighting.withdrawnAt === undefined || !(current || newest.includes(sighting))) return []
    const withdrawnAt = formatTime(sighting.withdrawnAt)
    return {
      version: toReleaseForm(sighting.version),
      withdrawnAt,
      ...(current ? { current } : {}),
    }
  })
}
