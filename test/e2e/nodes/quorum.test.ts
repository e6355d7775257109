/**
 * Servers that run etcd and the API server themselves are upgraded one after the other, while the
 * registry is slow. A kubelet reports the new version before it stops the old etcd, and pulls the
 * new image only then. Drover has to wait for the member, not for the node.
 */
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { systemClock } from '../../../src/base/clock.ts'
import { ADMIN } from '../kubernetes/control-plane.ts'
import { CHANGED_ETCD_IMAGE, FOLDER_VARIABLE, layout, NEW } from './layout.ts'
import { addressOf } from './network.ts'
import { watchMembers } from './members.ts'
import { HEALTH_PORT, realServers } from './real-servers.ts'
import { startWorld, type World } from './world.ts'

const START_MS = 240_000
const LIMIT_MS = 480_000
const PULL_MS = 35_000
const MIN_READY_MS = 10_000
const WRITE_EVERY_MS = 250

const servers = realServers(layout(process.env[FOLDER_VARIABLE] ?? ''), {
  count: 3,
  images: ['upstream'],
  etcdImage: CHANGED_ETCD_IMAGE,
})
let world: World

beforeAll(async () => {
  world = await startWorld(
    { DROVER_VERIFY_MIN_READY: `${MIN_READY_MS / 1000}s`, DROVER_VERIFY_TIMEOUT: '180s' },
    // As in a cluster of RKE2: a server stays Ready for this long after its last heartbeat.
    {
      audit: 'None',
      nodeGraceSeconds: 50,
      elsewhere: (plane, flags) => servers.start(plane, flags),
    },
  )
  await world.join('servers', servers.machines)
}, START_MS)
afterAll(async () => {
  await world?.stop()
  await servers.stop()
}, START_MS)

/** Writes through the balancer until it is stopped, and counts the writes that failed. */
function keepWriting() {
  const count = { all: 0, failed: 0 }
  const transport = world.cluster.plane.as(ADMIN)
  const path = '/api/v1/namespaces/default'
  const write = async (): Promise<void> => {
    const body = { metadata: { annotations: { 'drover.test/write': String((count.all += 1)) } } }
    const request = {
      method: 'PATCH',
      path,
      body,
      contentType: 'application/merge-patch+json',
      timeoutMs: 5000,
    } as const
    const status = await transport.send(request, new AbortController().signal).then(
      (answer) => answer.status,
      () => 0,
    )
    if (status !== 200) count.failed += 1
  }
  const timer = setInterval(() => void write(), WRITE_EVERY_MS)
  return { count, stop: () => clearInterval(timer) }
}

/** When a node had reported the new version and been Ready for 10 seconds. */
function seemedDone(node: string): number {
  let since: number | undefined
  for (const { at, version, ready } of [
    ...world.sights(node),
    { at: systemClock.mono(), version: '', ready: '' },
  ]) {
    if (since !== undefined && at - since >= MIN_READY_MS) return since + MIN_READY_MS
    since = version === NEW.version && ready === 'True' ? (since ?? at) : undefined
  }
  throw new Error(`${node} was never Ready at ${NEW.version} for long enough`)
}

const seconds = (ms: number): string => (ms / 1000).toFixed(1)

test(
  'etcd keeps its quorum while each server pulls its images slowly',
  async () => {
    servers.slowDown(PULL_MS)
    const members = watchMembers(
      [1, 2, 3].map(
        (number) => `http://${addressOf(number)}:${HEALTH_PORT}/health?serializable=true`,
      ),
    )
    const writes = keepWriting()
    const begin = systemClock.mono()
    try {
      await world.plan('servers', NEW)
      const done = async (): Promise<boolean> =>
        (await world.cluster.condition('servers', 'Complete')).startsWith('True')
      await world.cluster.until(
        'all servers are done',
        async () => members.fewest() < 2 || (await done()),
        400,
      )
    } finally {
      members.stop()
      writes.stop()
      for (const [i, { name }] of servers.machines.entries()) {
        const absences = members
          .absences(i)
          .map(({ from, to }) => `${seconds(to - from)} s from ${seconds(from - begin)} s on`)
        process.stdout.write(`etcd on ${name} was away for ${absences.join(', ') || '0 s'}\n`)
      }
      process.stdout.write(`${writes.count.failed} of ${writes.count.all} writes failed\n`)
    }
    expect(members.fewest()).toBe(2)
    for (const { name } of servers.machines) {
      expect(world.sights(name).at(-1)).toMatchObject({
        version: NEW.version,
        ready: 'True',
        unschedulable: false,
      })
    }
    const early = servers.machines.filter(({ name }, i) => {
      const at = seemedDone(name)
      return members.absences(i).some(({ from, to }) => from <= at && at <= to)
    })
    process.stdout.write(
      `etcd was away when the node had been Ready for 10 s: ${early.map(({ name }) => name).join(', ')}\n`,
    )
    expect(early).not.toEqual([])
  },
  LIMIT_MS,
)
