/** Which verdict the payload reaches about a restarted service, and exactly when. */
import { describe, expect, test } from '@jest/globals'
import type { Host } from '../../../../src/payload/machine/host.ts'
import { observe } from '../../../../src/payload/verify/observe.ts'
import { type VerifyOptions, verifyService } from '../../../../src/payload/verify/verify.ts'
import { BINARY, OLD, rke2Machine } from '../../../support/payload/kit.ts'
import { program, sha256 } from '../../../support/payload/machine.ts'

/** `restarted`: a new process runs, whose kubelet is unhealthy. */
type State = 'healthy' | 'unhealthy' | 'restarted' | 'down' | 'unreadable'
/** The service's state from each time on, in milliseconds. */
type Timeline = Readonly<Record<number, State>>

const OPTIONS: VerifyOptions = {
  version: OLD,
  binary: BINARY,
  sha256: sha256(program({ version: OLD })),
  dataDir: '/var/lib/rancher/rke2',
  before: undefined,
  rollbackFrom: undefined,
  stableMs: 3000,
  timeoutMs: 6000,
  maxWaitMs: 9000,
  maxCrashes: 2,
  downMs: 2000,
}
const UNHEALTHY = 'the kubelet is not responding yet'

async function verify(timeline: Timeline, options: Partial<VerifyOptions> = {}) {
  const machine = rke2Machine()
  const startedAt = machine.host.clock.wall()
  const elapsed = () => machine.host.clock.wall() - startedAt
  const polls: number[] = []
  let service = machine.procs.get(machine.service!.pid!)!
  let state: State | undefined
  machine.state.onTime = () => {
    if (elapsed() > 20_000) throw new Error('the verification does not end')
    polls.push(elapsed())
    const change = timeline[elapsed()]
    state = change ?? state
    if (change === 'restarted') service = { ...service, startTicks: service.startTicks + 1 }
    if (state === 'down') machine.procs.delete(service.pid)
    else machine.procs.set(service.pid, service)
  }
  machine.state.onTime()
  const host: Host = {
    ...machine.host,
    async httpStatus() {
      if (state === 'unreadable') throw new Error('EMFILE')
      return state === 'healthy' ? 200 : 500
    },
  }
  const said: string[] = []
  const verdict = await verifyService(
    host,
    { ...OPTIONS, ...options },
    (text) => void said.push(text),
    new AbortController().signal,
  )
  return { ...verdict, startedAt, afterMs: elapsed(), polls, said }
}

describe('a healthy service', () => {
  test('is polled less often, and passes after stableMs', async () => {
    expect(await verify({ 0: 'unhealthy', 400: 'healthy' })).toMatchObject({
      ok: true,
      polls: [0, 200, 400, 1400, 2400, 3400],
    })
  })

  test('starts that time again after a problem', async () => {
    expect(await verify({ 0: 'healthy', 1000: 'unhealthy', 2000: 'healthy' })).toMatchObject({
      ok: true,
      afterMs: 5000,
    })
  })

  test('fails if the time runs out before it is stable', async () => {
    expect(await verify({ 0: 'healthy' }, { stableMs: 7000 })).toMatchObject({
      ok: false,
      problem: 'the service did not stay healthy for 7 s, after 6 s without progress',
    })
  })
})

describe('a service that does not become healthy', () => {
  test('fails after timeoutMs, and its problem is logged once', async () => {
    expect(await verify({ 0: 'unhealthy' })).toMatchObject({
      ok: false,
      problem: `${UNHEALTHY}, after 6 s without progress`,
      afterMs: 6000,
      said: [UNHEALTHY],
    })
  })

  test.each<[string, Timeline]>([
    ['before its last progress', { 0: 'down', 1000: 'unhealthy' }],
    ['in which it cannot be observed', { 0: 'unhealthy', 1000: 'unreadable', 2000: 'unhealthy' }],
  ])('is not charged for the time %s', async (_what, timeline) => {
    expect(await verify(timeline)).toMatchObject({ ok: false, afterMs: 7000 })
  })

  test('fails after maxWaitMs if it is never observed, and may have run from the start', async () => {
    const verdict = await verify({ 0: 'unreadable' })
    expect(verdict).toMatchObject({
      ok: false,
      problem: 'cannot inspect the machine: EMFILE, 9 s after the restart (--max-wait)',
      afterMs: 9000,
      goneAt: verdict.startedAt,
    })
  })

  test('fails when it has been down for downMs without a break', async () => {
    expect(await verify({ 0: 'down', 1000: 'unhealthy', 1400: 'down' })).toMatchObject({
      ok: false,
      problem: 'the service has been down for 2 s',
      afterMs: 3400,
    })
  })
})

describe('exits of the service', () => {
  test.each<State>(['restarted', 'down'])('fail it at maxCrashes when it is %s', async (state) => {
    expect(await verify({ 0: 'unhealthy', 1000: 'restarted', 2000: state })).toMatchObject({
      ok: false,
      problem: 'the service exited 2 times shortly after starting',
      afterMs: 2000,
    })
  })

  test.each<[string, Timeline, number]>([
    ['below maxCrashes', { 0: 'unhealthy', 2000: 'restarted' }, 2],
    ['when maxCrashes is 0', { 0: 'unhealthy', 2000: 'restarted' }, 0],
    [
      'within downMs of its first start',
      { 0: 'down', 1000: 'unhealthy', 2000: 'restarted', 2800: 'restarted' },
      2,
    ],
  ])('are tolerated %s', async (_what, timeline, maxCrashes) => {
    expect(await verify({ ...timeline, 3000: 'healthy' }, { maxCrashes })).toMatchObject({
      ok: true,
      afterMs: 6000,
    })
  })
})

test('a process is compared with the installed binary only until they match', async () => {
  const machine = rke2Machine()
  const known = new Map<string, boolean>()
  await observe(machine.host, OPTIONS, known)
  machine.file(BINARY, 'another program')
  expect((await observe(machine.host, OPTIONS, known)).problem).toBe('')
  expect((await observe(machine.host, OPTIONS, new Map())).problem).toContain(
    'is not running the binary',
  )
})

test('an observation that fails during the stable time is repeated', async () => {
  expect(await verify({ 0: 'healthy', 1000: 'unreadable', 1200: 'healthy' })).toMatchObject({
    ok: true,
    polls: [0, 1000, 1200, 2200, 3000],
  })
})
