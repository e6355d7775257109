/**
 * Cluster: three servers.
 *
 * `drover restart` refuses an unknown flag of the API server, and rolls out a good one with one
 * restart each. A value that only the start rejects stops it at the first server.
 */
import { expect, test } from '@jest/globals'
import { rolloutPolicy } from '../../support/policy.ts'
import { type RealCluster, untilNodesRun, withCluster } from './cluster.ts'
import { expectRunning, expectUpgraded } from './expectations.ts'
import type { RealMachine } from './machine.ts'
import { startObserver } from './observer.ts'
import { findReleases } from './releases.ts'
import { note, until } from './until.ts'

const { newest } = findReleases().rke2

/** One whole restart, two that fail, and a repair. */
const LIMIT_MS = 40 * 60_000
const DROP_IN = '/etc/rancher/rke2/config.yaml.d/restart.yaml'
const GOOD_FLAG = 'event-ttl=2h'
const SCHEDULER_FLAG = 'kube-api-burst=123'
const UNKNOWN_FLAG = 'event-tll=2h'
/** It parses as a number. The API server checks its range only when it starts. */
const BAD_VALUE = 'max-requests-inflight=-1'

/** A server without its API server cannot report its failure, so the timeout is shortened. */
const TOLERANT_POLICY = rolloutPolicy({
  verify: { timeout: '90s' },
  failure: { maxFailures: 3, retries: 3 },
})

function configure({ servers }: RealCluster, flag: string): void {
  for (const server of servers)
    server.write(
      DROP_IN,
      `kube-apiserver-arg: [${flag}]\nkube-scheduler-arg: [${SCHEDULER_FLAG}]\n`,
    )
}

/** The ID and the arguments of the program's process. Empty if there is none. */
function processOf(server: RealMachine, program: string): Promise<string> {
  const script = `for file in $(grep -lsx ${program} /proc/[0-9]*/comm); do
    echo "$file"; tr '\\0' ' ' <"$(dirname "$file")/cmdline"
  done; true`
  return server.on('sh', '-c', script)
}

async function stateOf(server: RealMachine) {
  return {
    invocation: await server.invocation(),
    apiServer: await processOf(server, 'kube-apiserver'),
    scheduler: await processOf(server, 'kube-scheduler'),
  }
}

const statesOf = ({ servers }: RealCluster) => Promise.all(servers.map(stateOf))

async function startsOf(server: RealMachine): Promise<number> {
  const script = `journalctl -u ${server.unit} -o cat | grep -c 'Starting rke2 v'`
  return Number(await server.on('sh', '-c', script))
}

async function refuseUnknownFlag(cluster: RealCluster): Promise<void> {
  const before = await statesOf(cluster)
  configure(cluster, UNKNOWN_FLAG)
  const output = await cluster.drover('restart', '--yes', '--timeout=5m').exitsWith(3)
  expect(output).toContain('event-tll')
  expect(await statesOf(cluster)).toEqual(before)
  note('the unknown flag has restarted nothing')
}

async function rollOutGoodFlag(cluster: RealCluster): Promise<void> {
  const starts = await Promise.all(cluster.servers.map(startsOf))
  configure(cluster, GOOD_FLAG)
  await cluster.drover('restart', '--yes', '--timeout=15m').exitsWith(0)
  for (const { apiServer, scheduler } of await statesOf(cluster)) {
    expect(apiServer).toContain(`--${GOOD_FLAG}`)
    expect(scheduler).toContain(`--${SCHEDULER_FLAG}`)
  }
  expect(await Promise.all(cluster.servers.map(startsOf))).toEqual(starts.map((count) => count + 1))
  await expectUpgraded(cluster, newest)
  note('every server has restarted once, and has the new flags')
}

async function recordedRollouts(cluster: RealCluster): Promise<unknown> {
  return JSON.parse(await cluster.drover('history', '-o', 'json').exitsWith(0)).rollouts
}

async function stopAtBadValue(cluster: RealCluster): Promise<void> {
  const { servers } = cluster
  const before = await statesOf(cluster)
  await cluster.apply(TOLERANT_POLICY)
  configure(cluster, BAD_VALUE)
  await cluster.drover('restart', '--yes', '--no-wait').exitsWith(0)
  const broken = await until('a server restarts', async () => {
    const now = await Promise.all(servers.map((server) => server.invocation()))
    return servers.find((_, index) => now[index] !== before[index]?.invocation) ?? false
  })
  const position = servers.indexOf(broken)
  cluster.useServer(servers.find((server) => server !== broken)!)
  const hasFailed = async () =>
    (await cluster.kubectl(
      'get',
      'plan/drover-restart',
      '--namespace=system-upgrade',
      '--output=jsonpath={.status.nodeCounts.failed}',
    )) === '1'
  await until('the restart has failed', hasFailed, 600)
  expect(await cluster.drover('status').finalOutput()).toContain(`systemctl restart rke2-server`)
  await until('the machine has the cause', () =>
    broken.read('/var/lib/drover/restart.json').includes('max-requests-inflight'),
  )

  configure(cluster, GOOD_FLAG)
  await broken.on('systemctl', 'restart', '--no-block', broken.unit)
  await until('the server is repaired', () => expectRunning(cluster, broken, newest))
  await untilNodesRun(cluster, newest)
  expect(await recordedRollouts(cluster)).toMatchObject(
    ['Failed', 'Complete', 'Failed'].map((outcome) => ({ kind: 'Restart', outcome })),
  )
  await cluster.drover('abort', 'drover-restart', '--yes').exitsWith(0)
  await until('the server is uncordoned', () => expectUpgraded(cluster, newest))
  const untouched = ({ invocation, apiServer }: (typeof before)[number]) => [invocation, apiServer]
  expect((await statesOf(cluster)).toSpliced(position, 1).map(untouched)).toEqual(
    before.toSpliced(position, 1).map(untouched),
  )
}

test(
  'a restart of three servers rolls out a flag, and stops at a bad one',
  () =>
    withCluster(
      { release: newest, parts: ['founder', 'server', 'server'], limitMs: LIMIT_MS },
      async (cluster) => {
        const observer = startObserver(cluster)
        await refuseUnknownFlag(cluster)
        await rollOutGoodFlag(cluster)
        await stopAtBadValue(cluster)
        await observer.expectNoHarm()
      },
    ),
  LIMIT_MS,
)
