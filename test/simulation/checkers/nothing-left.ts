import { drainImpossible } from './excuses.ts'
import type { Checker } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { isDone, selectedBy, type Truth } from './plans.ts'
import { isLive, keyOf, recordOf, type SeenNode, type SeenPod, slotsOf } from './seen.ts'
import { placeOf } from './touch.ts'

/**
 * So soon after its claim, a node is still being taken. Where a drain never ends, that happens
 * again and again. In milliseconds.
 */
const TAKING_MS = 30_000

/**
 * Promise 12, judged at the end. Nothing may remain of the following; nodes that are not healthy
 * are left out.
 *
 * - slots for nodes that are gone, done or untouched
 * - records of live work for a Plan that is gone
 * - in-flight labels without work
 * - pull pods that no Plan or node needs
 * - prepare Jobs and paused apply Jobs of ours
 */
export function nothingLeft(mirror: Mirror, truth: Truth): Checker {
  let checks = 0

  function slots(mono: number): readonly string[] {
    const broken: string[] = []
    for (const plan of mirror.plans.values()) {
      if (plan.metadata.namespace !== truth.namespace) continue
      const key = keyOf(plan.metadata)
      for (const hostname of slotsOf(plan)) {
        checks += 1
        if (mono - (mirror.plan(key).claims.get(hostname)?.mono ?? 0) <= TAKING_MS) continue
        const node = mirror.nodeByHostname(hostname)
        const record = recordOf(node)
        if (node === undefined) broken.push(`${key} holds a slot for ${hostname}, which is gone`)
        else if (isDone(node, plan))
          broken.push(`${key} holds a slot for ${hostname}, which is done`)
        else if (drainImpossible(node, plan, mirror)) continue
        else if (
          record?.work === undefined &&
          record?.past?.[key]?.result !== 'Failed' &&
          truth.well(node.metadata.name)
        )
          broken.push(`${key} holds a slot for ${hostname}, where nothing goes on`)
      }
    }
    return broken
  }

  function nodes(): readonly string[] {
    const broken: string[] = []
    for (const node of mirror.nodes.values()) {
      checks += 1
      const work = recordOf(node)?.work
      const { name, labels } = node.metadata
      if (work === undefined && labels?.['drover.io/in-flight'] !== undefined)
        broken.push(`${name} carries the in-flight label without work`)
      if (
        work !== undefined &&
        mirror.plans.get(work.plan)?.metadata.uid !== work.planUID &&
        truth.well(name)
      )
        broken.push(`${name} carries work of ${work.plan}, which is gone`)
    }
    return broken
  }

  /** The pod has pulled the image in advance for a node that the Plan still has to upgrade. */
  function isOfUse(pod: SeenPod): boolean {
    const plan = mirror.plans.get(
      `${pod.metadata.namespace}/${pod.metadata.labels?.['drover.io/plan']}`,
    )
    const node = mirror.nodes.get(pod.spec?.nodeName ?? '')
    return (
      plan !== undefined &&
      node !== undefined &&
      selectedBy(plan, mirror).includes(node) &&
      !isDone(node, plan)
    )
  }

  const isAwaited = (node: SeenNode): boolean =>
    [...mirror.plans.values()].some(
      (plan) => selectedBy(plan, mirror).includes(node) && !isDone(node, plan),
    )

  function things(): readonly string[] {
    const broken: string[] = []
    for (const pod of mirror.pods.values()) {
      if (pod.metadata.labels?.['drover.io/role'] !== 'pull' || isOfUse(pod)) continue
      checks += 1
      if (truth.well(pod.spec?.nodeName ?? ''))
        broken.push(`pull pod ${pod.metadata.name} was left on ${pod.spec?.nodeName}`)
    }
    for (const { metadata, spec } of mirror.pods.values()) {
      if (metadata.labels?.['drover.io/role'] !== 'prepare-ahead') continue
      checks += 1
      const node = mirror.nodes.get(spec?.nodeName ?? '')
      if (node !== undefined && truth.well(node.metadata.name) && !isAwaited(node))
        broken.push(`pod ${metadata.name} was left on ${node.metadata.name}`)
    }
    for (const job of mirror.jobs.values()) {
      const place = placeOf(job, mirror)
      if (place === undefined || job.metadata.annotations?.['drover.io/attempt'] === undefined)
        continue
      checks += 1
      const work = recordOf(mirror.nodes.get(place.node))?.work
      if (work === undefined && (place.prepares || job.spec.parallelism === 0))
        broken.push(`Job ${job.metadata.name} was left though no work goes on`)
      if (work === undefined && isLive(job))
        broken.push(`Job ${job.metadata.name} still runs though no work goes on`)
    }
    return broken
  }

  return {
    promise: '12 nothing left behind',
    checks: () => checks,
    see: (fact) => (fact.kind === 'end' ? [...slots(fact.mono), ...nodes(), ...things()] : []),
  }
}
