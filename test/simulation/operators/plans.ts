/** The Plans, as far as operators and their tools write them. */
import type { Sandbox } from '../../../src/sandbox/cluster.ts'

export const OPERATED_PLANS = ['server-plan', 'agent-plan']
export const RESTART_PLAN = 'drover-restart'
const ALL_PLANS = [...OPERATED_PLANS, RESTART_PLAN]

export const POLICY_PATH =
  '/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/default'
export const PATH_ANNOTATION = 'upgrade.drover.io/path'

export interface WrittenPlan {
  readonly metadata: { readonly annotations?: Readonly<Record<string, string>> }
  readonly spec: { readonly version?: string; readonly channel?: string }
}

export type Mark = 'paused' | 'abort' | 'retry' | 'rollback'

export const writtenPlan = ({ server }: Sandbox, name: string): WrittenPlan | undefined =>
  server.peek('plans.upgrade.cattle.io', name, 'system-upgrade') as WrittenPlan | undefined

export const markOn = (plan: WrittenPlan | undefined, mark: Mark): string | undefined =>
  plan?.metadata.annotations?.[`drover.io/${mark}`]

/** The Plans that have one of these annotations. */
export const plansMarked = (sandbox: Sandbox, ...marks: Mark[]): string[] =>
  ALL_PLANS.filter((name) =>
    marks.some((mark) => markOn(writtenPlan(sandbox, name), mark) !== undefined),
  )
