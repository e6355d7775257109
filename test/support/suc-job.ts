/**
 * The Job that SUC v0.20 creates for a node: like ours, but with kubectl as an init container, and
 * owned by the Plan.
 */
import type { Plan } from '../../src/api/plan/plan.ts'
import { type JsonObject, stringifyJson } from '../../src/base/json.ts'
import type { Container, Job } from '../../src/kube/objects/types.ts'
import type { JobInput } from '../../src/suc/pod.ts'
import { withMarks } from '../../src/suc/ownership.ts'
import { jobOf, prepareContainer } from '../../src/suc/job.ts'

/** For the version and hash in the Plan's status. */
export function sucJob(plan: Plan, node: JobInput['node'], settings: JobInput['settings']): Job {
  const input: JobInput = {
    plan,
    latestVersion: plan.status.latestVersion,
    latestHash: plan.status.latestHash,
    node,
    settings,
  }
  const job = jobOf(input)
  const { template } = job.spec ?? { template: {} }
  const initContainers = [prepareContainer(input), kubectl(plan, node.name)].filter(
    (container) => container !== undefined,
  )
  const made = withMarks(
    {
      ...job,
      metadata: {
        ...job.metadata,
        ownerReferences: [
          {
            apiVersion: 'upgrade.cattle.io/v1',
            kind: 'Plan',
            name: plan.metadata.name,
            uid: plan.metadata.uid,
            controller: true,
            blockOwnerDeletion: false,
          },
        ],
      },
      spec: {
        ...job.spec,
        template: { ...template, spec: { containers: [], ...template.spec, initContainers } },
      },
    },
    plan,
    settings.name,
  )
  const applied = {
    'objectset.rio.cattle.io/applied': stringifyJson(made as unknown as JsonObject),
  }
  return {
    ...made,
    metadata: { ...made.metadata, annotations: { ...made.metadata?.annotations, ...applied } },
  }
}

/** Drains with SUC's defaults, or else cordons. Undefined when the Plan asks for neither. */
function kubectl({ spec: { cordon, drain } }: Plan, node: string): Container | undefined {
  if (drain === undefined && cordon !== true) return undefined
  const [name, args] =
    drain === undefined
      ? ['cordon', ['cordon', node]]
      : [
          'drain',
          [
            'drain',
            node,
            '--pod-selector',
            '!upgrade.cattle.io/controller',
            '--ignore-daemonsets',
            '--delete-emptydir-data',
            ...(drain.force === true ? ['--force'] : []),
          ],
        ]
  return { name, image: 'rancher/kubectl:v1.30.3', args }
}
