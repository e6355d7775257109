/** The commands that write Plans, under all policies of `manifests/components/admission`. */
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { RESTART_IMAGE, RESTART_PLAN } from '../../../src/api/state/restart.ts'
import { messageOf } from '../../../src/base/errors.ts'
import type { JsonObject } from '../../../src/base/json.ts'
import { agentPlan, type Cluster, PLANS, startCluster } from './cluster.ts'
import { ADMIN } from './control-plane.ts'
import { lacking } from './needs.ts'
import { droverAs } from './people.ts'

const own = lacking('admitted commands', ['api-server', 'all-nodes']) ? describe.skip : describe

/** A patch, because only a restore undoes a minor version. */
const [OLD, NEW] = ['v1.34.2+rke2r1', 'v1.34.3+rke2r1']
const ADMITTED = 'admitted'
/** The policy's own messages. An expression that fails would deny the request too. */
const DENIED =
  /'drover-plan-images'.* denied request: (?:a restart must|command, envs|the Plan's image|serviceAccountName)/
const STOCK_IMAGE = 'rancher/rke2-upgrade'
const OPERATION_SECONDS = 400

let cluster: Cluster
let restartPlan: { readonly metadata: JsonObject; readonly spec: JsonObject }

async function drover(...args: readonly string[]): Promise<string> {
  const { code, text } = await droverAs(cluster, ADMIN, ...args)
  if (code !== 0) throw new Error(`drover ${args.join(' ')} exited with ${code}:\n${text}`)
  return text
}

const tryPlan = (plan: object): Promise<string> =>
  cluster.api.create(PLANS, plan as JsonObject, { dryRun: true }).then(() => ADMITTED, messageOf)

const tryRestart = (spec: object, name = RESTART_PLAN): Promise<string> =>
  tryPlan({
    ...restartPlan,
    metadata: { ...restartPlan.metadata, name },
    spec: { ...restartPlan.spec, ...spec },
  })

const container = (fields: object): object => ({ upgrade: { image: RESTART_IMAGE, ...fields } })

beforeAll(async () => {
  if (own === describe.skip) return
  cluster = await startCluster({
    agents: 1,
    machine: (spec) => ({ ...spec, version: OLD }),
    nodes: ['agent-1'],
  })
  await cluster.controller({
    env: { DROVER_SUPERVISE: 'Auto', DROVER_SUPERVISE_IMAGE: 'drover:1' },
  })
  await cluster.kubectl('apply', '-k', 'manifests/components/admission')
  await cluster.until('the policies are in force', async () =>
    DENIED.test(await tryPlan(agentPlan({ upgrade: { image: 'busybox' } }))),
  )
  await cluster.until('a leader', () => drover('explain', 'controller').then(() => true))
  // Notes on standard error follow the manifest.
  const [printed = ''] =
    /^\{.*^\}/ms.exec(await drover('restart', '--dry-run', '--output=json')) ?? []
  restartPlan = JSON.parse(printed).items[0]
}, 300_000)

afterAll(() => cluster?.stop(), 60_000)

own('the Plan of a restart', () => {
  const inherited = ['TIMEOUT', 'MAX_WAIT', 'STABLE', 'MAX_CRASHES', 'UNIT'].map((name) => ({
    name: `DROVER_PAYLOAD_${name}`,
    value: '1',
  }))

  test.each<[string, object]>([
    ['what the command writes', {}],
    ['the empty list of variables that 3bb2bc38 writes', container({ envs: [] })],
    ['the variables that it inherits', container({ envs: inherited })],
  ])('may have %s', async (_what, spec) => {
    expect(await tryRestart(spec)).toBe(ADMITTED)
  })

  test.each<[string, object]>([
    ['another image', container({ image: 'busybox' })],
    ['a tag, with which the image would be pulled', container({ image: `${RESTART_IMAGE}:1` })],
    ['a digest', container({ image: `${RESTART_IMAGE}@sha256:${'a'.repeat(64)}` })],
    ['a command', container({ command: ['sh'] })],
    ['arguments', container({ args: ['upgrade'] })],
    [
      'options for Node.js',
      container({ envs: [...inherited, { name: 'NODE_OPTIONS', value: '--import=/a.mjs' }] }),
    ],
    [
      'a variable that skips a check',
      container({ envs: [{ name: 'DROVER_PAYLOAD_NO_CONFIG_CHECK', value: 'true' }] }),
    ],
    [
      'a value from a Secret',
      container({
        envs: [
          { name: 'DROVER_PAYLOAD_UNIT', valueFrom: { secretKeyRef: { name: 'a', key: 'a' } } },
        ],
      }),
    ],
    ['the variables of a Secret', container({ envFrom: [{ secretRef: { name: 'a' } }] })],
    ['a volume', container({ volumes: [{ name: 'a', source: '/tmp', destination: '/drover' }] })],
    ['a Secret over the payload', { secrets: [{ name: 'a', path: '/drover/dist' }] }],
    ['another image to prepare', { prepare: { image: 'busybox' } }],
    ['its own image to prepare', { prepare: { image: RESTART_IMAGE } }],
    [
      'its image only to prepare',
      { prepare: { image: RESTART_IMAGE }, upgrade: { image: STOCK_IMAGE } },
    ],
    ['a selector that SUC would follow', { nodeSelector: {} }],
    ["the controller's account", { serviceAccountName: 'drover' }],
  ])('may not have %s, under any name', async (_what, spec) => {
    expect(await tryRestart(spec)).toMatch(DENIED)
    expect(await tryRestart(spec, 'other')).toMatch(DENIED)
  })

  test('lends neither its name nor its variables to an upgrade', async () => {
    const upgrade = { image: STOCK_IMAGE }
    expect(await tryRestart({ upgrade }, 'other')).toBe(ADMITTED)
    expect(await tryRestart({ upgrade })).toMatch(DENIED)
    expect(await tryRestart({ upgrade: { ...upgrade, envs: inherited } }, 'other')).toMatch(DENIED)
  })
})

own('the commands', () => {
  const machines = () => [...cluster.machines.all.values()]
  const restarts = () =>
    machines().map(({ timeline }) => timeline.filter(({ what }) => what === 'serviceDown').length)

  const untilComplete = (plans: readonly string[], hasHappened: () => boolean): Promise<void> =>
    cluster.until(
      `${plans.join(' and ')} are complete`,
      async () => {
        if (!hasHappened()) return false
        const conditions = await Promise.all(
          plans.map((plan) => cluster.condition(plan, 'Complete')),
        )
        return conditions.every((text) => text.startsWith('True'))
      },
      OPERATION_SECONDS,
    )
  const untilAllRun = (version: string): Promise<void> =>
    untilComplete(['server-plan', 'agent-plan'], () =>
      machines().every(({ running }) => running === version),
    )

  test(
    'upgrade, roll back and restart every machine',
    async () => {
      await drover('upgrade', `--to=${NEW}`, '--yes', '--no-wait')
      await untilAllRun(NEW)

      await drover('rollback', '--yes', '--no-wait')
      await untilAllRun(OLD)

      const before = restarts()
      await drover('restart', '--yes', '--no-wait')
      await untilComplete([RESTART_PLAN], () =>
        restarts().every((count, index) => count !== before[index]),
      )
      expect(restarts()).toEqual(before.map((count) => count + 1))
      expect((await cluster.nodes()).filter(({ spec }) => spec?.unschedulable)).toEqual([])

      // A later restart patches the Plan.
      await drover('restart', '--yes', '--no-wait')
    },
    3 * OPERATION_SECONDS * 1000,
  )
})
