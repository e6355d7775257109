/**
 * Releases whose API server crash-loops, on a single server with systemd. While that lasts, the
 * cluster has no API server: Drover can do nothing, and no Job can start another pod.
 *
 * systemd runs without D-Bus, and the kubelet uses the cgroupfs driver. Drover, the controller
 * manager and the scheduler run outside the machine.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import {
  BAD_FLAG_MINOR,
  BAD_FLAG_PATCH,
  OLD,
  PAYLOAD_IMAGE,
  type Release,
  UPSTREAM_IMAGE,
} from './layout.ts'
import type { Machine } from './machine.ts'
import { onSingleServer, PLAN, type SingleServer } from './single-server.ts'
import { sha256 } from './sum.ts'
import { isReady } from './world.ts'

const LIMIT_MS = 480_000
const BINARY = '/usr/local/bin/rke2'
const SNAPSHOTS = '/var/lib/rancher/rke2/server/db/snapshots'
const POD_LOGS = '/var/log/pods'
const REFUSED_FLAG = 'unknown flag: --no-such-flag'
/** Long enough for the kubelet to replace the API server on a busy machine. */
const QUICK = { image: PAYLOAD_IMAGE, args: ['upgrade', '--stable=2s', '--timeout=25s'] }
/** Reaches no verdict during a test. */
const PATIENT = { image: PAYLOAD_IMAGE, args: ['upgrade', '--timeout=1h'] }
const PREPARE = { image: PAYLOAD_IMAGE, args: ['prepare'], securityContext: { privileged: true } }

interface Journal {
  readonly phase: string
  readonly restartAt?: string
  readonly tried: readonly { readonly reason: string; readonly why: string }[]
}

const textOf = (machine: Machine, path: string): string => readFileSync(machine.path(path), 'utf8')
const journalOf = (machine: Machine): Journal =>
  JSON.parse(textOf(machine, '/var/lib/drover/journal.json')) as Journal
const podFolders = (machine: Machine, part: string): readonly string[] =>
  readdirSync(machine.path(POD_LOGS)).filter((name) => name.includes(part))
const isInstalled = ({ world, machine }: SingleServer, release: Release): boolean =>
  machine.installed() === sha256(world.paths.release(release))
/** Changes whenever systemd starts the service. */
const invocationOf = (machine: Machine): Promise<string> =>
  machine.on('systemctl', 'show', '--property=InvocationID', 'rke2-server')

const apiAnswers = ({ world }: SingleServer): Promise<boolean> =>
  world.cluster.kubectl('get', '--raw=/readyz', '--request-timeout=2s').then(
    () => true,
    () => false,
  )

/** Waits until the new API server has crashed. By then the cluster has none. */
async function outage(server: SingleServer): Promise<void> {
  const { world, machine } = server
  const logs = (): readonly string[] =>
    podFolders(machine, '_kube-apiserver-').flatMap((pod) => {
      const folder = `${POD_LOGS}/${pod}/kube-apiserver`
      return existsSync(machine.path(folder))
        ? readdirSync(machine.path(folder)).map((name) => textOf(machine, `${folder}/${name}`))
        : []
    })
  await world.cluster.until(
    'the API server has crashed',
    async () => logs().some((log) => log.includes(REFUSED_FLAG)) && !(await apiAnswers(server)),
  )
}

/**
 * Kills the payload as soon as systemd has started the new release. `before`: the service's
 * invocation before the upgrade.
 */
async function killPayload({ world, machine }: SingleServer, before: string): Promise<void> {
  await world.cluster.until(
    'the service is restarted',
    async () => (await invocationOf(machine)) !== before,
  )
  expect(journalOf(machine)).toMatchObject({ phase: 'restart', restartAt: expect.any(String) })
  const payloads = await machine.processes('^node .* payload upgrade ')
  expect(payloads).toHaveLength(1)
  await machine.on('kill', '-KILL', ...payloads)
}

/** Expects the old release on disk, as the service and in the Node, with a ready API server. */
async function expectOldRelease(server: SingleServer): Promise<void> {
  const { world, machine } = server
  await world.cluster.until('the old release is Ready', async () =>
    isReady(await world.cluster.node(machine.name), OLD.version),
  )
  await world.cluster.until(
    'the unit is active',
    async () => (await machine.on('systemctl', 'is-active', 'rke2-server')) === 'active\n',
  )
  expect(isInstalled(server, OLD)).toBe(true)
  const [pid] = await machine.services()
  expect(await machine.on(`/proc/${pid}/exe`, '--version')).toContain(OLD.version)
  expect(await apiAnswers(server)).toBe(true)
}

/** Waits until the Plan has failed on the server. Returns the condition that says why. */
async function planFailure({ world, machine }: SingleServer): Promise<string> {
  const { reason, message } = await world.failure(PLAN, machine)
  process.stdout.write(`the node's record says: ${reason}: ${message}\n`)
  await world.cluster.until('the Plan reports the failure', async () =>
    (await world.cluster.condition(PLAN, 'Complete')).includes(message.slice(0, 60)),
  )
  return await world.cluster.condition(PLAN, 'Complete')
}

