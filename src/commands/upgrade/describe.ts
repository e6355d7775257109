/** The fields of the confirmation of `drover upgrade`. */
import { OPERATIONS } from '../../api/plan/operations.ts'
import { compareVersions, parseVersion, runsExactly } from '../../api/releases/version.ts'
import { withoutPassword } from '../../base/url.ts'
import type { LabeledRow } from '../../cli/terminal/rows.ts'
import { isLabeledServer } from '../../rollout/public/state.ts'
import type { UpgradeContext } from '../../operate/execution/carry-out.ts'
import { consequences, drainSetting } from '../../operate/execution/describe.ts'
import {
  type ChangingNodes,
  changingNodesRows,
  settingRows,
} from '../../operate/execution/describe-nodes.ts'
import { stepsAhead } from '../../operate/planning/describe-path.ts'
import { asConcerns, type Confirmation } from './confirmation.ts'
import type { Preview } from './preview.ts'

export function upgradeConfirmation(context: UpgradeContext, preview: Preview): Confirmation {
  const { proposal, inventory, session } = context
  const { changes, target } = proposal
  const steps = stepsAhead(proposal, inventory).map(({ version }) => version.text)
  const changing = changes.map((change): ChangingNodes => {
    const pods = drainSetting(change, target)
    return {
      plan: change.plan,
      nodes: change.nodes.filter((node) => !runsExactly(node.kubeletVersion, target.version.text)),
      pods: pods === 'drain' && steps.length > 0 ? 'drain in each step' : pods,
    }
  })
  const channel: LabeledRow[] =
    target.channel === undefined ? [] : [['Channel', withoutPassword(target.channel)]]
  return {
    operation: OPERATIONS.upgrade,
    path: [...originOf(changing, steps), ...steps, target.version.text],
    rows: [
      ...changingNodesRows(changing, inventory.nodes),
      ...channel,
      ...settingRows(proposal),
      ...preview.rows,
    ],
    concerns: [...asConcerns(consequences(proposal, inventory, session)), ...preview.concerns],
    isOneWay: preview.isOneWay,
  }
}

/** The oldest release of the servers, or that of the agents if they go first or alone. */
function originOf(changing: readonly ChangingNodes[], [firstStep]: readonly string[]): string[] {
  const nodes = changing.flatMap((part) => part.nodes)
  const servers = nodes.filter((node) => isLabeledServer(node) && node.kubeletVersion !== firstStep)
  const [oldest] = (servers.length > 0 ? servers : nodes)
    .flatMap(({ kubeletVersion }) => parseVersion(kubeletVersion) ?? [])
    .toSorted(compareVersions)
  return oldest === undefined || oldest.text === firstStep ? [] : [oldest.text]
}
