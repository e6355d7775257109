/**
 * A short `--to` takes the last public revision. But a mirror in the nodes' registries.yaml, which
 * the API does not show, may have only the later one that the channel names.
 */
import { isBlocked } from '../../api/policy/release.ts'
import { createClient } from '../../kube/client/client.ts'
import {
  printText,
  type UpgradeContext,
  type UpgradeResult,
} from '../../operate/execution/carry-out.ts'
import { writePlans } from '../../operate/execution/write.ts'
import { type Inventory, readInventory } from '../../operate/planning/inventory.ts'
import { exactStep } from '../../operate/planning/steps.ts'
import { isBehind, type Target } from '../../operate/planning/target.ts'

export interface UpgradeAttempt {
  readonly context: UpgradeContext
  readonly result: UpgradeResult
}

/**
 * Tries the channel's revision if an unattended upgrade has stalled for lack of the public one. If
 * that cannot be pulled either, the Plans wait for the public one again.
 */
export async function orNamedRevision(
  first: UpgradeAttempt,
  attempt: (target: Target, inventory: Inventory) => Promise<UpgradeAttempt>,
): Promise<UpgradeAttempt> {
  const { context, result } = first
  const { process, settings, flags } = context.session
  const named = namedRevisionOf(context)
  if (named === undefined || result.outcome !== 'Stalled' || !flags['yes']) return first
  const client = createClient(process, { signal: context.signal })
  const before = await readInventory(client, settings.namespace)
  if (!lacksImage(context, before)) return first

  const missing = context.proposal.target.version.text
  printText(context, ['', `The servers cannot pull ${missing}. Trying ${named.version.text}.`])
  const second = await attempt(named, before)
  if (second.result.outcome === 'CheckFailed') return first
  if (second.result.outcome !== 'Stalled' && second.result.outcome !== 'TimedOut') return second
  const after = await readInventory(client, settings.namespace)
  if (!lacksImage(second.context, after)) return second

  await writePlans(createClient(process), context.proposeAgain(after), ({ plan }) =>
    printText(context, [`Plan ${plan.metadata.name} set back to ${missing}.`]),
  )
  return first
}

/** Steps and image lists were chosen for the public revision, so they rule the other one out. */
function namedRevisionOf({ proposal: { target, changes } }: UpgradeContext): Target | undefined {
  const { version, choices = [], path, images } = target
  const named = choices.find((choice) => choice.version.text === version.text)?.named
  if (named === undefined || named.text === version.text) return undefined
  if (images !== undefined || (path?.steps.length ?? 0) > 0) return undefined
  const isAllowed = changes.every(
    ({ owner, rules }) => owner === undefined && !isBlocked(rules.release, named.text),
  )
  if (!isAllowed) return undefined
  return { version: named, path: { steps: [], target: exactStep(named) }, inPlace: target.inPlace }
}

/** The Plans still have the target, and no server has got it, because its image cannot be pulled. */
function lacksImage(context: UpgradeContext, inventory: Inventory): boolean {
  const { changes, target } = context.proposeAgain(inventory)
  const [servers] = changes
  return (
    servers?.plan.status.leadingHold?.reason === 'ImageUnavailable' &&
    servers.nodes.every((node) => isBehind(node, target)) &&
    changes.every(({ action }) => action === 'none')
  )
}
