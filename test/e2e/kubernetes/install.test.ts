/** `drover install` and `drover uninstall --delete`. Each test continues with the cluster of the last. */
import { execFile } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib'
import { afterAll, beforeAll, expect } from '@jest/globals'
import { bundleIn } from '../../../src/api/pods/bundle.ts'
import type { Description } from '../../../src/commands/install/shipped.ts'
import type { ConfigMap, Deployment } from '../../../src/kube/objects/types.ts'
import { onTerminal } from '../../support/cli/terminal.ts'
import { agentPlan, type Cluster, NAMESPACE, NEW, startCluster } from './cluster.ts'
import { ADMIN } from './control-plane.ts'
import { onlyLeft } from './everything.ts'
import { type Pods, runPodsForReal } from './install/pods.ts'
import { testNeeding } from './needs.ts'
import { droverAs } from './people.ts'
import { root } from '../../support/root.ts'

const test = testNeeding('api-server', 'all-nodes')
const MS = 240_000
const DEPLOYMENTS = `/apis/apps/v1/namespaces/${NAMESPACE}/deployments`
const CONFIG_MAPS = `/api/v1/namespaces/${NAMESPACE}/configmaps`
const ALWAYS_LEFT = [
  'ConfigMap system-upgrade/kube-root-ca.crt',
  'CustomResourceDefinition plans.upgrade.cattle.io',
  'CustomResourceDefinition rolloutpolicies.drover.io',
  'Namespace system-upgrade',
  'Plan system-upgrade/agents',
  'ServiceAccount system-upgrade/default',
]

const folder = mkdtempSync(join(tmpdir(), 'drover-install-'))
const newer = join(folder, 'newer')
let cluster: Cluster
let pods: Pods
let kubeconfig: string

beforeAll(async () => {
  cluster = await startCluster({ empty: true, agents: 1, users: ['reader'] })
  pods = runPodsForReal(cluster, folder)
  kubeconfig = await cluster.plane.kubeconfig(ADMIN)
  writeNewerBuild()
}, 180_000)

afterAll(async () => {
  await cluster?.stop()
  rmSync(folder, { recursive: true, force: true })
}, 60_000)

/** A copy of this build with a later version and another bundle. */
function writeNewerBuild(): void {
  for (const name of ['dist', 'package.json'])
    cpSync(join(root, name), join(newer, name), { recursive: true })
  const [description, bundle] = [join(newer, 'dist/install.json'), join(newer, 'dist/bundle.br')]
  const own = JSON.parse(readFileSync(description, 'utf8')) as Description
  writeFileSync(description, JSON.stringify({ ...own, build: { version: '99.0.0' } }))
  const params = { [constants.BROTLI_PARAM_QUALITY]: 4 }
  writeFileSync(bundle, brotliCompressSync(brotliDecompressSync(readFileSync(bundle)), { params }))
}

function run(from: string, line: string): Promise<{ code: number; out: string; text: string }> {
  const args = ['dist/main.js', ...line.split(' '), '--kubeconfig', kubeconfig]
  return new Promise((resolve) => {
    const options = { cwd: from, timeout: MS, env: {}, maxBuffer: 2 ** 24 }
    const child = execFile(process.execPath, args, options, (_error, out, err) =>
      resolve({ code: child.exitCode ?? -1, out, text: `${out}${err}`.replaceAll(/\s+/g, ' ') }),
    )
  })
}

async function expectRun(line: string, code: number, text: string, from = root): Promise<string> {
  const result = await run(from, line)
  expect([result.code, result.text]).toEqual([code, expect.stringContaining(text)])
  return result.text
}

/** `drover version` leaves the controller out after two seconds, which a busy machine can need. */
async function expectController(build: string): Promise<void> {
  let text = ''
  await cluster.until('drover version names the controller', async () => {
    text = await expectRun('version', 0, 'drover 0.1.0')
    return text.includes('Controller:')
  })
  expect(text).toContain(`Controller: ${build}`)
}

const kubectl = (line: string) => cluster.kubectl('--namespace', NAMESPACE, ...line.split(' '))
const deployment = (name = 'drover') => cluster.api.get<Deployment>(`${DEPLOYMENTS}/${name}`)
const settings = async () =>
  (await cluster.api.get<ConfigMap>(`${CONFIG_MAPS}/default-controller-env`)).data
