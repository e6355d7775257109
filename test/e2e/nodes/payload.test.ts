/** Upgrades with Drover's own payload, in the image that upgrade-image/Dockerfile describes. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals'
import {
  CRASHING,
  FOREIGN,
  HANGING,
  NEW,
  OLD,
  PAYLOAD_IMAGE,
  type Release,
  TOUCHING,
  TRUNCATED,
} from './layout.ts'
import type { Machine } from './machine.ts'
import { type Scenario, sideBySide } from './side-by-side.ts'
import { sha256 } from './sum.ts'
import { isReady, startWorld, type World } from './world.ts'

const LIMIT_MS = 420_000
const LANES = 3
const AGENT = { role: 'agent', release: OLD, images: ['payload'] } as const
/** Shorter than the defaults. */
const ARGS = ['upgrade', '--stable=2s', '--down=6s']
let world: World

beforeAll(async () => {
  world = await startWorld()
}, LIMIT_MS)
afterAll(() => world?.stop(), LIMIT_MS)

const plan = (group: string, release: Release, more: object = {}): Promise<void> =>
  world.plan(group, release, { upgrade: { image: PAYLOAD_IMAGE, args: ARGS }, ...more })

/** As in docs/reference/payload.md. */
const PREPARE = {
  prepare: { image: PAYLOAD_IMAGE, args: ['prepare'], securityContext: { privileged: true } },
}
const DATASTORE = '/var/lib/rancher/rke2/server/db'
const snapshots = (machine: Machine): readonly string[] =>
  readdirSync(machine.path(`${DATASTORE}/snapshots`))

/** Process IDs of the server's static pods. Rejects when one of them does not run. */
async function podsOf(
  machine: Machine,
): Promise<{ readonly etcd: string; readonly 'kube-apiserver': string }> {
  const pidOf = async (name: string) =>
    (await machine.on('/bin/sh', '-c', `grep -lx ${name} /proc/[0-9]*/comm`)).trim()
  return { etcd: await pidOf('etcd'), 'kube-apiserver': await pidOf('kube-apiserver') }
}

/** The state of the Plan's Jobs: `Complete`, `Failed`, `Suspended` or an empty text. */
async function jobs(group: string): Promise<readonly string[]> {
  const all = (await world.cluster.jobs()).filter(
    ({ metadata }) => metadata?.labels?.['upgrade.cattle.io/plan'] === group,
  )
  return all.map(({ spec, status }) => {
    const ended = status?.conditions?.find(
      ({ type, status: is }) => is === 'True' && /^(?:Complete|Failed)$/.test(type),
    )
    return ended?.type ?? (spec?.suspend === true ? 'Suspended' : '')
  })
}

const lastPhases = (machine: Machine): readonly (string | undefined)[] =>
  world
    .upgradePods(machine.name)
    .map(({ sights }) => sights.findLast(({ deleted }) => !deleted)?.phase)

/** The node is done when its container has ended, a moment before the pod and the Job show that. */
async function expectCompleteWithOnePod(group: string, machine: Machine): Promise<void> {
  await world.cluster.until('the Job has ended', async () => !(await jobs(group)).includes(''))
  expect(await jobs(group)).toEqual(['Complete'])
  expect(lastPhases(machine)).toEqual(['Succeeded'])
}

async function upgraded(): Promise<void> {
  const group = 'upgraded'
  const [machine] = await world.machines(group, AGENT)
  const bystander = await world.bystander(machine)
  await plan(group, NEW)
  await world.done(group, machine)
  expect(world.sights(machine.name).at(-1)).toMatchObject({
    version: NEW.version,
    ready: 'True',
    unschedulable: false,
  })
  expect(machine.installed()).toBe(sha256(world.paths.release(NEW)))
  expect(sha256(machine.path('/usr/local/bin/rke2.drover-previous'))).toBe(
    sha256(world.paths.release(OLD)),
  )
  await expectCompleteWithOnePod(group, machine)
  expect(await world.bystanderNow(machine)).toEqual({ id: bystander, restarts: 0 })
}

