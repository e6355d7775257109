import { expect, test } from '@jest/globals'
import { check } from '../../../src/commands/check/run.ts'
import { parseWanted } from '../../../src/operate/planning/wanted.ts'
import { answering, found, list, check as resultOf } from '../../support/check/kit.ts'
import { lineOf } from '../../support/cli/line.ts'
import { expectRecorded, expectScreen, rowsAfter } from '../../support/cli/screens.ts'
import { settingsFor } from '../../support/controller/harness.ts'
import {
  channels,
  type Cluster,
  createCluster,
  flat,
  idle,
  USER,
} from '../commands/upgrade/harness.ts'
import {
  patchPlans,
  requesting,
  supervisedCluster,
  upgraded,
} from '../commands/upgrade/rollback-kit.ts'

const [PATCH, MINOR, TWO_MINORS] = ['v1.34.4+rke2r1', 'v1.35.9+rke2r1', 'v1.36.5+rke2r1']
const OLD = 'v1.34.3+rke2r1'
const STRICT = { name: 'shop', replicas: 2, maxUnavailable: 0 }

/** The sandbox serves neither. */
const asOnRealClusters = answering({
  '/helmcharts': list({ metadata: { name: 'rke2-snapshot-controller-crd' } }),
  '/metrics': { status: 200, body: 'apiserver_request_total 1\n' },
})

type Options = NonNullable<Parameters<typeof createCluster>[0]>

const optionsWith = (cluster: Options['cluster'] = {}): Options => ({
  outside: channels({ 'v1.34': PATCH, 'v1.35': MINOR }),
  cluster: { servers: 3, agents: 5, machine: (spec) => ({ ...spec, version: OLD }), ...cluster },
})

async function runCheck({ sandbox }: Cluster, args: string[], isTTY = true, env = {}) {
  let out = ''
  const stdout = { write: (text: string) => (out += text), isTTY, columns: 80 }
  const line = lineOf('check', args)
  const cli = sandbox.process('drover-cli', USER)
  const transport: typeof cli.transport = {
    send: async (request, signal) =>
      asOnRealClusters(request) ?? cli.transport.send(request, signal),
    watch: (request, signal) => cli.transport.watch(request, signal),
  }
  const session = {
    ...line,
    process: { ...cli, transport },
    settings: settingsFor(),
    output: 'text' as const,
    cluster: 'prod',
    command: 'drover',
    kubectl: 'kubectl',
    close: () => undefined,
  }
  const terminal = { stdout, stderr: stdout, env, isInteractive: isTTY, confirm: async () => false }
  const { to } = line.values
  const wanted = to === undefined ? undefined : parseWanted(to)
  const code = await sandbox.finish(check(session, wanted, terminal, new AbortController().signal))
  return { code, out }
}

async function expectCheck(name: string, cluster: Cluster, to: string | undefined, code: number) {
  const run = await runCheck(cluster, to === undefined ? [] : ['--to', to])
  expectScreen(`check/${name}`, rowsAfter(run.out))
  expect(run.code).toBe(code)
}

const cordon = (cluster: Cluster, name: string) =>
  cluster.patch(`/api/v1/nodes/${name}`, { spec: { unschedulable: true } })

test.each([
  ['healthy', PATCH, 0],
  ['up-to-date', OLD, 0],
  ['one-way', MINOR, 0],
  ['needs-steps', TWO_MINORS, 3],
  ['without-target', undefined, 0],
])('%s', async (name, to, code) => {
  await expectCheck(name, await supervisedCluster(optionsWith()), to, code)
})

test('before an installation', async () => {
  const cluster = await createCluster({ ...optionsWith(), installed: false })
  await idle(cluster, 1)
  await expectCheck('before-install', cluster, PATCH, 0)
})

test('warnings', async () => {
  const cluster = await createCluster(optionsWith({ servers: 1, agents: 7 }))
  await cordon(cluster, 'agent-2')
  await expectCheck('warnings', cluster, PATCH, 0)
})

test('errors, also in a pipe without Unicode, and with --verbose', async () => {
  const cluster = await supervisedCluster(optionsWith({ workloads: [STRICT] }))
  await cordon(cluster, 'agent-2')
  await expectCheck('errors', cluster, PATCH, 3)

  const piped = await runCheck(cluster, ['--to', PATCH], false, { LANG: 'C' })
  expectRecorded('check/pipe', piped.out.trimEnd().split('\n'))
  const verbose = await runCheck(cluster, ['--to', PATCH, '--verbose'])
  expectRecorded('check/verbose', rowsAfter(verbose.out))
})

test('300 nodes, and then half of them in trouble', async () => {
  const cluster = await supervisedCluster(optionsWith({ agents: 297 }))
  await expectCheck('300-nodes', cluster, PATCH, 0)

  for (let number = 1; number <= 50; number++) {
    cluster.sandbox.machines.get(`agent-${number}`)!.powerOff()
    await cordon(cluster, `agent-${100 + number}`)
    await cluster.patch(`/api/v1/nodes/agent-${200 + number}`, {
      metadata: { annotations: { 'drover.io/hold': 'new disks' } },
    })
  }
  cluster.sandbox.machines.get('server-3')!.powerOff()
  await idle(cluster, 1)
  await expectCheck('300-nodes-in-trouble', cluster, MINOR, 3)
})

test('a release that has failed here is a warning, until it succeeds', async () => {
  const cluster = await supervisedCluster(optionsWith({ agents: 1 }))
  const risksOf = async (to: string) => found(await resultOf(cluster, { to }), 'risks')
  const undo = async (): Promise<void> => {
    expect((await cluster.run('rollback --yes')).code).toBe(0)
    await patchPlans(cluster, requesting(null))
  }
  cluster.sandbox.releases.set(PATCH, 'crash')
  expect((await cluster.run(`--to ${PATCH} --yes`)).code).toBe(3)
  await undo()

  await expectCheck('failed-before', cluster, PATCH, 0)
  expect(await risksOf(PATCH)).toEqual(['warning ReleaseFailedBefore'])
  expect(await risksOf(MINOR)).not.toContain('warning ReleaseFailedBefore')

  cluster.sandbox.releases.clear()
  const again = await cluster.run(`--to ${PATCH}`, { isInteractive: true, confirm: () => true })
  expect(flat(again.shown)).toMatch(/has failed on this cluster before.*\[y\/N\]/)
  await patchPlans(cluster, { metadata: { annotations: { 'drover.io/retry': 'repaired' } } })
  await idle(cluster, 1)
  await upgraded(cluster, `--to ${PATCH}`)
  await undo()
  expect(await risksOf(PATCH)).toEqual([])
})
