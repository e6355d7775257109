/**
 * A silent watch may be frozen or only quiet. The controller leaves the first, and keeps deciding
 * with the second.
 */
import { expect } from '@jest/globals'
import { linkedController } from '../../../src/base/abort.ts'
import { TransportError } from '../../../src/base/errors.ts'
import type { Process, Transport } from '../../../src/base/process.ts'
import { runController } from '../../../src/controller/run.ts'
import { ApiError } from '../../../src/kube/client/api-error.ts'
import { CONTROLLER, settingsFor } from '../../support/controller/harness.ts'
import { agents, story, type Story } from '../../support/controller/story.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'

const WATCHES = 7

const claimed = (s: Story) => (): boolean => s.slots('agents').length > 0
const refusals = (s: Story): unknown[] =>
  s.writes({ resource: 'plans' }).filter((write) => JSON.stringify(write).includes('Refused'))

// A watch lasts 15 s, so these are different moments of it.
for (const afterS of [0, 4, 8, 12]) {
  story(
    `a leader whose API server loses etcd ${afterS} s later acts within 30 s, even if it reaches that server again`,
    {},
    async (s) => {
      await s.begin()
      await s.wait(MINUTE + afterS * SECOND)
      let again = 3 * WATCHES
      s.sandbox.server.freezeServerOf(CONTROLLER, () => again-- > 0)
      await s.apply(agents())
      await s.until('a node is claimed', claimed(s), 30 * SECOND)
      expect(again).toBe(-WATCHES)
      await s.until('all is done', () => s.complete('agents'))
      expect(refusals(s)).toEqual([])
    },
  )
}

story(
  'a leader that reaches only a frozen API server with its watches reports that, and continues afterwards',
  {},
  async (s) => {
    await s.begin()
    await s.apply(agents())
    await s.until('a node is claimed', claimed(s))
    const restart = s.sandbox.server.freezeServerOf(CONTROLLER, () => true)
    await s.wait(4 * MINUTE)
    expect(s.condition('agents', 'Complete')).toMatch(/^False Refused: .*has received nothing/)
    expect(refusals(s)).not.toEqual([])
    restart()
    await s.until('all is done', () => s.complete('agents'))
  },
)

for (const [interval, progressMs] of [
  ['ten minutes', 10 * MINUTE],
  ['a day', 24 * HOUR],
] as const) {
  story(
    `when etcd reports progress once in ${interval}, a quiet cluster needs no lists and starts a Plan at once`,
    { sandbox: { progressMs } },
    async (s) => {
      await s.begin()
      // After a Kubernetes upgrade, the controller would check the cluster's health for an hour.
      const patch = { version: 'v1', upgrade: { image: 'busybox' } }
      const nodeSelector = { matchLabels: { 'kubernetes.io/hostname': 'agent-1' } }
      await s.apply(agents({ ...patch, nodeSelector }, {}, 'first'))
      await s.until('the first Plan is done', () => s.complete('first'))
      const lists = (): number =>
        s.sandbox.server.requests.total({ user: CONTROLLER, verb: 'list' })
      await s.wait(MINUTE)
      const before = lists()
      await s.wait(HOUR)
      expect(lists()).toBe(before)
      await s.apply(agents())
      await s.until('a node is claimed', claimed(s), 10 * SECOND)
      expect(refusals(s)).toEqual([])
    },
  )
}

/** Runs a controller, and returns a function that disconnects its watches of these paths. */
function spawnWithWatchHook(
  s: Story,
  paths: RegExp,
  beforeWatch: (process: Process, stop: AbortSignal) => Promise<void>,
): () => void {
  const open = new Set<AbortController>()
  s.sandbox.spawn(
    (process, signal) => {
      const watch: Transport['watch'] = async (request, stop) => {
        if (!paths.test(request.path)) return process.transport.watch(request, stop)
        await beforeWatch(process, stop)
        const { controller } = linkedController(stop)
        open.add(controller)
        return process.transport.watch(request, controller.signal)
      }
      const transport = { ...process.transport, watch }
      return runController({ ...process, transport }, settingsFor(), signal)
    },
    { name: 'drover-1', user: CONTROLLER },
  )
  return () => {
    for (const controller of open) controller.abort(new TransportError('ConnectionLost', 'aborted'))
    open.clear()
  }
}

story(
  'the restart of one API server is not reported, although the next watch hangs',
  {},
  async (s) => {
    let hangs = false
    const disconnect = spawnWithWatchHook(s, /\/plans$/, async ({ clock }, stop) => {
      if (!hangs) return
      hangs = false
      await clock.sleep(24 * SECOND, stop)
    })
    await s.wait(30 * SECOND)
    await s.apply(agents())
    await s.until('a node is claimed', claimed(s))
    hangs = true
    disconnect()
    await s.until('all is done', () => s.complete('agents'))
    expect(hangs).toBe(false)
    expect(refusals(s)).toEqual([])
  },
)

/** A starting API server first lacks its RBAC roles, and then the routes of custom resources. */
const ERRORS = {
  Down: new TransportError('ConnectionFailed', 'connect ECONNREFUSED'),
  WithoutRoles: new ApiError('WATCH', { status: 403 }),
  WithoutRoutes: new ApiError('WATCH', { status: 503 }),
}
type ApiServerState = 'Up' | keyof typeof ERRORS

/** Runs a controller, and returns a function that sets what its watches meet. */
function spawnWithRestarts(s: Story): (next: ApiServerState) => void {
  let state: ApiServerState = 'Up'
  const disconnect = spawnWithWatchHook(s, /./, async () => {
    if (state !== 'Up') throw ERRORS[state]
  })
  return (next) => {
    state = next
    disconnect()
  }
}

for (const [downS, starting] of [
  [5, 'WithoutRoles'],
  [60, 'WithoutRoles'],
  [60, 'WithoutRoutes'],
] as const) {
  story(
    `an API server that starts ${starting} after ${downS} s is not reported, and delays little`,
    {},
    async (s) => {
      const become = spawnWithRestarts(s)
      await s.wait(MINUTE)
      await s.apply(agents())
      await s.until('a node is claimed', claimed(s))
      const watches = () => s.sandbox.server.requests.total({ user: CONTROLLER, verb: 'watch' })
      become('Down')
      await s.wait(downS * SECOND)
      become(starting)
      await s.wait(6 * SECOND)
      become('Up')
      const before = watches()
      await s.wait(15 * SECOND)
      expect(refusals(s)).toEqual([])
      expect(watches() - before).toBe(WATCHES)
      await s.until('all is done', () => s.complete('agents'))
    },
  )
}
