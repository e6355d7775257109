import { firstAttempt } from '../../../src/api/state/attempt.ts'
import type { PlanSpec } from '../../../src/api/plan/plan.ts'
import { applyJob } from '../../../src/rollout/stages/jobs/apply-job.ts'
import { aNode, aPlan, settings } from './build.ts'

const supervisor = { image: 'drover:1', pullSecrets: [], isExemptStep: false }

export const inputOf = (spec: Partial<PlanSpec> = {}, job = {}) => ({
  plan: aPlan('p', spec).plan,
  latestVersion: 'v1.33.4-k3s1',
  latestHash: 'abc',
  node: aNode('a'),
  settings: { ...settings, job: { ...settings.job, ...job } },
  attempt: firstAttempt('uid'),
  supervisor,
})

export const podOf = (spec?: Partial<PlanSpec>) => applyJob(inputOf(spec)).spec!.template.spec!