const ownBundle = async () => bundleIn((await deployment()).spec?.template.spec)?.configMaps ?? []
const storedBundles = async () =>
  (await cluster.api.list<ConfigMap>(CONFIG_MAPS)).items
    .flatMap(({ metadata }) => metadata?.name ?? [])
    .filter((name) => name.startsWith('drover-bundle-'))

test(
  'nothing is written without a confirmation, the permissions, or the kinds of a part',
  async () => {
    await expectRun('install', 2, 'Add --yes')
    await expectRun('install --dry-run', 0, 'Create ClusterRole drover')
    await expectRun('install --yes --with monitoring', 1, 'monitoring needs PodMonitor')
    await cluster.kubectl('create', 'clusterrole', 'reader', '--verb=get,list', '--resource=*.*')
    await cluster.kubectl(
      'create',
      'clusterrolebinding',
      'reader',
      '--clusterrole=reader',
      '--user=reader',
    )
    const { code, text } = await droverAs(cluster, 'reader', 'install', '--yes')

    expect([code, text]).toEqual([1, expect.stringContaining('needs the cluster-admin role')])
    await onlyLeft(cluster, [])
  },
  MS,
)

test(
  'if no leader comes, it says why, and can be run again',
  async () => {
    const attempt = 'install --yes --timeout 4s --base-image mirror.test/node:0'
    cluster.machines.fleet.images.missing.add('mirror.test/node:0')
    await expectRun(attempt, 1, 'cannot pull the image')

    await kubectl('create quota none --hard=pods=0')
    // Admission ignores a quota that has no status yet.
    await kubectl('wait quota/none --for=jsonpath={.status.hard.pods}=0')
    await expectRun(`${attempt}1`, 1, 'rejects the pods')
    await kubectl('delete quota none')

    await kubectl('taint node server-1 example.com/mine=yes:NoSchedule')
    await kubectl('delete deployment drover')
    await expectRun(attempt, 1, 'no node can run the pods')
    await kubectl('delete deployment drover')
    await kubectl('taint node server-1 example.com/mine-')
  },
  MS,
)

test(
  'a damaged bundle does not run, and upgrade offers an installation that repairs it',
  async () => {
    const [part = ''] = await storedBundles()
    const { metadata } = await cluster.api.delete(`${CONFIG_MAPS}/${part}`).then(() => ({
      metadata: { name: part, labels: { 'drover.io/bundle': 'x' } },
    }))
    await cluster.api.create(CONFIG_MAPS, { metadata, immutable: true, data: { 'part-01': 'x' } })

    const args = ['upgrade', '--to', NEW, '--kubeconfig', kubeconfig]
    const { code, text } = await onTerminal(args, ['y', 'n'])

    expect(text).toMatch(/Replace 1 ConfigMap[^]*Drover is running[^]*Upgrade [^?]+\? \[y\/N\]/)
    expect(text).not.toMatch(/Checking and rehearsing[^]*automatic rollback/i)
    expect(code).toBe(1)
    expect(await settings()).toMatchObject({ DROVER_SUPERVISE: 'Auto' })
    await expectController('0.1.0')
  },
  MS,
)

test(
  "an update during a rollout keeps the user's settings, and the bundle of a running Job",
  async () => {
    let finishUpgrade = (): void => {}
    pods.upgrades = new Promise((resolve) => (finishUpgrade = resolve))
    await kubectl('scale deployment drover --replicas=1')
    await kubectl('set resources deployment drover --containers=drover --limits=memory=1Gi')
    await kubectl('set env deployment drover --containers=drover DROVER_CLUSTER_NAME=shop')
    await kubectl(
      'patch configmap default-controller-env -p {"data":{"DROVER_SUPERVISE":"Required"}}',
    )
    await cluster.apply(agentPlan())
    const oldBundle = await ownBundle()
    const upgradeJobs = async () =>
      (await cluster.jobs()).filter(({ metadata }) => metadata?.name?.startsWith('apply-'))
    await cluster.until('the upgrade runs', async () => (await upgradeJobs()).length === 1)
    const [job] = await upgradeJobs()
    expect(bundleIn(job?.spec?.template.spec)?.configMaps).toEqual(oldBundle)

    const text = await expectRun(
      'install --yes --with network-policy',
      0,
      'Drover is running',
      newer,
    )

    expect(text).toContain('containers[drover].resources.limits.memory')
    const { replicas, template } = (await deployment()).spec ?? {}
    expect([replicas, template?.spec?.containers[0]]).toMatchObject([
      1,
      {
        resources: { limits: { memory: '1Gi' } },
        env: expect.arrayContaining([{ name: 'DROVER_CLUSTER_NAME', value: 'shop' }]),
      },
    ])
    expect(await settings()).toMatchObject({ DROVER_SUPERVISE: 'Required' })
    expect(await storedBundles()).toEqual([...oldBundle, ...(await ownBundle())].toSorted())
    expect((await upgradeJobs()).map(({ metadata }) => metadata?.uid)).toEqual([job?.metadata?.uid])

    finishUpgrade()
    await cluster.until('the rollout is complete', async () =>
      (await cluster.condition('agents', 'Complete')).startsWith('True'),
    )
    await expectRun('install --yes', 0, 'Update NetworkPolicy drover', newer)
    expect(await storedBundles()).toEqual(await ownBundle())
    await expectController('99.0.0')
  },
  MS,
)

