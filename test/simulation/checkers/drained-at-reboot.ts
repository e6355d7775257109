import { type Checker, type HistoryWrite, type Reboot, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { knownVersions } from './plans.ts'
import { isEvictable, ruleOf } from './policy-drain.ts'
import type { SeenPolicy } from './policy-seen.ts'
import {
  isCordoned,
  recordOf,
  type SeenNode,
  type SeenPlan,
  type SeenPod,
  selects,
} from './seen.ts'
import { touchesOf } from './touch.ts'
import { type Witness, witnessing } from './witness.ts'

/** An apply Job of a Plan with `drain`, and what applied when it started. */
interface Start {
  readonly plan: string
  readonly node: SeenNode
  /** Each version of the Plan and of its policy that the controller may have acted on. */
  readonly versions: readonly SeenPlan[]
  readonly policies: readonly NonNullable<SeenPolicy['spec']>[]
  /** UIDs of the pods that were on the node before its cordon. */
  readonly beforeCordon: ReadonlySet<string>
  /** An operator has uncordoned the node since, or a policy asked for that after a failure. */
  opened: boolean
}

/**
 * When the Job of a Plan with `drain` reboots its machine, at once or after the Job has ended, the
 * node is cordoned and has no pod that the drain covers. `isCovered` lists the pods that may stay.
 * The node may be back in service if:
 *
 * - an operator has uncordoned it, or it has registered again as a new Node;
 * - it has failed under `uncordonOnFailure: Always`;
 * - its Job has ended, and the policy or the Plan says not to wait for a reboot;
 * - its Job has ended, and the machine has already booted since the start, which a controller
 *   cannot tell from the Job's own reboot.
 */
export function drainedAtReboot(mirror: Mirror, witness: Witness = witnessing()): Checker {
  /** By Job UID. */
  const starts = new Map<string, Start>()
  /** The pods that each node had when it was last cordoned, by node UID. */
  const atCordon = new Map<string, ReadonlySet<string>>()
  let checks = 0

  const podsOn = ({ metadata }: SeenNode): readonly SeenPod[] =>
    [...mirror.pods.values()].filter((pod) => pod.spec?.nodeName === metadata.name)

  function noteStart(node: SeenNode, mono: number): void {
    const { plan = '', jobUID = '' } = recordOf(node)?.work ?? {}
    const versions = knownVersions(mirror, plan, mirror.policies.known(mono))
    if (versions.length === 0 || versions.some(({ spec }) => spec.drain === undefined)) return
    const rules = versions.flatMap((version) => mirror.policies.rules(version, mono))
    const policies = rules.flatMap((rule) =>
      rule.kind === 'policy' ? [rule.policy.spec ?? {}] : [],
    )
    starts.set(jobUID, {
      plan,
      node,
      versions,
      policies,
      beforeCordon: atCordon.get(node.metadata.uid) ?? new Set(),
      opened: false,
    })
  }

  function noteCordon(write: HistoryWrite, before: SeenNode | undefined, after: SeenNode): void {
    const { uid } = after.metadata
    if (isCordoned(after) && !isCordoned(before))
      atCordon.set(uid, new Set(podsOn(after).map(({ metadata }) => metadata.uid)))
    if (isCordoned(after) || !isCordoned(before)) return
    for (const start of starts.values()) {
      if (start.node.metadata.uid !== uid) continue
      const failed = recordOf(after)?.past?.[start.plan]?.result === 'Failed'
      const always = start.policies.some(({ failure }) => failure?.uncordonOnFailure === 'Always')
      if (whoIs(write.user) === 'person' || (failed && always)) start.opened = true
    }
  }

  function judge({ node: name, job, scheduled }: Reboot): readonly string[] {
    const start = starts.get(job)
    const node = mirror.nodes.get(name)
    if (start === undefined || node?.metadata.uid !== start.node.metadata.uid || start.opened)
      return []
    if (scheduled && !awaitsReboot(start, node)) return []
    checks += 1
    witness.add(`drained node rebooted ${scheduled ? 'after' : 'during'} its Job`)
    const left = podsOn(node).filter((pod) => isCovered(pod, start))
    const what = `${name} is rebooted by ${start.plan}`
    return [
      ...(isCordoned(node) ? [] : [`${what} while it is not cordoned`]),
      ...(left.length === 0
        ? []
        : [
            `${what} with pods that its drain covers: ${left.map(({ metadata }) => metadata.name).join(', ')}`,
          ]),
    ]
  }

  return {
    promise: '10 drained at reboot',
    checks: () => checks,
    see(fact) {
      if (fact.kind === 'reboot') return judge(fact)
      if (fact.kind !== 'write' || fact.write.ref.resource !== 'nodes' || !took(fact.write))
        return []
      const { write } = fact
      const [before, after] = [write.before, write.after] as readonly (SeenNode | undefined)[]
      if (after === undefined) return []
      noteCordon(write, before, after)
      if (touchesOf(write, mirror).some(({ what }) => what === 'begin'))
        noteStart(after, write.mono)
      return []
    },
  }
}

function awaitsReboot({ node: atStart, versions, policies }: Start, node: SeenNode): boolean {
  if (policies.some(({ verify }) => verify?.reboot === 'Off')) return false
  if (versions.some(({ metadata }) => metadata.annotations?.['drover.io/reboots'] === 'false'))
    return false
  return node.status?.nodeInfo?.bootID === atStart.status?.nodeInfo?.bootID
}

/** Returns true for a pod that the drain had to remove, or that the cordon had to keep away. */
function isCovered(pod: SeenPod, { versions, policies, beforeCordon }: Start): boolean {
  const { uid, labels = {}, deletionTimestamp } = pod.metadata
  if (!isEvictable(pod) || (!beforeCordon.has(uid) && toleratesCordon(pod))) return false
  const leftByPlan = versions.some(
    ({ spec: { drain } }) =>
      !selects(drain?.podSelector ?? {}, labels) ||
      (deletionTimestamp !== undefined && drain?.skipWaitForDeleteTimeout !== undefined),
  )
  // policy-drain.ts checks that Proceed leaves only pods whose eviction was refused until the
  // timeout.
  const leftByPolicy = policies.some(
    ({ drain = {} }) =>
      ruleOf(drain, pod)?.behavior === 'Skip' ||
      (drain.onTimeout === 'Proceed' && beforeCordon.has(uid)),
  )
  return !leftByPlan && !leftByPolicy
}

const toleratesCordon = ({ spec }: SeenPod): boolean =>
  (spec?.tolerations ?? []).some(
    ({ key, operator, effect = 'NoSchedule' }) =>
      effect === 'NoSchedule' &&
      (key === undefined ? operator === 'Exists' : key === 'node.kubernetes.io/unschedulable'),
  )
