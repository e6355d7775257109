import { describe, expect, test } from '@jest/globals'
import { createHeartbeats } from '../../../../src/controller/watch/heartbeats.ts'

describe('heartbeats', () => {
  test('a Lease that changed between two reads proves a heartbeat after the start of the first read, and of no later one', () => {
    const beats = createHeartbeats()
    const after = () => beats.all.get('a')?.after
    beats.sawLease('a', 't1', 100)
    expect(after()).toBeUndefined()
    beats.sawLease('a', 't1', 200)
    beats.sawLease('a', 't2', 300_000)
    expect(after()).toBe(200)
    beats.sawLease('a', 't2', 300_100)
    expect(after()).toBe(200)
  })

  test("a changed Lease counts even if the machine's clock was set back", () => {
    const beats = createHeartbeats()
    beats.sawLease('a', '2026-01-01T10:00:00Z', 100)
    beats.sawLease('a', '2026-01-01T09:00:05Z', 200)
    expect(beats.all.get('a')?.after).toBe(100)
    beats.sawLease('a', '2026-01-01T09:00:15Z', 300)
    expect(beats.all.get('a')?.after).toBe(200)
  })

  test('a node without a heartbeat is not recorded, and a deleted one is removed', () => {
    const beats = createHeartbeats()
    beats.sawLease('a', '', 1)
    expect(beats.all.has('a')).toBe(false)
    beats.sawLease('a', 't1', 1)
    beats.forget('a')
    expect(beats.all.has('a')).toBe(false)
  })
})