async function rolledBack(): Promise<void> {
  const machines = await world.machines('crash', AGENT, AGENT)
  const bystanders = await Promise.all(machines.map((machine) => world.bystander(machine)))
  await plan('crash', CRASHING)
  await world.cluster.until('a node is taken', async () =>
    machines.some(({ name }) => world.upgradePods(name).length > 0),
  )
  const [broken, next] =
    world.upgradePods(machines[0].name).length > 0 ? machines : [machines[1], machines[0]]
  const failure = await world.failure('crash', broken)
  process.stdout.write(`a rolled back node says: ${failure.reason}: ${failure.message}\n`)
  expect(`${failure.reason} ${failure.message}`).toContain('RolledBack')
  expect(`${failure.message} ${failure.log ?? ''}`).toContain('this release crashes at start')
  await world.cluster.until('the node is Ready again', async () =>
    isReady(await world.cluster.node(broken.name), OLD.version),
  )
  expect(broken.installed()).toBe(sha256(world.paths.release(OLD)))
  await world.cluster.until('the Plan says why', async () =>
    (await world.cluster.condition('crash', 'Complete')).includes('RolledBack'),
  )
  expect(world.upgradePods(next.name)).toEqual([])
  expect(world.sights(next.name).some(({ unschedulable }) => unschedulable)).toBe(false)
  for (const [index, machine] of machines.entries()) {
    expect(await world.bystanderNow(machine)).toEqual({ id: bystanders[index], restarts: 0 })
  }
}

async function restarted(): Promise<void> {
  const [machine] = await world.machines('restart', AGENT)
  machine.install(NEW)
  const before = await machine.services()
  await plan('restart', NEW)
  await world.done('restart', machine)
  expect(world.sights(machine.name).at(-1)).toMatchObject({
    version: NEW.version,
    ready: 'True',
    unschedulable: false,
  })
  expect(await machine.services()).not.toEqual(before)
  await expectCompleteWithOnePod('restart', machine)
}

const BINARIES = '/usr/local/bin'
const restart =
  'kill $(cd /sys/fs/cgroup; [ -f cgroup.controllers ] || cd systemd; cat system.slice/rke2-agent.service/cgroup.procs | while read p; do [ "$(cat /proc/$p/comm)" = rke2 ] && echo $p; done)'
/** Moves the binary to a filesystem of its own, and restarts the service from there. */
const remount = (mount: string): string =>
  `set -e; cp -p ${BINARIES}/rke2 /run/rke2.kept; ${mount}; [ -e ${BINARIES}/rke2 ] || cp -p /run/rke2.kept ${BINARIES}/rke2`

interface Refused {
  readonly what: string
  readonly flags?: readonly string[]
  readonly release: Release
  readonly reason: string
  /** Shell command that prepares the machine for this case. */
  readonly before?: string
  readonly restarts?: boolean
}

const REFUSED: readonly Refused[] = [
  { what: 'another architecture', release: FOREIGN, reason: 'WrongArchitecture' },
  { what: 'a truncated file', release: TRUNCATED, reason: 'BadPayload' },
  {
    what: 'a full disk',
    release: NEW,
    reason: 'NoSpace',
    // The small disk is in memory, which is another reason to refuse.
    flags: ['--no-host-check'],
    before: remount(
      `mount -t tmpfs -o size=$(( ($(wc -c <${BINARIES}/rke2) / 1024) + 512 ))k,mode=755 small ${BINARIES}`,
    ),
    restarts: true,
  },
  {
    what: 'a read-only target',
    release: NEW,
    reason: 'ReadOnly',
    before: remount(`mount --bind ${BINARIES} ${BINARIES}; mount -o remount,bind,ro ${BINARIES}`),
  },
  {
    what: 'two matching processes',
    release: NEW,
    reason: 'Ambiguous',
    before: '/opt/rke2/bin/rke2 agent >/dev/null 2>&1 </dev/null & sleep 0.2; kill -0 $!',
  },
]

