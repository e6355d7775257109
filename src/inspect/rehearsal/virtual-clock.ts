/** The clock of a rehearsal. Time passes only when `advance` is called. */
import type { Moment } from '../../rollout/public/state.ts'

export class RehearsalClock {
  now: Moment
  private readonly resolutionMs: number
  private readonly timers: { readonly dueAt: number; readonly callback: () => void }[] = []

  /** @param resolutionMs events within this time happen together, which saves decisions */
  constructor(start: Moment, resolutionMs: number) {
    this.now = start
    this.resolutionMs = resolutionMs
  }

  /** The monotonic time of the next timer. */
  get nextDueAt(): number | undefined {
    return this.timers[0]?.dueAt
  }

  after(ms: number, callback: () => void): void {
    const { now, resolutionMs, timers } = this
    const dueAt = now.mono + Math.max(1, Math.round(ms / resolutionMs)) * resolutionMs
    const index = timers.findIndex((timer) => timer.dueAt > dueAt)
    timers.splice(index === -1 ? timers.length : index, 0, { dueAt, callback })
  }

  /** Moves to a monotonic time, rounded up to the resolution, and runs the timers that are due. */
  advance(to: number): void {
    const { now, resolutionMs, timers } = this
    const mono = now.mono + Math.ceil((to - now.mono) / resolutionMs) * resolutionMs
    this.now = { ...now, wall: now.wall + mono - now.mono, mono }
    while (timers[0] !== undefined && timers[0].dueAt <= mono) timers.shift()?.callback()
  }
}
