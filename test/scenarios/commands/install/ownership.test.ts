/** What `drover install` believes, and what it and `uninstall --delete` may delete. */
import { expect, test } from '@jest/globals'
import { MINUTE } from '../../../support/time.ts'
import { buildNumber, controllerDeployment, emptyCluster, NS, SUC } from './kit.ts'

const RBAC = 'rbac.authorization.k8s.io'
const LABELS = { 'app.kubernetes.io/name': 'drover' }

const binding = (role: string) => ({
  apiVersion: `${RBAC}/v1`,
  kind: 'ClusterRoleBinding',
  metadata: { name: role },
  roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: role },
  subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: 'default' }],
})

test.each([
  ['drover', /^error.*already installed in namespace default/],
  [SUC, /^ok.*To replace it instead, add -n default/],
])(
  'Deployment %s in another namespace counts only with its ClusterRoleBinding',
  async (name, genuine) => {
    const { s, run } = await emptyCluster()
    await s.apply(controllerDeployment(name, 'default'))
    await s.apply(binding('view'))

    for (const command of ['install', 'install', 'uninstall --delete'])
      expect(await run(command)).toMatch(/^ok(?!.*-n default)/)

    await s.apply(binding(name))
    expect(await run('install --dry-run')).toMatch(genuine)
  },
)

test("a role that only has Drover's name is not overwritten", async () => {
  const { s, run } = await emptyCluster()
  await s.apply({ apiVersion: `${RBAC}/v1`, kind: 'ClusterRole', metadata: { name: 'drover' } })

  expect(await run('install')).toMatch(/^error.*ClusterRole drover exists/)
  expect(await run('install --force-conflicts')).toMatch(/^ok/)
  expect(await run('uninstall --delete')).toContain('ClusterRole drover: deleted')
})

test("a part is not bound to another's role", async () => {
  const { s, run } = await emptyCluster()
  await s.apply({
    apiVersion: `${RBAC}/v1`,
    kind: 'Role',
    metadata: { name: 'drover-channel', namespace: NS },
  })

  expect(await run('install --with channel')).toMatch(/^error.*Role drover-channel exists/)
})

test.each(['uninstall', 'uninstall --delete'])(
  '%s succeeds in a cluster without the CRDs',
  async (command) => {
    const { run } = await emptyCluster()

    expect(await run(command)).toMatch(/^ok/)
  },
)

test.each([
  ['without a label', {}],
  ['with the label of an earlier release', LABELS],
])(
  'objects from before the installation stay, %s, also after an interruption',
  async (_, labels) => {
    const { s, run, peek } = await emptyCluster()
    const metadata = { name: 'default-controller-env', namespace: NS, labels }
    await s.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { MINE: '7' } })
    await s.patch(`/api/v1/namespaces/${NS}/serviceaccounts/${NS}`, { metadata: { labels } })
    await s.wait(MINUTE)
    await run('install')
    const beforeWrite = (write: string) => {
      if (/^DELETE .*leases/.test(write)) throw new Error('killed')
    }

    expect(await run('uninstall --delete', { beforeWrite })).toContain('killed')
    await s.wait(2 * MINUTE)
    expect(await run('uninstall --delete')).toMatch(
      /^ok.*kept: ServiceAccount system-upgrade, because Drover did not create it/,
    )

    expect(peek('configmaps', metadata.name)).toMatchObject({ data: { MINE: '7' } })
    expect([NS, 'drover'].map((name) => peek('serviceaccounts', name)?.kind)).toEqual([
      'ServiceAccount',
      undefined,
    ])
  },
)

test.each(['before', 'during'])(
  "a bundle survives another build's cleanup that deletes %s its installation",
  async (when) => {
    const { s, start, run, missingParts } = await emptyCluster()
    const build = buildNumber(2)
    const killed = (write: string) => {
      if (write.endsWith('/deployments/drover')) throw new Error('killed')
    }
    await run('install', { build, beforeWrite: killed })

    if (when === 'before')
      await run('install', {
        build,
        beforeWrite: (write) => write.endsWith('/deployments/drover') && start('install'),
      })
    else
      await run('install', {
        beforeWrite: (write) => write.startsWith('DELETE') && start('install', { build }),
      })

    const deletions = s.sandbox.history.filter(
      ({ verb, ref }) => verb === 'delete' && ref.resource === 'configmaps',
    )
    expect([deletions.length > 0, missingParts()]).toEqual([true, []])
  },
)

test('a command whose build has been replaced meanwhile does not report success', async () => {
  const { start, run, deployment } = await emptyCluster()
  let other: Promise<string> | undefined
  const beforeWrite = () => deployment() && (other ??= start('install', { build: buildNumber(2) }))

  expect(await run('install', { beforeWrite })).toMatch(/^error.*another build/)
  expect(await other).toMatch(/^ok/)
})

test('an interrupted installation does not take its own account for an older one', async () => {
  const { s, run } = await emptyCluster()
  let accounts = 0
  const beforeWrite = (write: string) => {
    if (write.includes('serviceaccounts') && ++accounts === 2) throw new Error('killed')
  }
  await s.remove(`/api/v1/namespaces/${NS}/serviceaccounts/${NS}`)
  await run('install', { beforeWrite })
  await s.wait(MINUTE)
  await run('install')

  expect(await run('uninstall --delete')).toContain('ServiceAccount system-upgrade: deleted')
})

test('uninstall names a namespace that does not exist', async () => {
  const { run } = await emptyCluster()

  expect(await run('uninstall -n typo')).toMatch(/^error.*namespace typo does not exist/)
})
