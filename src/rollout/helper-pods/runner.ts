/**
 * Names, finds, creates and deletes helper pods. Such a pod holds its own result, and is deleted by
 * the first reconcile that does not add it to `wantedPods`.
 */
import { createHash } from 'node:crypto'
import { LABEL_CONTROLLER, LABEL_ROLE } from '../../api/names.ts'
import { type HelperRole, helperRoleOf } from '../../api/pods/helpers.ts'
import type { Settings } from '../../base/settings.ts'
import type { Pod, PodSpec } from '../../kube/objects/types.ts'
import { safeName } from '../../suc/names.ts'
import type { NodeView, PodView } from '../reconcile/cluster-state.ts'
import type { Step } from '../reconcile/decision.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'

/** @param identity everything that the result depends on, so that no outdated pod is found */
export function helperPodName(prefix: string, node: NodeView, identity: string): string {
  const id = createHash('sha256').update(identity).digest('hex').slice(0, 10)
  return safeName(prefix, id, 'on', node.name.replaceAll('.', '-'))
}

/** A rejection of the pod is reported as a blocker of the Plan and node that its labels name. */
export function helperPod(
  role: HelperRole,
  metadata: NonNullable<Pod['metadata']>,
  { name, namespace }: Pick<Settings, 'name' | 'namespace'>,
  spec: PodSpec,
): Pod {
  const labels = { ...metadata.labels, [LABEL_ROLE]: role, [LABEL_CONTROLLER]: name }
  return { apiVersion: 'v1', kind: 'Pod', metadata: { ...metadata, namespace, labels }, spec }
}

/** By name, including those that are being deleted. */
export const helperPods = (reconcile: Reconcile): ReadonlyMap<string, PodView> =>
  reconcile.once('helper pods', () => {
    const { pods, settings } = reconcile.cluster
    const helpers = pods.filter(
      (pod) => pod.namespace === settings.namespace && helperRoleOf(pod.labels) !== undefined,
    )
    return new Map(helpers.map((pod) => [pod.name, pod]))
  })

/** Without those that are being deleted. */
export const podsOfRole = (role: HelperRole, reconcile: Reconcile): readonly PodView[] =>
  reconcile.once(`pods of role ${role}`, () =>
    [...helperPods(reconcile).values()].filter(
      ({ labels, deleting }) => labels[LABEL_ROLE] === role && !deleting,
    ),
  )

const stepAbout = (role: string | undefined, name: string): string => `${role} ${name}`

export function createHelperPod(
  pod: Pod,
  reconcile: Reconcile,
  urgency?: Pick<Step, 'canWait'>,
): void {
  const { name = '', labels } = pod.metadata ?? {}
  const about = stepAbout(labels?.[LABEL_ROLE], name)
  reconcile.wantedPods.add(name)
  if (!reconcile.hasStep(about)) reconcile.step(about, [{ is: 'createPod', pod }], urgency)
}

export const creationErrorOf = (role: HelperRole, name: string, { cluster }: Reconcile) =>
  cluster.observed.writeErrors.get(stepAbout(role, name))

export function deleteUnwantedPods(reconcile: Reconcile): void {
  for (const { namespace, name, uid, labels, deleting, pulled } of helperPods(reconcile).values()) {
    if (deleting || reconcile.wantedPods.has(name)) continue
    reconcile.step(
      stepAbout(labels[LABEL_ROLE], name),
      [{ is: 'deletePod', pod: { namespace, name, uid }, graceSeconds: 0 }],
      { canWait: pulled && labels[LABEL_ROLE] === 'pull' },
    )
  }
}
