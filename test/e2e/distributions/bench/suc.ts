/**
 * Upgrades with the real system-upgrade-controller, if the folder of releases has it.
 *
 * The upgrade image's `prepare` step must select servers by the label
 * node-role.kubernetes.io/control-plane. RKE2's script of 2024 does not, and waits forever.
 */
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { Node } from '../../../../src/kube/objects/types.ts'
import type { RealCluster } from '../cluster.ts'
import { writeDocumentedPlans } from '../plans.ts'
import { RELEASES_VARIABLE, type RealRelease } from '../releases.ts'
import { connectToApi } from '../server-api.ts'
import { untilRolledOut } from '../traffic/applications.ts'
import { until } from '../until.ts'

const FOLDER = resolve(process.env[RELEASES_VARIABLE] ?? '', 'suc')
const MANIFESTS = ['crd.yaml', 'system-upgrade-controller.yaml'].map((name) => join(FOLDER, name))
const ROLLOUT_SECONDS = 1500

export const SUC_IMAGE_ARCHIVE = join(FOLDER, 'images.tar')

export const missingSucFiles = (): readonly string[] =>
  [SUC_IMAGE_ARCHIVE, ...MANIFESTS].filter((file) => !existsSync(file))

export async function installRealSuc(cluster: RealCluster): Promise<void> {
  for (const file of MANIFESTS) await cluster.kubectl('apply', '--server-side', '--filename', file)
  await untilRolledOut(cluster, 'system-upgrade', 'deployment/system-upgrade-controller')
}

export async function upgradeWithRealSuc(cluster: RealCluster, to: RealRelease): Promise<void> {
  await writeDocumentedPlans(cluster, to, { drain: { force: true } })
  const isDone = ({ spec, status }: Node): boolean =>
    status?.nodeInfo?.kubeletVersion === to.version && spec?.unschedulable !== true
  // kubectl would take processor time from the rollout.
  const api = connectToApi(cluster.machine('server-1'), cluster.signal)
  await until(
    'SUC has upgraded and uncordoned all nodes',
    async () => (await api.nodes())?.every(isDone) === true,
    ROLLOUT_SECONDS,
  )
}