test(
  'an older command refuses, unless it is told to go back',
  async () => {
    await expectRun('install --yes', 1, 'add --allow-downgrade')
    await expectRun('install --yes --allow-downgrade --image drover:1', 0, 'Drover is running')

    expect(await storedBundles()).toEqual([])
    expect((await deployment()).spec?.template.spec?.initContainers).toBeUndefined()
    await expectController('image drover:1')
  },
  MS,
)

test(
  'on a terminal, uninstall and a bare release ask; --delete leaves only the Plans and what holds them',
  async () => {
    for (const args of [['uninstall'], ['release', '--force']]) {
      const { code, text } = await onTerminal([...args, '--kubeconfig', kubeconfig], ['n'])
      expect([code, text]).toEqual([
        1,
        expect.stringMatching(/127\.0\.0\.1[^]*Nothing was changed/),
      ])
    }
    await expectRun('uninstall --delete', 2, 'Add --yes')
    expect((await deployment()).spec?.replicas).toBe(1)
    await expectRun('uninstall', 0, 'scaling to 0')
    await expectRun('install --yes', 0, 'Drover is running')

    await expectRun('uninstall --delete --yes', 0, 'NetworkPolicy drover: deleted')

    await onlyLeft(cluster, ALWAYS_LEFT)
  },
  MS,
)

test(
  "an installation from cbab0bd6's manifests is updated, and stays unsupervised",
  async () => {
    await cluster.kubectl('delete', 'crd', 'rolloutpolicies.drover.io')
    await cluster.kubectl('apply', '-f', 'test/e2e/kubernetes/install/cbab0bd6.yaml')
    await kubectl('rollout status deployment drover')
    const before = await settings()

    const text = await expectRun('install --yes', 0, 'This replaces the image drover:0.1.0')

    expect(text).not.toContain('These fields keep')
    expect(await settings()).toEqual(before)
    expect(await ownBundle()).toEqual(await storedBundles())
    expect(await cluster.kubectl('get', 'crd/rolloutpolicies.drover.io', '-oyaml')).toContain(
      'supervise:',
    )

    await kubectl('annotate deployment drover meta.helm.sh/release-name=mine')
    await expectRun('install --yes', 1, 'the values of release mine')
    await expectRun('uninstall --delete --yes', 1, 'managed by Helm')
    await kubectl('annotate deployment drover meta.helm.sh/release-name-')
    await expectRun('uninstall --delete --yes', 0, 'Deployment drover: deleted')
    await onlyLeft(cluster, ALWAYS_LEFT)
  },
  MS,
)

test(
  'SUC is stopped and keeps its settings, and an export is accepted by kubectl apply',
  async () => {
    const name = 'system-upgrade-controller'
    await kubectl(`create deployment ${name} --image=rancher/${name}:v0.20.1`)
    await kubectl(
      'create configmap default-controller-env --from-literal=SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT=7',
    )
    await kubectl(`rollout status deployment ${name}`)

    await expectRun('install --yes', 0, `Deployment ${name} is scaled to 0`)

    expect((await deployment(name)).status?.replicas ?? 0).toBe(0)
    expect(await settings()).toEqual({
      SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '7',
      DROVER_SUPERVISE: 'Auto',
      DROVER_WORKLOADS: 'Protect',
    })
    await expectRun('uninstall --delete --yes', 0, 'kept: ConfigMap default-controller-env')

    const file = join(folder, 'export.yaml')
    writeFileSync(file, (await run(root, 'install --export --with channel,any-node')).out)
    await cluster.kubectl('apply', '-f', file)
    await kubectl('rollout status deployment drover')
    await expectRun('install --yes --image drover:1', 1, 'install --export --image drover:1')
  },
  MS,
)