async function refused(refusal: Refused): Promise<void> {
  const { what, release, reason, before, restarts, flags = [] } = refusal
  const group = `refused-${reason.toLowerCase()}`
  const [machine] = await world.machines(group, AGENT)
  machine.put(HANGING, '/opt/rke2/bin/rke2')
  if (before !== undefined) await machine.on('/bin/sh', '-c', before)
  if (restarts === true) {
    const old = await machine.services()
    await machine.on('/bin/sh', '-c', restart)
    await world.cluster.until('rke2 runs from there', async () => {
      const now = await machine.services()
      return now.length === 1 && now[0] !== old[0]
    })
    await world.cluster.until('the node is Ready', async () =>
      isReady(await world.cluster.node(machine.name), OLD.version),
    )
  }
  const sum = async (): Promise<string> =>
    await machine.on('/bin/sh', '-c', `sha256sum ${BINARIES}/rke2; ls -a ${BINARIES}`)
  const [file, processes] = [await sum(), await machine.services()]
  await plan(group, release, { upgrade: { image: PAYLOAD_IMAGE, args: [...ARGS, ...flags] } })
  const failure = await world.failure(group, machine)
  process.stdout.write(`${what}: ${failure.reason}: ${failure.message}\n`)
  expect(`${failure.reason} ${failure.message}`).toContain(reason)
  expect(await sum()).toBe(file)
  expect(await machine.services()).toEqual(processes)
  expect(isReady(await world.cluster.node(machine.name), OLD.version)).toBe(true)
  // One pod finds out, and no other is started.
  expect(world.upgradePods(machine.name)).toHaveLength(1)
  expect(await jobs(group)).toEqual([expect.stringMatching(/^(?:Failed|Suspended)$/)])
}

describe('the payload on agents', () => {
  sideBySide(LANES, LIMIT_MS, [
    { what: 'takes a node from r1 to r2 with one pod, Complete on the first try', run: upgraded },
    {
      what: 'rolls back a release that crashes at start: Ready on the old version, the Plan says why, the next node is spared',
      run: rolledBack,
    },
    {
      what: 'restarts a service whose file is the new one already but whose process is old',
      run: restarted,
    },
    ...REFUSED.map(
      (one): Scenario => ({
        what: `refuses before anything is changed: ${one.what} (${one.reason})`,
        run: () => refused(one),
      }),
    ),
  ])
  afterAll(() => world?.clear(), LIMIT_MS)
})

