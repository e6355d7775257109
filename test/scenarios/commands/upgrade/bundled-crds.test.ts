/** Steps after which Helm would uninstall CRDs of which the user has objects. */
import { describe, expect, test } from '@jest/globals'
import { ANNOTATION_RECORD } from '../../../../src/api/names.ts'
import type { PlanHistory } from '../../../../src/api/state/history.ts'
import type { Transport } from '../../../../src/base/process.ts'
import { runController } from '../../../../src/controller/run.ts'
import { neededPermissions, type Verb } from '../../../../src/controller/setup/permissions.ts'
import { OPTIONAL, permits } from '../../../support/controller/access.ts'
import { CRD_PERMISSIONS } from '../../../support/controller/crd-permissions.ts'
import {
  agentPlan,
  CONTROLLER,
  serverPlan,
  settingsFor,
} from '../../../support/controller/harness.ts'
import { MINUTE } from '../../../support/time.ts'
import {
  addChart,
  CHART,
  definition,
  GROUP_SNAPSHOTS,
  HELM_CHART,
  NEWER,
  OLDER,
  store,
  UNMANAGED,
} from './crds-kit.ts'
import { type Cluster, createCluster, flat, policy } from './harness.ts'
import {
  cordoned,
  installs,
  patchPlans,
  requesting,
  stored,
  supervisedCluster,
  upgraded,
} from './rollback-kit.ts'

const GRANTED = [
  ...neededPermissions('system-upgrade', 'system-upgrade-controller'),
  ...OPTIONAL,
  ...CRD_PERMISSIONS,
]

/** One server with the older release, whose controller has the permissions of the manifests. */
async function clusterWithChart({
  versions = ['v1beta1', 'v1beta2'],
  release = CHART,
  hasObject = true,
  agents = 0,
  version = OLDER,
} = {}) {
  const forbidden = new Set<string>()
  const asked: string[] = []
  const cluster = await supervisedCluster({
    cluster: { version, agents },
    sandbox: {
      allow(user, access) {
        if (forbidden.has(access.resource)) return false
        if (user !== CONTROLLER || access.subresource !== '') return true
        asked.push(`${access.resource} ${access.name}`)
        return permits(GRANTED, { ...access, verb: access.verb as Verb })
      },
    },
  })
  await addChart(cluster, { versions, release, hasObject })
  return { cluster, forbidden, asked }
}

async function expectRefusedByController(cluster: Cluster): Promise<void> {
  const before = installs(cluster)
  expect(await cluster.wait(() => cordoned(cluster).length > 0, 3 * MINUTE)).toBe(false)
  expect(installs(cluster)).toEqual(before)
  expect(stored(cluster).status.leadingHold?.reason).toBe('CrdsAtRisk')
}

const reaches = (cluster: Cluster, version: string): Promise<boolean> =>
  cluster.wait(() => cluster.versions()[0] === version, 10 * MINUTE)

test.each(['kept', 'gone'])(
  'after an automatic rollback whose node record is %s, a release with the older chart is refused',
  async (record) => {
    const { cluster } = await clusterWithChart()
    cluster.sandbox.releases.set(NEWER, 'crash')
    await cluster.run(`--to ${NEWER} --yes`)
    expect(installs(cluster)).toEqual([`server-1 ${NEWER}`, `server-1 ${OLDER}`])
    if (record === 'gone') {
      await patchPlans(cluster, { spec: { version: OLDER, concurrency: 0 } }, ['server-plan'])
      await cluster.wait(() => false, MINUTE)
      await cluster.patch('/api/v1/nodes/server-1', {
        metadata: { annotations: { [ANNOTATION_RECORD]: null } },
      })
      await patchPlans(cluster, { spec: { concurrency: 1 } }, ['server-plan'])
      await cluster.wait(() => false, 10 * MINUTE)
    }

    const { code, out } = await cluster.run('--to v1.34.5+rke2r2 --yes')

    expect([code, installs(cluster).length]).toEqual([3, 2])
    expect(out).toContain(`✗ Chart ${CHART} `)
  },
)

