import { nodeExcuse, planExcuse } from './excuses.ts'
import type { Checker } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { type Excuse, isDone, plansOf, selectedBy, type Truth } from './plans.ts'
import { isCordoned, keyOf, recordOf, type SeenNode } from './seen.ts'

/**
 * Promise 11, judged at the end, after faults and input changes have stopped and the bounded time
 * is over. Every selected node that nothing holds is done, no node carries a cordon of ours, and no
 * controller writes any more. excuses.ts derives what may hold a node; the reasons that the
 * controller reports do not count.
 */
export function itEnds(
  mirror: Mirror,
  truth: Truth,
  excused: Map<Excuse, number> = new Map(),
): Checker {
  let checks = 0

  /**
   * The node is held and rightly keeps our cordon: before the point of no return, or after a failed
   * attempt whose pods ran (SUC keeps the cordon then, too).
   */
  function waits(node: SeenNode): boolean {
    const record = recordOf(node)
    const key = record?.cordon?.plan ?? ''
    const plan = mirror.plans.get(key)
    const given =
      record?.past?.[key]?.result === 'Failed' ||
      record?.blocked?.[key] !== undefined ||
      record?.work?.plan === key
    if (plan === undefined || !given) return false
    return (
      planExcuse(plan, mirror, truth) !== undefined ||
      nodeExcuse(node, plan, mirror, truth) !== undefined
    )
  }
  return {
    promise: '11 it ends',
    checks: () => checks,
    see(fact) {
      if (fact.kind !== 'end') return []
      const broken: string[] = []
      if (fact.stillWriting)
        broken.push('a controller still writes though nothing changes any more')
      for (const plan of plansOf(mirror, truth)) {
        const held = planExcuse(plan, mirror, truth)
        if (held !== undefined) {
          count(excused, held)
          continue
        }
        for (const node of selectedBy(plan, mirror)) {
          checks += 1
          if (isDone(node, plan)) continue
          const excuse = nodeExcuse(node, plan, mirror, truth)
          if (excuse !== undefined) {
            count(excused, excuse)
            continue
          }
          const past = recordOf(node)?.past?.[keyOf(plan.metadata)]
          const word =
            past === undefined
              ? ''
              : ` (its record says ${past.result} ${past.reason ?? ''}: ${past.message ?? ''})`
          broken.push(
            `${node.metadata.name} is not done by ${keyOf(plan.metadata)} and nothing holds it${word}`,
          )
        }
      }
      for (const node of mirror.nodes.values()) {
        checks += 1
        const byUs = isCordoned(node) && mirror.node(node.metadata.uid).cordon?.by === 'drover'
        if (byUs && truth.well(node.metadata.name) && !waits(node))
          broken.push(`${node.metadata.name} still carries our cordon`)
      }
      return broken
    },
  }
}

function count(excused: Map<Excuse, number>, excuse: Excuse): void {
  excused.set(excuse, (excused.get(excuse) ?? 0) + 1)
}
