/** Names what the drains of a patch would cost, and the flag that avoids them. */
import { upToFive } from '../../base/text.ts'
import type { Finding } from '../check/result.ts'
import { drainsAnyNode } from '../../operate/planning/in-place.ts'
import type { UpgradeProposal } from '../../operate/planning/propose.ts'

const COSTS: Readonly<Record<string, (finding: Finding) => boolean>> = {
  interrupt: ({ code, severity }) =>
    code === 'WorkloadInterrupted' || (code === 'WorkloadCannotMove' && severity !== 'info'),
  delete: ({ code }) => code === 'PodWithoutController',
  'delete the emptyDir data of': ({ code }) => code === 'EmptyDirData',
  'be blocked by': ({ check, severity }) => check === 'drain' && severity === 'error',
}

/** Empty if the drains cost nothing, or if the flag would not avoid all of them. */
export function inPlaceSuggestion(
  { changes, target }: Pick<UpgradeProposal, 'changes' | 'target'>,
  findings: readonly Finding[],
): string[] {
  if (target.rollback !== undefined) return []
  if (drainsAnyNode(changes, { ...target, inPlace: true })) return []
  const costs = Object.entries(COSTS).flatMap(([verb, applies]) => {
    const names = findings.filter(applies).flatMap(({ object }) => object?.replace('/', ' ') ?? [])
    return names.length === 0 ? [] : `${verb} ${upToFive([...new Set(names)])}`
  })
  if (costs.length === 0) return []
  return [
    `The drains would ${costs.join(', and ')}. A patch needs no drain: add --in-place to leave all pods running.`,
  ]
}
