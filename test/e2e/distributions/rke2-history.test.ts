/**
 * Cluster: three servers.
 *
 * A good patch, a bad one, a failed retry, `drover rollback`, the repaired patch and another
 * rollback. After each, the messages and `drover history` match the binaries and snapshots.
 */
import { expect, test } from '@jest/globals'
import { shortVersion } from '../../../src/api/releases/short-version.ts'
import { type Audit, audited, type ExpectedRollout } from './audit.ts'
import { type RealCluster, untilNodesRun, withCluster } from './cluster.ts'
import { expectRunning, expectUpgraded, journalOf } from './expectations.ts'
import { REJECTED_VALUE, rejectSettingIn } from './faults.ts'
import type { RealMachine } from './machine.ts'
import { upgradeTo } from './operator.ts'
import { untilNodesAre } from './plans.ts'
import { findReleases, type RealRelease } from './releases.ts'
import { until } from './until.ts'

/** There are three patches, so the newest is first the bad one, and after a repair a good one. */
const { oldestPatch: first, previousPatch: good, newest } = findReleases().rke2

/** Three whole rollouts and two failed attempts. */
const LIMIT_MS = 60 * 60_000
const ATTEMPT_SECONDS = 600
const ROLLBACK = ['rollback', '--yes']

interface Run {
  readonly cluster: RealCluster
  readonly audit: Audit
  /** What has happened so far. */
  readonly rollouts: ExpectedRollout[]
}

/** A refusal is a mismatch, but must not hide those of the later steps. */
async function rollOut({ audit }: Run, args: readonly string[], code: number, ...texts: string[]) {
  const limited = [...args, '--timeout=15m']
  const output = await audit.command(limited, code, ...texts)
  if (output.includes('add --ignore-check-errors'))
    await audit.command([...limited, '--ignore-check-errors'], code, ...texts)
}

const summaryOf = (kind: 'Upgrade' | 'Rollback', from: RealRelease, to: RealRelease) => ({
  kind,
  from: [from.version],
  target: to.version,
  requestedBy: `drover ${kind.toLowerCase()}`,
})

async function verifyComplete({ cluster, audit, rollouts }: Run, to: RealRelease): Promise<void> {
  await audit.verify(`the machines after rollout ${rollouts.length}`, () =>
    expectUpgraded(cluster, to),
  )
  await audit.history(rollouts)
  await audit.command(['status', '--exit-code'], 0)
  await untilNodesRun(cluster, to)
}

async function verifyAllChanged(
  run: Run,
  kind: 'Upgrade' | 'Rollback',
  from: RealRelease,
  to: RealRelease,
): Promise<void> {
  const done = { from: from.version, state: 'Done', runs: to.version, supervised: true } as const
  const servers = run.cluster.servers.map(({ name }) => ({ name, ...done }))
  run.rollouts.push({ ...summaryOf(kind, from, to), outcome: 'Complete', servers, failures: [] })
  await verifyComplete(run, to)
}

async function upgrade(run: Run, from: RealRelease, to: RealRelease, ...flags: string[]) {
  await rollOut(run, [...upgradeTo(to), ...flags], 0, `runs ${shortVersion(to.version)} (was `)
  await verifyAllChanged(run, 'Upgrade', from, to)
}

const rollBack = (run: Run, announcement: string): Promise<void> =>
  rollOut(run, ROLLBACK, 0, announcement, `is back on ${shortVersion(good.version)}`)

const failedRollout = (
  cluster: RealCluster,
  failed: RealMachine,
  attempts: number,
): ExpectedRollout => ({
  ...summaryOf('Upgrade', good, newest),
  outcome: 'Failed',
  servers: cluster.servers.map(({ name }) => ({
    name,
    from: good.version,
    runs: good.version,
    ...(name === failed.name ? { state: 'RolledBack', supervised: true } : { state: 'Pending' }),
  })),
  failures: [{ node: failed.name, attempts, machine: 'RolledBack' }],
})

