/** `drover upgrade --in-place`, and the policy's `drain.patches`. */
import { expect, test } from '@jest/globals'
import { workloadObjects } from '../../../../src/sandbox/standard-cluster.ts'
import { pause } from '../../../../src/sandbox/timers.ts'
import { NEW, OLD } from '../../../support/controller/harness.ts'
import { PROTECT } from '../../../support/controller/supervision-kit.ts'
import { anApp, podsOfApp } from '../../workloads/kit.ts'
import { channels, type Cluster, flat, idle, policy, type RunOptions } from './harness.ts'
import { BOTH, cordoned, installs, stored, supervisedCluster, upgraded } from './rollback-kit.ts'
import { NO } from './steps-kit.ts'

const ANNOTATION = 'upgrade.drover.io/in-place'
const IN_PLACE = `--to ${NEW} --in-place`
const VAULT = anApp('vault', 1, { kind: 'StatefulSet', localVolume: true })
const UNEVICTABLE = { ...VAULT, minAvailable: 1 }

const clusterWith = (app = VAULT, version = OLD): Promise<Cluster> =>
  supervisedCluster({ cluster: { agents: 1, version, workloads: [app] } })

const podOf = (cluster: Cluster) => podsOfApp(cluster, 'vault')[0]!.metadata!.uid

test.each([
  ['the flag', IN_PLACE, { patches: 'Drain' }],
  ['the policy', `--to ${NEW}`, { patches: 'InPlace' }],
])('with %s, a patch and its rollback move no pod', async (_, flags, drain) => {
  const cluster = await clusterWith(UNEVICTABLE)
  await cluster.apply(policy({ planNames: BOTH, drain }))
  const pod = podOf(cluster)

  const { code, out, err } = await cluster.run(`${flags} --yes -o json`)

  expect([code, JSON.parse(out).inPlace, cluster.versions()]).toEqual([0, true, [NEW]])
  expect(flat(err)).toContain('one at a time; in place')
  expect(flat(err)).not.toMatch(/Drains delete|PodDisruptionBudget|add --in-place/)
  expect(stored(cluster).spec).toMatchObject({ drain: { force: true } })
  expect(await cluster.run('rollback --yes')).toMatchObject({ code: 0 })
  expect([podOf(cluster), cluster.versions(), cordoned(cluster)]).toEqual([pod, [OLD], []])
})

test('the flag can be added to a request, outlasts a repeated command, and ends with it', async () => {
  const cluster = await clusterWith(VAULT, 'v1.34.1+rke2r1')
  const pod = podOf(cluster)
  await cluster.run('--to v1.34.2+rke2r1 --yes --no-wait')
  await upgraded(cluster, '--to v1.34.2+rke2r1 --in-place --no-wait')
  const writes = cluster.writes()

  await upgraded(cluster, '--to v1.34.2+rke2r1 --in-place --no-wait')
  await upgraded(cluster, '--to v1.34.2+rke2r1')
  expect([podOf(cluster), cluster.writes()]).toEqual([pod, writes])

  await upgraded(cluster, '--to v1.34.3+rke2r1')
  expect(podOf(cluster)).not.toBe(pod)
  expect(stored(cluster).metadata.annotations[ANNOTATION]).toBeUndefined()
})

test("a channel's next release drains again", async () => {
  const [named, next] = [{ stable: NEW }, 'v1.33.5+rke2r1']
  const cluster = await supervisedCluster(
    { outside: channels(named), cluster: { agents: 1, workloads: [VAULT] } },
    { ...PROTECT, SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '1m' },
  )
  const pod = podOf(cluster)

  await upgraded(cluster, '--channel https://channels.example/stable --in-place')
  expect(podOf(cluster)).toBe(pod)

  named.stable = next
  expect(await cluster.wait(() => cluster.versions().join() === next)).toBe(true)
  expect(podOf(cluster)).not.toBe(pod)
})

test('of two steps, only the minor one drains', async () => {
  const [step, target] = ['v1.34.3+rke2r1', 'v1.35.1+rke2r1']
  const cluster = await clusterWith(VAULT, 'v1.34.2+rke2r1')
  const pod = podOf(cluster)
  expect((await cluster.run(`--to ${target}`, NO)).out).not.toContain('add --in-place')

  const run = cluster.start(`--to ${target} --via ${step} --in-place --yes`)
  expect(await cluster.wait(() => cluster.versions().join() === step)).toBe(true)
  expect(podOf(cluster)).toBe(pod)

  expect(await run.done()).toMatchObject({ code: 0 })
  expect(podOf(cluster)).not.toBe(pod)
  expect(flat(run.out)).toContain('drained for a minor version: server-1, agent-1')
})

test.each([
  ['interrupt StatefulSet default/vault', VAULT],
  ['be blocked by PodDisruptionBudget default/vault', UNEVICTABLE],
])('names the flag if the drains would %s', async (cost, app) => {
  const cluster = await clusterWith(app)

  const { out } = await cluster.run(`--to ${NEW}`, NO)

  expect(flat(out)).toContain(`${cost}. A patch needs no drain: add --in-place`)
})

test('a release that breaks new pods stops at the first node', async () => {
  const cluster = await clusterWith()
  cluster.sandbox.releases.set(NEW, 'newPods')

  const { code, out } = await cluster.run(`${IN_PLACE} --yes --timeout 7m`)
  await idle(cluster, 5)

  expect([code, installs(cluster)]).toEqual([3, [`server-1 ${NEW}`]])
  expect(flat(out)).toContain('cannot start')
})

test('a release under which the running pods crash stops the rollout', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 5, workloads: [] } })
  cluster.sandbox.programs.set('registry.example/app', async (_, node, io) => {
    while (node.running !== NEW && !io.killed.aborted) await pause(io.clock, 5000, io.killed)
    return 1
  })
  for (const object of [anApp('web', 6), anApp('api', 6)].flatMap(workloadObjects))
    await cluster.apply(object)
  await idle(cluster, 1)

  const { code, out } = await cluster.run(`${IN_PLACE} --yes --timeout 15m`)

  expect(flat(out)).toMatch(/do not work on upgraded nodes/)
  expect([code, cluster.versions().toSorted()]).toEqual([3, [OLD, NEW]])
})

test('writes nothing for a controller that would drain, or in a dry run', async () => {
  const cluster = await clusterWith()
  const send: RunOptions['send'] = async (_, next) => {
    const response = await next()
    const text = JSON.stringify(response.body).replace('drover.io/patches-in-place', 'unknown')
    return { ...response, body: JSON.parse(text) }
  }

  const refused = await cluster.run(`${IN_PLACE} --yes`, { send })
  const printed = await cluster.run(`${IN_PLACE} --dry-run -o json`)

  expect(refused).toMatchObject({ code: 1, err: expect.stringContaining('too old to patch') })
  expect(JSON.parse(printed.out).items[0].metadata.annotations).toEqual({ [ANNOTATION]: NEW })
  expect(() => cluster.start(`${IN_PLACE} --no-drain`)).toThrow('choose one')
  expect(cluster.writes()).toEqual([])
})
