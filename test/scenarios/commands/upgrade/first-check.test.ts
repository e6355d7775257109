/** The quick start's order: check, install, upgrade. */
import { expect, test } from '@jest/globals'
import { planCRD } from '../../../../src/api/plan/crd.ts'
import { withStepsSaidOnce } from '../../../../src/commands/check/needs-steps.ts'
import { checkText } from '../../../../src/commands/check/text.ts'
import { loadProgram } from '../../../compatibility/behavior/program.ts'
import { check, found } from '../../../support/check/kit.ts'
import { lineOf } from '../../../support/cli/line.ts'
import { agentPlan, NEW, serverPlan } from '../../../support/controller/harness.ts'
import { PROTECT } from '../../../support/controller/supervision-kit.ts'
import { root } from '../../../support/root.ts'
import { type Cluster, createCluster, idle, USER } from './harness.ts'

const loaded = loadProgram(root)

async function drover({ sandbox }: Cluster, line: string, stdin = '') {
  const program = await loaded
  return sandbox.finish(program.runCommand(sandbox.process('drover-cli', USER), line, stdin))
}

test.each([
  [{ minAvailable: 1 }, 'Ready', 0],
  [{ maxUnavailable: 0 }, 'NotReady', 3],
])('one replica under %j is %s before and after the installation', async (limit, verdict, code) => {
  const workloads = [{ name: 'ledger', replicas: 1, ...limit }]
  const cluster = await createCluster({ installed: false, cluster: { workloads } })
  const before = await check(cluster, { to: NEW })
  expect((await cluster.run(`--to ${NEW} --dry-run`)).code).toBe(code)
  const plans = await cluster.run(`--to ${NEW} --dry-run -o json`)
  expect((await drover(cluster, 'rehearse -f - --exit-code', plans.out)).exitCode).toBe(code)
  cluster.controller('drover-1', PROTECT)
  await idle(cluster, 1)

  expect(before.verdict).toBe(verdict)
  expect(before.protection?.message).toContain('after "drover install"')
  expect((await check(cluster, { to: NEW })).findings).toEqual(before.findings)
  expect((await cluster.run(`--to ${NEW} --yes`)).code).toBe(code)
})

test('where SUC may run the Plans, a budget that needs the only replica fails the gates', async () => {
  const workloads = [{ name: 'ledger', replicas: 1, minAvailable: 1 }]
  const cluster = await createCluster({ installed: false, cluster: { workloads } })
  await cluster.apply(planCRD)
  for (const plan of [serverPlan, agentPlan]) await cluster.apply(plan({ drain: { force: true } }))

  const { exitCode, stdout } = await drover(cluster, `check --to ${NEW}`)

  expect(exitCode).toBe(3)
  expect(stdout).toMatch(/system-upgrade-controller does[^]*"drover install" turns on[^]*ledger/)
  expect(stdout).not.toMatch(/DROVER_|RolloutPolicy/)
  expect((await drover(cluster, 'rehearse --exit-code')).exitCode).toBe(3)
  expect((await cluster.run(`--to ${NEW} --dry-run`)).code).toBe(0)
})

test('a target that needs steps is one error in the text, with its command', async () => {
  const to = 'v1.36.1+rke2r1'
  const result = await check(await createCluster({ cluster: { servers: 3 } }), { to })
  const lines = checkText(withStepsSaidOnce(result, 'drover --context prod'))
  const [, flags = ''] = /Run: drover --context prod upgrade (.*)/.exec(lines.join('\n')) ?? []

  expect(found(result, 'version')).toHaveLength(3)
  expect(lines.filter((line) => line.startsWith('ERROR'))).toEqual(['ERROR SkippedMinor'])
  expect(lines.at(-1)).toMatch(/^Not ready .*: 1 error,/)
  expect(lineOf('upgrade', flags.split(' '))).toMatchObject({
    values: { to },
    flags: { 'step-through-minors': true },
  })
})

test("it is one error in a fleet's table too, and one for each server in JSON", async () => {
  const cluster = await createCluster({ cluster: { servers: 3 } })
  const line = 'check --to v1.36.1+rke2r1 --context *'

  expect((await drover(cluster, line)).stdout).toMatch(/ Not ready +1 .*cannot go/)
  expect((await drover(cluster, `${line} -o json`)).stdout.match(/SkippedMinor/g)).toHaveLength(3)
})