async function verifyFailure(
  { cluster, audit, rollouts }: Run,
  attempts: number,
): Promise<ExpectedRollout> {
  const failed = await until(
    `attempt ${attempts} has ended on the machine`,
    () => cluster.servers.find((server) => journalOf(server).tried.length >= attempts) ?? false,
    ATTEMPT_SECONDS,
  )
  await untilNodesAre(cluster, 'failed', 1)
  await untilNodesRun(cluster, good)
  await audit.verify(`the machines after attempt ${attempts}`, async () => {
    const tried = cluster.servers.flatMap((server) => journalOf(server).tried)
    expect(tried.map(({ reason }) => reason)).toEqual(Array(attempts).fill('RolledBack'))
    for (const server of cluster.servers)
      await until(`${server.name} runs ${good.version}`, () => expectRunning(cluster, server, good))
  })
  const rollout = failedRollout(cluster, failed, attempts)
  await audit.history([...rollouts, rollout])
  await audit.command(['status', '--exit-code'], 3, failed.name, REJECTED_VALUE, 'drover rollback')
  return rollout
}

async function failTwice(run: Run): Promise<void> {
  await rollOut(run, upgradeTo(newest), 3, REJECTED_VALUE, 'drover rollback')
  await verifyFailure(run, 1)
  await run.audit.command(['retry', 'server-plan', '--yes'], 0, 'Retry requested')
  run.rollouts.push(await verifyFailure(run, 2))
}

/** No machine has the bad release, so none is restarted, and none goes back to the first release. */
async function rollBackThePlans(run: Run): Promise<void> {
  const { cluster, audit, rollouts } = run
  const invocations = () => Promise.all(cluster.servers.map((server) => server.invocation()))
  const before = await invocations()
  await rollBack(run, `No node runs ${shortVersion(newest.version)}.`)
  await audit.verify('restarts', async () => expect(await invocations()).toEqual(before))
  const untouched = { from: good.version, state: 'Done', runs: good.version } as const
  const servers = cluster.servers.map(({ name }) => ({ name, ...untouched }))
  rollouts.push({
    ...summaryOf('Rollback', newest, good),
    outcome: 'Complete',
    servers,
    failures: [],
  })
  await verifyComplete(run, good)
}

/** The Plans block the release, and the server that tried it refuses it until the next retry. */
async function allowAgain({ cluster, audit }: Run): Promise<void> {
  await audit.command([...upgradeTo(newest), '--dry-run'], 1, 'drover.io/rollback-')
  const plans = ['--namespace=system-upgrade', 'plans', '--all', '--overwrite']
  await until('the release is allowed again', () =>
    cluster.kubectl('annotate', ...plans, 'drover.io/rollback-', 'drover.io/retry=repaired'),
  )
}

async function play(run: Run): Promise<void> {
  const { cluster, audit } = run
  const repairs = await Promise.all(
    cluster.servers.map((server) => rejectSettingIn(server, newest)),
  )
  await audit.verify('the new cluster', () =>
    until('the cluster has settled', () => cluster.drover('check').exitsWith(0), 120),
  )

  await upgrade(run, first, good, '--no-drain')
  await failTwice(run)
  await rollBackThePlans(run)

  for (const repair of repairs) repair()
  await allowAgain(run)
  await upgrade(run, good, newest)
  await rollBack(run, `: ${shortVersion(newest.version)} `)
  await verifyAllChanged(run, 'Rollback', newest, good)
}

test(
  'messages and history are true through good patches, a bad one, a failed retry and two rollbacks',
  () =>
    withCluster(
      {
        release: first,
        parts: ['founder', 'server', 'server'],
        supervise: 'Auto',
        limitMs: LIMIT_MS,
      },
      (cluster) => audited(cluster, (audit) => play({ cluster, audit, rollouts: [] })),
    ),
  LIMIT_MS,
)