describe('the payload on a server, prepared before its cordon', () => {
  const SERVER = { ...AGENT, role: 'server' } as const
  afterEach(() => world?.clear(), LIMIT_MS)

  test(
    'an etcd snapshot is taken and named, then the node goes from r1 to r2 with one pod, Complete on the first try',
    async () => {
      const [machine] = await world.machines('prepared', SERVER)
      const bystander = await world.bystander(machine)
      await world.cluster.until(
        'its static pods run',
        async () => (await podsOf(machine)) !== undefined,
      )
      const before = await podsOf(machine)
      await plan('prepared', NEW, PREPARE)
      await world.done('prepared', machine)

      const [snapshot, ...others] = snapshots(machine)
      expect(snapshot).toMatch(new RegExp(`^drover-[0-9a-f]{8}-${machine.name}-\\d+$`))
      expect(others).toEqual([])
      const [pod, ...more] = world.preparePods(machine.name)
      expect(more).toEqual([])
      const last = pod?.sights.find(({ phase }) => phase === 'Succeeded')
      const said: unknown = JSON.parse(last?.said ?? '{}')
      expect(said).toMatchObject({
        result: 'Prepared',
        from: OLD.version,
        to: NEW.version,
        snapshot,
      })
      await world.cluster.until('an event names the snapshot', async () =>
        (await world.cluster.kubectl('get', 'events', '--all-namespaces')).includes(
          `etcd snapshot ${snapshot}`,
        ),
      )

      const cordoned = world.sights(machine.name).find(({ unschedulable }) => unschedulable)?.at
      expect(last?.at).toBeLessThan(cordoned ?? 0)
      expect(world.sights(machine.name).at(-1)).toMatchObject({
        version: NEW.version,
        ready: 'True',
        unschedulable: false,
      })
      await expectCompleteWithOnePod('prepared', machine)
      expect(await world.bystanderNow(machine)).toEqual({ id: bystander, restarts: 0 })
      // A pod that never answered its probe would be left out, and the upgrade would still succeed.
      const journal: unknown = JSON.parse(await machine.on('cat', '/var/lib/drover/journal.json'))
      expect(journal).toMatchObject({ baseline: { pods: ['etcd', 'kube-apiserver'] } })
      // The release has a new API server and the same etcd.
      expect(await podsOf(machine)).toEqual({
        etcd: before.etcd,
        'kube-apiserver': expect.not.stringMatching(before['kube-apiserver']),
      })
    },
    LIMIT_MS,
  )

  test(
    'a snapshot that fails fails the preparation: the node is never cordoned, nothing is upgraded',
    async () => {
      const [machine] = await world.machines('unsaved', SERVER)
      // A file in place of the snapshot folder makes the snapshot fail.
      writeFileSync(machine.path(`${DATASTORE}/snapshots`), '')
      const before = await machine.services()
      await plan('unsaved', NEW, PREPARE)
      const { reason, message } = await world.failure('unsaved', machine)
      process.stdout.write(`a failed snapshot says: ${reason}: ${message}\n`)
      expect(reason).toBe('PrepareFailed')
      expect(message).toContain('SnapshotFailed')
      await world.cluster.until('the Plan says why', async () =>
        (await world.cluster.condition('unsaved', 'Complete')).includes('SnapshotFailed'),
      )
      expect(world.preparePods(machine.name)).toHaveLength(1)
      expect(world.upgradePods(machine.name)).toEqual([])
      expect(world.sights(machine.name).some(({ unschedulable }) => unschedulable)).toBe(false)
      expect(machine.installed()).toBe(sha256(world.paths.release(OLD)))
      expect(await machine.services()).toEqual(before)
    },
    LIMIT_MS,
  )

  test(
    'a new minor version that crashes after it took over the datastore is not taken back; the machine says how a person does it',
    async () => {
      const [machine] = await world.machines('touched', SERVER)
      await plan('touched', TOUCHING, PREPARE)
      const { reason, message } = await world.failure('touched', machine)
      process.stdout.write(`a server with a touched datastore says: ${reason}: ${message}\n`)
      // The node's kubelet is gone, so the payload's message cannot be read from the pod. The
      // journal on the machine has it.
      expect(reason).toBe('NodeLost')
      expect(machine.installed()).toBe(sha256(world.paths.release(TOUCHING)))
      const journal = JSON.parse(
        readFileSync(machine.path('/var/lib/drover/journal.json'), 'utf8'),
      ) as {
        readonly phase: string
        readonly wayBack?: string
        readonly tried: readonly { readonly reason: string }[]
      }
      expect(journal).toMatchObject({ phase: 'failed', tried: [{ reason: 'DatastoreTouched' }] })
      const restored = /restore\.sh \S+ restore (\S+)/.exec(journal.wayBack ?? '')?.[1] ?? ''
      expect(restored).toBe(`${DATASTORE}/snapshots/${snapshots(machine)[0]}`)
      expect(existsSync(machine.path(restored))).toBe(true)

      // An operator goes back to the old release, and Drover does not undo that.
      await machine.on('/bin/mv', '/usr/local/bin/rke2.drover-previous', '/usr/local/bin/rke2')
      await world.cluster.until('the node is Ready again', async () =>
        isReady(await world.cluster.node(machine.name), OLD.version),
      )
      await world.cluster.until('the Job is put away', async () =>
        /^(?:Failed|Suspended)$/.test((await jobs('touched')).join()),
      )
      expect(machine.installed()).toBe(sha256(world.paths.release(OLD)))
      expect(world.upgradePods(machine.name)).toHaveLength(1)
    },
    LIMIT_MS,
  )
})
