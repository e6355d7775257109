/** Stands in for SUC: an idle Deployment, and the status and Jobs with which SUC begins a rollout. */
import { decodePlan } from '../../../src/api/plan/decode-plan.ts'
import { toTagForm } from '../../../src/api/releases/version.ts'
import { latestHash } from '../../../src/suc/hash.ts'
import { settingsFor } from '../../support/controller/harness.ts'
import { sucJob } from '../../support/suc-job.ts'
import type { RealCluster } from './cluster.ts'
import { NODE_IMAGE } from './prepared.ts'
import type { RealRelease } from './releases.ts'

const NAMESPACE = 'system-upgrade'
const NAME = 'system-upgrade-controller'

export async function installSucStandIn(cluster: RealCluster): Promise<void> {
  await cluster.kubectl('create', 'namespace', NAMESPACE)
  await cluster.kubectl('create', 'serviceaccount', NAMESPACE, `--namespace=${NAMESPACE}`)
  await cluster.kubectl(
    'create',
    'clusterrolebinding',
    NAMESPACE,
    '--clusterrole=cluster-admin',
    `--serviceaccount=${NAMESPACE}:${NAMESPACE}`,
  )
  const labels = { 'upgrade.cattle.io/controller': NAME }
  const container = {
    name: NAME,
    image: NODE_IMAGE,
    command: [
      'node',
      '-e',
      "setInterval(() => {}, 1e6); process.on('SIGTERM', () => process.exit())",
    ],
    volumeMounts: [{ name: 'ssl', mountPath: '/etc/ssl' }],
  }
  const spec = {
    serviceAccountName: NAMESPACE,
    nodeSelector: { 'node-role.kubernetes.io/control-plane': 'true' },
    containers: [container],
    volumes: [{ name: 'ssl', hostPath: { path: '/etc/ssl', type: 'DirectoryOrCreate' } }],
  }
  await cluster.apply({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: NAME, namespace: NAMESPACE },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  })
}

export async function startJobAsSuc(
  cluster: RealCluster,
  name: string,
  node: string,
  release: RealRelease,
): Promise<void> {
  const where = [`--namespace=${NAMESPACE}`, 'plan', name]
  const decoded = decodePlan(JSON.parse(await cluster.kubectl('get', ...where, '--output=json')))
  if (decoded.is === 'Failed') throw new Error(decoded.error)
  const { plan } = decoded
  const latestVersion = toTagForm(release.version)
  const hashed = latestHash({ plan, latestVersion, secrets: new Map() })
  if (hashed.is === 'Failed') throw new Error(hashed.error)
  const status = { applying: [node], latestVersion, latestHash: hashed.hash }
  await cluster.kubectl(
    'patch',
    ...where,
    '--subresource=status',
    '--type=merge',
    `--patch=${JSON.stringify({ status })}`,
  )
  const job = sucJob(
    { ...plan, status: { ...plan.status, ...status } },
    { name: node, labels: { 'kubernetes.io/hostname': node } },
    settingsFor(),
  )
  // The upgrade image has kubectl too.
  const cordon = job.spec?.template.spec?.initContainers?.at(-1) ?? {}
  Object.assign(cordon, {
    image: `${plan.spec.upgrade?.image}:${latestVersion}`,
    command: ['kubectl'],
  })
  await cluster.apply({ ...job, spec: { ...job.spec, parallelism: 1 } })
}
