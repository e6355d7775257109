/** Steps after which Helm would uninstall CRDs of which the user has objects. */
import { describe, expect, test } from '@jest/globals'
import { neededPermissions, type Verb } from '../../../../src/controller/setup/permissions.ts'
import { OPTIONAL, permits } from '../../../support/controller/access.ts'
import { CRD_PERMISSIONS } from '../../../support/controller/crd-permissions.ts'
import { CONTROLLER, serverPlan } from '../../../support/controller/harness.ts'
import { type Cluster, flat, policy } from './harness.ts'
import {
  cordoned,
  installs,
  MINUTE,
  patchPlans,
  requesting,
  stored,
  supervisedCluster,
  upgraded,
} from './rollback-kit.ts'

const [OLDER, NEWER] = ['v1.34.5+rke2r1', 'v1.34.6+rke2r1']
const CHART = 'rke2-snapshot-controller-crd'
const HELM_CHART = `/apis/helm.cattle.io/v1/namespaces/kube-system/helmcharts/${CHART}`
const GROUP_SNAPSHOTS =
  '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/volumegroupsnapshots.groupsnapshot.storage.k8s.io'
const UNMANAGED = { metadata: { annotations: { 'helmcharts.helm.cattle.io/unmanaged': 'true' } } }
const GRANTED = [
  ...neededPermissions('system-upgrade', 'system-upgrade-controller'),
  ...OPTIONAL,
  ...CRD_PERMISSIONS,
]

/** The last version is the storage version. */
function definition(kind: string, group: string, versions: readonly string[], release: string) {
  const plural = `${kind.toLowerCase()}s`
  const schema = { openAPIV3Schema: { type: 'object' } }
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}`, annotations: { 'meta.helm.sh/release-name': release } },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, plural },
      versions: versions.map((name) => ({
        name,
        served: true,
        storage: name === versions.at(-1),
        schema,
      })),
    },
  }
}

const store = (cluster: Cluster, storedVersions: readonly string[]) =>
  cluster.patch(`${GROUP_SNAPSHOTS}/status`, { status: { storedVersions } })

/** One server with the older release, whose controller has the permissions of the manifests. */
async function clusterWithChart({
  versions = ['v1beta1', 'v1beta2'],
  release = CHART,
  hasObject = true,
} = {}) {
  const forbidden = new Set<string>()
  const asked = new Set<string>()
  const cluster = await supervisedCluster({
    cluster: { version: OLDER, agents: 0 },
    sandbox: {
      allow(user, access) {
        if (forbidden.has(access.resource)) return false
        if (user !== CONTROLLER || access.subresource !== '') return true
        asked.add(`${access.resource} ${access.name}`)
        return permits(GRANTED, { ...access, verb: access.verb as Verb })
      },
    },
  })
  await cluster.apply(definition('HelmChart', 'helm.cattle.io', ['v1'], ''))
  await cluster.apply(definition('VolumeSnapshot', 'snapshot.storage.k8s.io', ['v1'], release))
  await cluster.apply(
    definition('VolumeGroupSnapshot', 'groupsnapshot.storage.k8s.io', versions, release),
  )
  await store(cluster, versions)
  await cluster.apply({
    apiVersion: 'helm.cattle.io/v1',
    kind: 'HelmChart',
    metadata: { name: CHART, namespace: 'kube-system' },
  })
  if (hasObject)
    await cluster.apply({
      apiVersion: 'snapshot.storage.k8s.io/v1',
      kind: 'VolumeSnapshot',
      metadata: { name: 'nightly', namespace: 'default' },
    })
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

test('after an automatic rollback, a release with the older chart is refused', async () => {
  const { cluster } = await clusterWithChart()
  cluster.sandbox.releases.set(NEWER, 'crash')
  await cluster.run(`--to ${NEWER} --yes`)
  expect(installs(cluster)).toEqual([`server-1 ${NEWER}`, `server-1 ${OLDER}`])

  const { code, out } = await cluster.run('--to v1.34.5+rke2r2 --yes')

  expect([code, out.includes('ERROR CrdsAtRisk'), installs(cluster).length]).toEqual([3, true, 2])
})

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
      out: expect.stringContaining('WARNING CrdsAtRisk'),
    })
    expect(JSON.stringify(cluster.sandbox.server.peekAll('events'))).toContain(CHART)
    expect(await cluster.run('rollback --yes')).toMatchObject({
      code: 3,
      out: expect.stringContaining('ERROR CrdsAtRisk'),
    })
  },
)

test('a rollout that crosses no known change reads nothing for it', async () => {
  const { cluster, asked } = await clusterWithChart()

  await upgraded(cluster, '--to v1.34.5+rke2r2')

  expect([...asked].filter((access) => /volume\w*snapshot|helmchart/.test(access))).toEqual([])
})