describe('a step back', () => {
  test('is refused without a write until the chart is unmanaged, which the next upgrade mentions', async () => {
    const { cluster } = await clusterWithChart()
    await upgraded(cluster, `--to ${NEWER}`)
    const writes = cluster.writes()

    const { code, out } = await cluster.run('rollback --yes --ignore-check-errors')

    expect(code).toBe(3)
    expect(flat(out)).toContain('delete every VolumeSnapshot (such as default/nightly)')
    expect(out).toContain(
      `Run: kubectl --context prod -n kube-system annotate helmcharts.helm.cattle.io ${CHART} helmcharts.helm.cattle.io/unmanaged=true\n`,
    )
    expect(cluster.writes()).toEqual(writes)
    await cluster.patch(HELM_CHART, UNMANAGED)
    expect(await cluster.run('rollback --yes')).toMatchObject({ code: 0 })
    expect(cluster.versions()).toEqual([OLDER])
    expect((await cluster.run('--to v1.34.7+rke2r1 --dry-run')).out).toContain(
      'WARNING ChartUnmanaged',
    )
  })

  test.each(['the annotation', 'versionPath.allow'])(
    'by %s waits before the cordon until the loss is accepted',
    async (way) => {
      const { cluster } = await clusterWithChart()
      await upgraded(cluster, `--to ${NEWER}`)
      const patch = (body: object) => patchPlans(cluster, body, ['server-plan'])
      if (way === 'the annotation') await patch(requesting(`${NEWER}>${OLDER}`))
      else
        await cluster.apply(
          policy({ planNames: ['server-plan'], versionPath: { allow: [`${NEWER}>${OLDER}`] } }),
        )

      await patch({ spec: { version: OLDER } })

      await expectRefusedByController(cluster)
      await patch({ metadata: { annotations: { 'drover.io/allow-crd-loss': OLDER } } })
      expect(await reaches(cluster, OLDER)).toBe(true)
    },
  )

  test.each([{ hasObject: false }, { release: 'my-own' }])(
    'is allowed with %j',
    async (options) => {
      const { cluster } = await clusterWithChart(options)
      await upgraded(cluster, `--to ${NEWER}`)

      expect(await cluster.run('rollback --yes')).toMatchObject({ code: 0 })
    },
  )
})

test('a step forward waits until the old version is migrated, also through failed reads', async () => {
  const { cluster, forbidden } = await clusterWithChart({ versions: ['v1alpha1', 'v1beta1'] })
  expect(await cluster.run(`--to ${NEWER} --yes`)).toMatchObject({ code: 3 })

  await cluster.apply(serverPlan({ version: NEWER }))

  await expectRefusedByController(cluster)
  for (const resource of ['volumesnapshots', 'customresourcedefinitions']) {
    forbidden.add(resource)
    await expectRefusedByController(cluster)
  }
  forbidden.clear()
  await store(cluster, ['v1beta1'])
  expect(await reaches(cluster, NEWER)).toBe(true)
})

test.each(['volumesnapshots', 'customresourcedefinitions'])(
  'unreadable %s warn of the step forward, and refuse the step back',
  async (resource) => {
    const { cluster, forbidden } = await clusterWithChart({ versions: ['v1alpha1', 'v1beta2'] })
    forbidden.add(resource)

    expect(await cluster.run(`--to ${NEWER} --yes`)).toMatchObject({
      code: 0,
      out: expect.stringContaining(`! Chart ${CHART} `),
    })
    expect(JSON.stringify(cluster.sandbox.server.peekAll('events'))).toContain(CHART)
    expect(await cluster.run('rollback --yes')).toMatchObject({
      code: 3,
      out: expect.stringContaining(`✗ Chart ${CHART} `),
    })
  },
)

