/**
 * What rancher/system-upgrade-controller leaves behind: Plans with a status, cordoned nodes, and
 * Jobs as its apply library creates them.
 */
import { planCRD } from '../../../src/api/plan/crd.ts'
import { decodePlan } from '../../../src/api/plan/decode-plan.ts'
import type { Plan } from '../../../src/api/plan/plan.ts'
import { toTagForm } from '../../../src/api/releases/version.ts'
import type { Json } from '../../../src/base/json.ts'
import { latestHash } from '../../../src/suc/hash.ts'
import { PLANS } from '../names.ts'
import { sucJob } from '../suc-job.ts'
import { settingsFor } from './harness.ts'
import type { Story } from './story-kit.ts'

export interface SucPlan {
  readonly name: string
  readonly hash: string
  read(): Plan
}

/**
 * Applies a Plan as SUC would have left it: with SUC's CRD, resolved, and with these nodes in
 * `applying`.
 */
export async function sucPlan(
  s: Story,
  manifest: { metadata: { name: string } },
  applying: readonly string[],
): Promise<SucPlan> {
  await s.apply(planCRD)
  await s.wait(1000)
  await s.apply(manifest)
  const { name } = manifest.metadata
  const read = (): Plan => {
    const decoded = decodePlan(s.plan(name) as unknown as Json)
    if (decoded.is === 'Failed') throw new Error(decoded.error)
    return decoded.plan
  }
  const plan = read()
  const version = toTagForm(plan.spec.version ?? '')
  const made = latestHash({ plan, latestVersion: version, secrets: new Map() })
  if (made.is === 'Failed') throw new Error(made.error)
  const at = '2026-01-01T00:00:00Z'
  const condition = (type: string, status: string, reason: string) => ({
    type,
    status,
    reason,
    message: '',
    lastUpdateTime: at,
    lastTransitionTime: at,
  })
  await s.patch(`${PLANS}/${name}/status`, {
    status: {
      applying,
      latestVersion: version,
      latestHash: made.hash,
      conditions: [
        condition('Validated', 'True', 'PlanIsValid'),
        condition('LatestResolved', 'True', 'Version'),
        condition('Complete', 'False', 'SyncJob'),
      ],
    },
  })
  return { name, hash: made.hash, read }
}

/**
 * Creates the apply Job that a SUC with this name would create for the node. It runs unless
 * `parallelism` is 0.
 */
export async function sucJobOn(
  s: Story,
  plan: SucPlan,
  node: string,
  parallelism = 1,
  name = 'system-upgrade-controller',
): Promise<void> {
  const job = sucJob(
    plan.read(),
    { name: node, labels: s.node(node).metadata.labels },
    { name, job: settingsFor().job },
  )
  await s.apply({ ...job, spec: { ...job.spec, parallelism } })
}
