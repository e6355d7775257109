/** The Plans that `drover upgrade` creates. A test compares them with those in examples/. */
import { isOwnImage } from '../../api/plan/classify.ts'
import type { PlanSpec } from '../../api/plan/plan.ts'
import { ROLE_PREFIX } from '../../kube/objects/node.ts'
import { taintOutlook, untoleratedTaints } from '../../kube/objects/taints.ts'
import type { LabelSelector, Taint } from '../../kube/objects/types.ts'

const CONTROL_PLANE = `${ROLE_PREFIX}control-plane`
const ETCD = `${ROLE_PREFIX}etcd`

export const ROLES = ['server', 'agent', 'etcd'] as const
export type PlanRole = (typeof ROLES)[number]

export const SERVICE_ACCOUNT = 'system-upgrade'

const has = (key: string) => ({ key, operator: 'In', values: ['true'] })
const lacks = (key: string) => ({ key, operator: 'DoesNotExist' })

export const SELECTORS: Readonly<Record<PlanRole, LabelSelector>> = {
  server: { matchExpressions: [has(CONTROL_PLANE)] },
  agent: { matchExpressions: [lacks(CONTROL_PLANE), lacks(ETCD)] },
  etcd: { matchExpressions: [has(ETCD), lacks(CONTROL_PLANE)] },
}

const TOLERATED: Readonly<Record<PlanRole, readonly string[]>> = {
  server: ['CriticalAddonsOnly', CONTROL_PLANE, ETCD],
  agent: [],
  etcd: ['CriticalAddonsOnly', ETCD],
}

/** It says that the machine is off. */
const OUT_OF_SERVICE = 'node.kubernetes.io/out-of-service'

/** What the user may choose for new Plans. */
export interface NewPlanOptions {
  readonly agentConcurrency?: number | undefined
  readonly noDrain?: boolean | undefined
  /** Without a tag. */
  readonly image?: string | undefined
}

export interface NewPlanInput extends NewPlanOptions {
  readonly image: string
  /** The name of the Plan for the control plane. */
  readonly serverPlan: string
  readonly hasServiceAccount: boolean
  /** Of the role's nodes. Dedicated nodes, such as those with GPUs, need the upgrade too. */
  readonly taints: readonly Taint[]
}

/** Returns the spec without a version or channel. */
export function newSpec(role: PlanRole, input: NewPlanInput): PlanSpec {
  const { image, hasServiceAccount, agentConcurrency = 1, noDrain = false } = input
  const lasting = untoleratedTaints(input.taints, []).flatMap((taint) =>
    taintOutlook(taint) === 'Stays' && taint.key !== OUT_OF_SERVICE ? taint.key : [],
  )
  const tolerations = [...new Set([...TOLERATED[role], ...lasting.toSorted()])].map((key) => ({
    key,
    operator: 'Exists',
  }))
  return {
    concurrency: role === 'agent' ? agentConcurrency : 1,
    cordon: true,
    ...(noDrain ? {} : { drain: { force: true } }),
    nodeSelector: SELECTORS[role],
    ...prepareOf(role, input),
    ...(hasServiceAccount ? { serviceAccountName: SERVICE_ACCOUNT } : {}),
    ...(tolerations.length === 0 ? {} : { tolerations }),
    upgrade: { image },
  }
}

function prepareOf(
  role: PlanRole,
  { image, serverPlan, hasServiceAccount }: NewPlanInput,
): Pick<PlanSpec, 'prepare'> {
  const args = role === 'server' ? ['prepare'] : ['prepare', serverPlan]
  // Drover's image checks the machine before the cordon, which needs privileges but not the API.
  if (isOwnImage(image)) return { prepare: { image, args, securityContext: { privileged: true } } }
  // The upstream images ask the API. Without them, the controller still upgrades servers first.
  return hasServiceAccount && role !== 'server' ? { prepare: { image, args } } : {}
}