describe('a release that the table does not know', () => {
  const UNKNOWN = 'v1.34.5+rke2r2'
  const OTHER_CHART = 'rke2-future-crd'
  const GROUP = 'groupsnapshot.storage.k8s.io'
  const before = (agents = 0) =>
    clusterWithChart({ release: OTHER_CHART, versions: ['v1beta1'], agents })

  const recorded = (cluster: Cluster, plan?: string) =>
    (JSON.parse(stored(cluster, plan).metadata.annotations['drover.io/history']!) as PlanHistory)
      .crds

  async function addVersion(cluster: Cluster): Promise<void> {
    const { spec } = definition('VolumeGroupSnapshot', GROUP, ['v1beta1', 'v2'], OTHER_CHART)
    await cluster.patch(GROUP_SNAPSHOTS, { spec })
    await store(cluster, ['v1beta1', 'v2'])
  }

  test('has each CRD read once before, no object listed, and goes back if nothing changed', async () => {
    const { cluster, asked } = await before(2)
    asked.length = 0

    await upgraded(cluster, `--to ${UNKNOWN}`)

    expect(recorded(cluster)).toEqual([
      {
        release: OLDER,
        charts: {
          [OTHER_CHART]: [
            { group: GROUP, plurals: ['volumegroupsnapshots'], storage: 'v1beta1' },
            { group: 'snapshot.storage.k8s.io', plurals: ['volumesnapshots'], storage: 'v1' },
          ],
        },
      },
    ])
    expect(recorded(cluster, 'agent-plan')).toBeUndefined()
    expect(asked.filter((access) => access === 'customresourcedefinitions ')).toHaveLength(1)
    expect(await cluster.run('rollback --yes')).toMatchObject({ code: 0 })
    expect(asked.filter((access) => /volume\w*snapshot|helmchart/.test(access)).toSorted()).toEqual(
      [
        `customresourcedefinitions volumegroupsnapshots.${GROUP}`,
        'customresourcedefinitions volumesnapshots.snapshot.storage.k8s.io',
      ],
    )
  })

  test.each([
    { listMs: 3000, isRecorded: true },
    { listMs: 8000, isRecorded: false },
    { listMs: 60 * MINUTE, isRecorded: false },
  ])(
    'is installed after a slow reading, which counts only before the start: %j',
    async ({ listMs, isRecorded }) => {
      const cluster = await createCluster({
        cluster: { version: OLDER, agents: 0 },
        installed: false,
      })
      const controller = cluster.sandbox.spawn(
        (process, stop) => {
          const transport: Transport = {
            watch: (request, signal) => process.transport.watch(request, signal),
            async send(request, signal) {
              if (request.method === 'GET' && request.path.endsWith('/customresourcedefinitions'))
                await process.clock.sleep(listMs, signal)
              return process.transport.send(request, signal)
            },
          }
          return runController({ ...process, transport }, settingsFor(), stop)
        },
        { name: 'drover-1', user: CONTROLLER },
      )
      await cluster.wait(() => false, 5000)
      await cluster.apply(definition('Route', 'example.com', ['v1'], OTHER_CHART))

      await cluster.apply(serverPlan({ version: UNKNOWN }))

      expect(await reaches(cluster, UNKNOWN)).toBe(true)
      expect(recorded(cluster) !== undefined).toBe(isRecorded)
      controller.crash()
    },
  )

  test('with a new stored version goes back only with an unmanaged chart, and is not recorded as the old one', async () => {
    const { cluster } = await before()
    await upgraded(cluster, `--to ${UNKNOWN}`)
    const first = recorded(cluster)
    await addVersion(cluster)

    const { code, out } = await cluster.run('rollback --yes')

    expect(code).toBe(3)
    expect(flat(out)).toContain(`Chart ${OTHER_CHART} of ${OLDER} lacks the stored version v2`)
    const request = { ...requesting(`${UNKNOWN}>${OLDER}`), spec: { version: OLDER } }
    await patchPlans(cluster, request, ['server-plan'])
    await expectRefusedByController(cluster)
    await cluster.apply({
      apiVersion: 'helm.cattle.io/v1',
      kind: 'HelmChart',
      metadata: { name: OTHER_CHART, namespace: 'kube-system', ...UNMANAGED.metadata },
    })
    expect(await cluster.run('rollback --yes --no-wait')).toMatchObject({ code: 0 })
    expect(await reaches(cluster, OLDER)).toBe(true)
    await cluster.wait(() => false, 10 * MINUTE)
    await upgraded(cluster, '--to v1.34.5+rke2r3')
    expect(recorded(cluster)).toEqual(first)
  })

  test('with a new CRD that has objects goes back only when Helm keeps it', async () => {
    const { cluster } = await before()
    await upgraded(cluster, `--to ${UNKNOWN}`)
    await cluster.apply(definition('Route', 'example.com', ['v1'], OTHER_CHART))
    const metadata = { name: 'shop', namespace: 'default' }
    await cluster.apply({ apiVersion: 'example.com/v1', kind: 'Route', metadata })

    const { code, out } = await cluster.run('rollback --yes')

    expect(code).toBe(3)
    expect(flat(out)).toContain('delete every Route (such as default/shop)')
    expect(out).toContain('annotate crd routes.example.com helm.sh/resource-policy=keep')
    await cluster.patch(
      '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/routes.example.com',
      {
        metadata: { annotations: { 'helm.sh/resource-policy': 'keep' } },
      },
    )
    expect(await cluster.run('rollback --yes')).toMatchObject({ code: 0 })
  })

  test('is installed without the permission, and a retry records nothing from afterward', async () => {
    const { cluster, forbidden } = await before()
    forbidden.add('customresourcedefinitions')
    cluster.sandbox.releases.set(UNKNOWN, 'crash')
    await cluster.run(`--to ${UNKNOWN} --yes`)
    expect(installs(cluster)).toHaveLength(2)
    forbidden.clear()
    cluster.sandbox.releases.delete(UNKNOWN)
    // The controller has forgotten the refusal by then.
    await cluster.wait(() => false, 70 * MINUTE)

    await patchPlans(cluster, { metadata: { annotations: { 'drover.io/retry': '1' } } }, [
      'server-plan',
    ])

    expect(await reaches(cluster, UNKNOWN)).toBe(true)
    expect(recorded(cluster)).toBeUndefined()
  })

  test('is not read for agents alone', async () => {
    const { cluster, asked } = await clusterWithChart({ release: 'my-own', agents: 1 })
    await cluster.apply(serverPlan({ version: UNKNOWN }))
    await cluster.wait(() => cluster.complete('server-plan'), 10 * MINUTE)
    asked.length = 0

    await cluster.apply(agentPlan({ version: UNKNOWN, prepare: undefined }))

    expect(await cluster.wait(() => installs(cluster).length === 2, 10 * MINUTE)).toBe(true)
    expect(asked).not.toContain('customresourcedefinitions ')
  })
})

describe('an upgrade of several steps', () => {
  test('is refused if its second step would delete objects', async () => {
    const { cluster } = await clusterWithChart({
      version: 'v1.33.8+rke2r1',
      versions: ['v1alpha1', 'v1beta1'],
    })

    const { code, out } = await cluster.run('--to v1.35.3 --via v1.34.5 --yes')

    expect([code, cluster.writes()]).toEqual([3, []])
    expect(flat(out)).toContain('of v1.35.3 lacks the stored version v1alpha1')
  })

  test('warns of a stored version that its first step adds and its second lacks', async () => {
    const { cluster } = await clusterWithChart({ versions: ['v1beta1'] })

    const { out } = await cluster.run(`--to v1.35.2 --via ${NEWER} --dry-run`)

    expect(flat(out)).toMatch(
      /after the earlier steps, .* lacks the stored version v1beta2.* will stop before that step/,
    )
  })
})
