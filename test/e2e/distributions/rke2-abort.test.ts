/**
 * Cluster: one server, one agent.
 *
 * A path that is aborted during its first step's last node takes no second step, and finishes after
 * `drover resume`. Once with listed steps, and once with a policy's.
 */
import { setTimeout } from 'node:timers/promises'
import { expect, test } from '@jest/globals'
import { minorName, parseVersion } from '../../../src/api/releases/version.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { type RealCluster, withCluster } from './cluster.ts'
import { expectUpgraded, journalOf, STEP_SECONDS, untilAllRun } from './expectations.ts'
import type { RealMachine } from './machine.ts'
import { upgradeTo } from './operator.ts'
import { writeDocumentedPlans } from './plans.ts'
import { findReleases } from './releases.ts'
import { note, until } from './until.ts'

const { oldestMinor: from, previousMinor: step, newest: target } = findReleases().rke2
const LIMIT_MS = 25 * 60_000
const PLANS = ['server-plan', 'agent-plan']
/** Longer than the end of a step and the next server's checks take together. */
const QUIET_MS = 150_000

async function beginListedSteps(cluster: RealCluster): Promise<void> {
  await cluster.drover(...upgradeTo(target), `--via=${step.version}`, '--no-wait').exitsWith(0)
}

async function beginPolicySteps(cluster: RealCluster): Promise<void> {
  await cluster.apply(rolloutPolicy({ versionPath: { stepThroughMinors: true } }))
  const channels = Object.fromEntries(
    [from, step, target].map(({ version }) => [minorName(parseVersion(version)!), version]),
  )
  await writeDocumentedPlans(cluster, target, {}, channels)
}

/** The releases of the binary on disk and of the service's process. */
async function releasesOn({ on, binary, unit }: RealMachine): Promise<readonly unknown[]> {
  const pid = await on('systemctl', 'show', '--value', '--property=MainPID', unit)
  const programs = [binary, `/proc/${pid.trim()}/exe`]
  const printed = await Promise.all(programs.map((program) => on(program, '--version')))
  return printed.map((text) => /version (v\S+)/.exec(text)?.[1])
}

async function expectBinaries({ machines }: RealCluster, version: string): Promise<void> {
  expect(await Promise.all(machines.map(releasesOn))).toEqual(
    machines.map(() => [version, version]),
  )
  expect(machines.map(journalOf)).toMatchObject(
    machines.map(() => ({ phase: 'done', to: { version } })),
  )
}

test.each([
  ['listed', beginListedSteps],
  ['policy', beginPolicySteps],
])(
  "%s steps: an abort during the first step's last node stops the path until it is resumed",
  (_, begin) =>
    withCluster(
      { release: from, parts: ['founder', 'agent'], supervise: 'Auto', limitMs: LIMIT_MS },
      async (cluster) => {
        const agent = cluster.machine('agent-2')
        await begin(cluster)
        await until(
          'the agent installs the first step',
          () => journalOf(agent).to.version === step.version,
          STEP_SECONDS,
        )

        await cluster.drover('abort', ...PLANS, '--yes').exitsWith(0)
        expect(journalOf(agent).phase).not.toBe('done')
        await untilAllRun(cluster, step.version)
        await setTimeout(QUIET_MS)

        await expectBinaries(cluster, step.version)
        await expectUpgraded(cluster, step)
        note('no machine has begun the second step')

        await cluster.drover('resume', ...PLANS, '--yes').exitsWith(0)
        await untilAllRun(cluster, target.version)

        await expectBinaries(cluster, target.version)
        await expectUpgraded(cluster, target)
        await until('both Plans are complete', () =>
          cluster.kubectl(
            'wait',
            'plan',
            ...PLANS,
            '--namespace=system-upgrade',
            '--for=condition=Complete',
            '--timeout=15s',
          ),
        )
      },
    ),
  LIMIT_MS,
)
