/** Finds out what a step is about: a node, a Plan, or a node of a Plan. */
import { LABEL_NODE, LABEL_OUR_NODE, LABEL_OUR_PLAN, LABEL_PLAN } from '../../api/names.ts'
import type { Action, Step } from '../../rollout/reconcile/decision.ts'
import type { WriteError } from '../../rollout/reconcile/cluster-state.ts'
import { safeName } from '../../suc/names.ts'
import type { Caches } from '../watch/caches.ts'

export function stepSubjectOf(
  step: Step,
  action: Action,
  { plans, nodes, jobs, pods }: Pick<Caches, 'plans' | 'nodes' | 'jobs' | 'pods'>,
): Omit<WriteError, 'blocker'> {
  const node = nodes.get(step.about)?.name
  switch (action.is) {
    case 'writePolicyStatus':
      return { plan: undefined, node: undefined }
    case 'writeStatus':
    case 'annotatePlan':
      return { plan: `${action.plan.namespace}/${action.plan.name}`, node: undefined }
    case 'lockKured':
      return { plan: action.plan, node: undefined }
    case 'patchNode':
      return { plan: action.record.work?.plan, node: action.node }
    case 'labelNode':
      return { plan: undefined, node: action.node }
    case 'recheck':
      return { plan: action.plan, node: action.node }
    case 'createPod':
      return subjectFromLabels(action.pod.metadata ?? {})
    case 'createJob':
      return subjectFromLabels(action.job.metadata ?? {})
    case 'deletePod': {
      const pod = pods.get(`${action.pod.namespace}/${action.pod.name}`)
      return pod === undefined
        ? { plan: undefined, node }
        : { ...subjectFromLabels(pod), node: undefined }
    }
    case 'startJob':
    case 'suspendJob':
    case 'expireJob':
    case 'endJob':
    case 'deleteJob': {
      const job = jobs.get(`${action.job.namespace}/${action.job.name}`)
      // A step for a leftover Job does not concern the node that the Job names.
      return node !== undefined || job === undefined
        ? { plan: undefined, node }
        : { ...subjectFromLabels(job), node: undefined }
    }
    default:
      return { plan: undefined, node }
  }

  function subjectFromLabels({ labels = {}, namespace }: Labeled): Omit<WriteError, 'blocker'> {
    // Pull pods and prepare Jobs carry names that are shortened to the length of a label value.
    const isPlan = (name: string) =>
      name === labels[LABEL_PLAN] || safeName(name) === labels[LABEL_OUR_PLAN]
    const isNode = (name: string) =>
      name === labels[LABEL_NODE] || safeName(name) === labels[LABEL_OUR_NODE]
    return {
      plan: plans.list().find((view) => view.namespace === namespace && isPlan(view.name))?.key,
      node: node ?? nodes.list().find((view) => isNode(view.name))?.name,
    }
  }
}

interface Labeled {
  readonly namespace?: string | undefined
  readonly labels?: Readonly<Record<string, string>> | undefined
}
