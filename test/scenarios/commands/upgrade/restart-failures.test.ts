/** A restart beside failed agents, closed windows, and the Plans that upgrade its nodes. */
import { describe, expect, test } from '@jest/globals'
import type { Job } from '../../../../src/kube/objects/types.ts'
import { prometheusMetrics } from '../../../../src/observability/prometheus.ts'
import { agentPlan, NEW, OLD, serverPlan } from '../../../support/controller/harness.ts'
import { IMAGE, PROTECT } from '../../../support/controller/supervision-kit.ts'
import { type Cluster, createCluster, idle, policy, withMetadata } from './harness.ts'
import {
  abort,
  annotate,
  configure,
  expectExit,
  machine,
  ONLY_AGENTS,
  PLAN,
  restarts,
} from './restart-kit.ts'
import { cordoned, installs, stored, supervisedCluster } from './rollback-kit.ts'

const remove = ({ sandbox }: Cluster, path: string) =>
  sandbox.finish(sandbox.as('admin').send({ method: 'DELETE', path }, new AbortController().signal))

async function scaleAway(cluster: Cluster, name = ''): Promise<void> {
  machine(cluster, name).remove()
  await remove(cluster, `/api/v1/nodes/${name}`)
}

const defaultPolicy = (spec: object) => withMetadata(policy(spec), { name: 'default' })

describe('while an agent does not come back', () => {
  async function down(): Promise<Cluster> {
    const cluster = await supervisedCluster({ cluster: { agents: 3 } })
    configure(cluster, 'Bad')
    await expectExit(cluster, `restart --yes --no-wait ${ONLY_AGENTS}`, 0)
    await idle(cluster, 2)
    return cluster
  }

  test('deleting its Node does not let the restart continue', async () => {
    const cluster = await down()
    await scaleAway(cluster, restarts(cluster)[0])
    await idle(cluster, 5)
    expect(new Set(restarts(cluster)).size).toBe(1)
    expect(stored(cluster, PLAN).status.leadingHold?.reason).toBe('RestartStopped')
  })

  test('an upgrade waits until the restart is given up', async () => {
    const cluster = await down()
    await cluster.apply(serverPlan())
    await idle(cluster, 20)
    expect(installs(cluster)).toEqual([])
    expect(stored(cluster).status.leadingHold?.message).toContain(`drover abort ${PLAN}`)

    configure(cluster, 'Good')
    await abort(cluster)
    await cluster.wait(() => cluster.complete('server-plan'))
    expect(installs(cluster)).toEqual([`server-1 ${NEW}`])
  })

  test('it can be removed once a retry has verified it', async () => {
    const cluster = await down()
    await idle(cluster, 16)
    configure(cluster, 'Good')
    await idle(cluster, 5)
    await annotate(cluster, 'drover.io/retry', '1')
    await cluster.wait(() => new Set(restarts(cluster)).size > 1)
    await scaleAway(cluster, restarts(cluster)[0])
    await idle(cluster, 5)
    expect([new Set(restarts(cluster)).size, cluster.complete(PLAN)]).toEqual([3, true])
  })
})

test('an agent that is lost after its Job does not resume the restart when it returns', async () => {
  const cluster = await supervisedCluster()
  await expectExit(cluster, `restart --yes --no-wait ${ONLY_AGENTS}`, 0)
  const hasRestarted = ({ spec, status }: Job): boolean =>
    spec?.template.spec?.containers[0]?.args?.[0] === 'restart' &&
    status?.completionTime !== undefined
  await cluster.wait(() =>
    (cluster.sandbox.server.peekAll('jobs.batch') as unknown as Job[]).some(hasRestarted),
  )
  const first = machine(cluster, restarts(cluster)[0])

  first.powerOff()
  await idle(cluster, 25)
  first.powerOn()
  await idle(cluster, 5)

  expect([...new Set(restarts(cluster))]).toEqual([first.name])
})