/** The results of the payload's pods that have one. */
async function results({ world }: SingleServer): Promise<readonly string[]> {
  const messages = (await world.cluster.pods())
    .filter(({ metadata }) => metadata?.name?.startsWith('apply-'))
    .flatMap(({ status }) => status?.containerStatuses?.[0]?.state?.terminated?.message ?? [])
  return messages
    .filter((message) => message.startsWith('{'))
    .map((message) => (JSON.parse(message) as { readonly result: string }).result)
}

test(
  'a patch release whose API server crash-loops is rolled back',
  () =>
    onSingleServer(async (server) => {
      const { world, machine } = server
      expect(await machine.on('cat', '/proc/1/comm')).toBe('systemd\n')
      await world.plan(PLAN, BAD_FLAG_PATCH, { upgrade: QUICK })
      await outage(server)
      expect(await planFailure(server)).toContain('RolledBack')
      expect(journalOf(machine)).toMatchObject({
        phase: 'failed',
        tried: [{ reason: 'RolledBack', why: expect.stringContaining(REFUSED_FLAG) }],
      })
      await expectOldRelease(server)
    }),
  LIMIT_MS,
)

test(
  'it is also rolled back if the payload is killed after the swap, and is not installed again',
  () =>
    onSingleServer(async (server) => {
      const { world, machine } = server
      const before = await invocationOf(machine)
      await world.plan(PLAN, BAD_FLAG_PATCH, { upgrade: QUICK })
      await killPayload(server, before)
      await outage(server)
      await world.cluster.until('the old binary is back', async () => isInstalled(server, OLD))
      expect(podFolders(machine, '_apply-')).toHaveLength(1)
      await world.cluster.until(
        'the journal has a verdict',
        async () => journalOf(machine).phase === 'failed',
      )
      expect(journalOf(machine).tried).toMatchObject([{ reason: 'RolledBack' }])

      const rolledBack = await invocationOf(machine)
      expect(await planFailure(server)).toContain('RolledBack')
      expect(await results(server)).toEqual(['RolledBack'])
      await expectOldRelease(server)
      expect(await invocationOf(machine)).toBe(rolledBack)
    }),
  LIMIT_MS,
)

test(
  'a minor release that an operator rolled back with rollback.txt is installed again only after a retry',
  () =>
    onSingleServer(async (server) => {
      const { world, machine } = server
      const before = await invocationOf(machine)
      await world.plan(PLAN, BAD_FLAG_MINOR, { prepare: PREPARE, upgrade: PATIENT })
      await killPayload(server, before)
      await outage(server)

      const [snapshot] = readdirSync(machine.path(SNAPSHOTS))
      const commands =
        /^ +(sh \S+ \S+ restore .*)$/m.exec(textOf(machine, '/var/lib/drover/rollback.txt'))?.[1] ??
        ''
      expect(commands).toContain(` restore ${SNAPSHOTS}/${snapshot}`)
      // The stand-in for RKE2 writes no token.
      await machine.on('/bin/sh', '-c', 'echo token > /var/lib/rancher/rke2/server/token')
      await server.restore(commands)
      const restored = await invocationOf(machine)
      expect(await planFailure(server)).toContain('AlreadyTried')
      expect(journalOf(machine).tried).toMatchObject([{ reason: 'ManualIntervention' }])
      await expectOldRelease(server)
      expect(await invocationOf(machine)).toBe(restored)

      // This time the standby reaches its verdict: the new API server has never served.
      await world.plan(PLAN, BAD_FLAG_MINOR, { prepare: PREPARE, upgrade: QUICK })
      await world.annotatePlan(PLAN, 'drover.io/retry=1')
      await killPayload(server, restored)
      await world.cluster.until(
        'the journal has a verdict',
        async () => journalOf(machine).phase === 'failed',
      )
      expect(journalOf(machine).tried.at(-1)).toMatchObject({ reason: 'RolledBack' })
      await expectOldRelease(server)
    }),
  LIMIT_MS,
)

test(
  'an image like the published one cannot install a release again while the restored binary is immutable',
  () =>
    onSingleServer(async (server) => {
      const { world, machine } = server
      machine.put(OLD, `${BINARY}.old`)
      await world.plan(PLAN, BAD_FLAG_MINOR, {
        prepare: PREPARE,
        upgrade: { image: UPSTREAM_IMAGE },
      })
      await outage(server)

      const [snapshot] = readdirSync(machine.path(SNAPSHOTS))
      // As in docs/reference/manual-rollback.md.
      await server.restore(`
        systemctl stop rke2-server
        /usr/local/bin/rke2-killall.sh
        mv ${BINARY}.old ${BINARY}
        ${BINARY} server --cluster-reset --cluster-reset-restore-path=${SNAPSHOTS}/${snapshot}
        chattr +i ${BINARY}
        systemctl start rke2-server`)
      const restored = await invocationOf(machine)
      // The restored Plan does start the image again.
      await world.cluster.until('the script has failed', async () =>
        (
          await world.cluster.kubectl(
            '--namespace=system-upgrade',
            'logs',
            '--selector=upgrade.cattle.io/plan',
          )
        ).includes('Operation not permitted'),
      )
      await expectOldRelease(server)
      expect(await invocationOf(machine)).toBe(restored)
    }),
  LIMIT_MS,
)
