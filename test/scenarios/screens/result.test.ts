/** The screens in result/: a rollout has ended, or continues without the command. */
import { test } from '@jest/globals'
import { expectRecorded } from '../../support/cli/screens.ts'
import { NEW } from '../../support/controller/harness.ts'
import { channels, policy } from '../commands/upgrade/harness.ts'
import { machine } from '../commands/upgrade/restart-kit.ts'
import { BOTH, cordoned, supervisedCluster } from '../commands/upgrade/rollback-kit.ts'
import { clusterAt } from '../commands/upgrade/steps-kit.ts'
import { clusterWith, expectEnding, ON_TERMINAL, UPGRADE } from './ending-kit.ts'

test('a patch, its rollback and a restart', async () => {
  const cluster = await clusterWith(3, 5)
  expectEnding('result/patch', await cluster.run(UPGRADE, ON_TERMINAL), 0)
  expectEnding('result/rollback', await cluster.run('rollback --yes', ON_TERMINAL), 0)
  expectEnding('result/restart', await cluster.run('restart --yes', ON_TERMINAL), 0)
})

test('a patch on 300 nodes', async () => {
  const cluster = await clusterWith(1, 299)
  const run = await cluster.run(`${UPGRADE} --agent-concurrency 299`, ON_TERMINAL)
  expectEnding('result/patch-300', run, 0)
}, 600_000)

test.each([
  ['minor', '--to v1.35'],
  ['path', '--to v1.36 --step-through-minors'],
])('a %s upgrade offers no undo', async (name, args) => {
  const cluster = await clusterAt('v1.34.5+rke2r1', { create: supervisedCluster })
  expectEnding(`result/${name}`, await cluster.run(`${args} --yes`, ON_TERMINAL), 0)
})

test('a degraded cluster', async () => {
  const cluster = await clusterWith(1, 0)
  cluster.sandbox.releases.set(NEW, 'chart')
  expectEnding('result/degraded', await cluster.run(UPGRADE, ON_TERMINAL), 3)
})

test('a warning from a machine, and a health check that is cut short', async () => {
  const cluster = await clusterWith(1, 0)
  machine(cluster, 'server-1').trouble.payload = {
    packageWarning: 'the RPM still has the old version',
  }
  expectEnding('result/warnings', await cluster.run(`${UPGRADE} --timeout 150s`, ON_TERMINAL), 0)
})

test('a pipe', async () => {
  const { out } = await (await clusterWith(1, 1)).run(UPGRADE)
  expectRecorded('result/pipe', out.slice(out.indexOf('Watching')).trimEnd().split('\n'))
})

test('Ctrl-C', async () => {
  const cluster = await clusterWith(1, 1)
  const run = cluster.start(UPGRADE, ON_TERMINAL)
  await cluster.wait(() => cordoned(cluster).includes('agent-1'))
  run.interrupt()
  expectEnding('result/interrupted', await run.done(), 1)
})

test('a release that must wait', async () => {
  const cluster = await supervisedCluster({ outside: channels({ stable: NEW }) })
  await cluster.apply(policy({ planNames: BOTH, release: { minAge: '72h' } }))
  expectEnding('result/scheduled', await cluster.run('--channel stable --yes', ON_TERMINAL), 1)
})