test.each([
  undefined,
  { budget: { maxUnavailable: 1 } },
  { failure: { uncordonOnFailure: 'Never' } },
])('it starts over after a failed agent, under the policy %j', async (spec) => {
  const cluster = await supervisedCluster({ cluster: { agents: 1 } })
  if (spec !== undefined) await cluster.apply(defaultPolicy(spec))
  machine(cluster, 'agent-1').trouble.badRelease = true
  await expectExit(cluster, 'restart --yes', 3)
  await expectExit(cluster, 'restart --yes', 3)
  configure(cluster, 'Good')
  await idle(cluster, 6)
  const since = cluster.sandbox.clock.mono()

  await expectExit(cluster, 'restart --yes --timeout 10m', 0)

  expect([restarts(cluster, since), cordoned(cluster)]).toEqual([['server-1', 'agent-1'], []])
})

test('a failed restart can be replaced after its window has closed', async () => {
  const cluster = await supervisedCluster()
  await cluster.apply(defaultPolicy({ windows: [{ start: '0 0 * * *', duration: '20m' }] }))
  machine(cluster, 'server-1').replaceBinary(NEW)
  await expectExit(cluster, 'restart --yes', 3)
  await idle(cluster, 25)

  expect(await expectExit(cluster, 'restart --yes --no-wait', 0)).toContain('starts over')
})

test('a waiting restart keeps its window when its policy is merged into default', async () => {
  const cluster = await supervisedCluster()
  const windows = [{ start: '0 22 * * *', duration: '2h' }]
  await cluster.apply(serverPlan({ version: OLD }))
  await cluster.apply(policy({ planNames: ['server-plan'], windows }))
  await expectExit(cluster, 'restart --yes --timeout 1m', 1)

  await cluster.apply(defaultPolicy({ windows }))
  await remove(cluster, '/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/rules')
  await idle(cluster, 2)

  expect(stored(cluster, PLAN).status.leadingHold?.reason).toBe('OutsideWindow')
})

test("--drain spares the pods that the upgrade's drain spares", async () => {
  const cluster = await supervisedCluster()
  const podSelector = { matchExpressions: [{ key: 'keep', operator: 'DoesNotExist' }] }
  await cluster.apply(serverPlan({ version: OLD, drain: { force: true } }))
  await cluster.apply(agentPlan({ version: OLD, drain: { podSelector } }))
  await cluster.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'app', namespace: 'default', labels: { keep: 'true' } },
    spec: { nodeName: 'agent-1', containers: [{ name: 'app', image: IMAGE }] },
  })

  expect(await expectExit(cluster, 'restart --yes --drain', 1)).toContain('differ in spec.drain')
  await expectExit(cluster, `restart --yes --drain ${ONLY_AGENTS}`, 0)

  expect(cluster.sandbox.server.peek('pods', 'app', 'default')).toBeDefined()
})

test('it takes over what the machines need, but no skipped check', async () => {
  const cluster = await supervisedCluster({ cluster: { agents: 0 } })
  const unit = { name: 'DROVER_PAYLOAD_UNIT', value: 'rke2-server.service' }
  const envs = [unit, { name: 'DROVER_PAYLOAD_NO_CONFIG_CHECK', value: 'true' }]
  const securityContext = { privileged: true, seLinuxOptions: { type: 'spc_t' } }
  const fields = { priorityClassName: 'system-node-critical', postCompleteDelay: '30s' }
  await cluster.apply(
    serverPlan({
      version: OLD,
      ...fields,
      upgrade: { image: 'rancher/rke2-upgrade', envs, securityContext },
    }),
  )

  const { out } = await cluster.run('restart --dry-run -o json')

  expect(JSON.parse(out).items[0].spec).toMatchObject({
    ...fields,
    upgrade: { envs: [unit], securityContext },
  })
})

test('a restart that was given up is no stall, which would silence other alerts', async () => {
  const cluster = await createCluster({ installed: false })
  const metrics = prometheusMetrics()
  cluster.controller('drover-1', PROTECT, { metrics })
  await idle(cluster, 0.1)
  machine(cluster, 'server-1').replaceBinary(NEW)
  await expectExit(cluster, 'restart --yes', 3)
  expect(await metrics.registry.metrics()).toContain('drover_stalled{')

  await abort(cluster)
  await idle(cluster, 2)

  expect(await metrics.registry.metrics()).not.toContain('drover_stalled{')
})
