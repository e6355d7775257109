/** What a worker says about itself must not keep the other nodes from going back. */
import { compareToTarget, parseVersion } from '../../api/releases/version.ts'
import { releaseUndoneBy, type RollbackStep } from '../../api/state/rollback-request.ts'
import { boundedText, isLabeledServer, type NodeView } from '../../rollout/public/state.ts'
import type { PlanChange } from '../../operate/planning/propose.ts'
import type { SkippedWorker } from '../../operate/planning/target.ts'

/** The labeled servers, or all nodes if the servers have no Node objects. */
export const decidingNodes = (nodes: readonly NodeView[]): readonly NodeView[] =>
  nodes.some(isLabeledServer) ? nodes.filter(isLabeledServer) : nodes

/** The workers that the controller will refuse to roll back. */
export const oddWorkers = (changes: readonly PlanChange[], step: RollbackStep): SkippedWorker[] =>
  changes.flatMap((change) =>
    change.nodes.flatMap((node) => {
      const why = isLabeledServer(node) ? undefined : oddityOf(node, change, step)
      return why === undefined ? [] : { name: node.name, why }
    }),
  )

function oddityOf(node: NodeView, { rules }: PlanChange, step: RollbackStep): string | undefined {
  const { provisioner, kubeletVersion, record } = node
  if (provisioner !== undefined && rules.managedElsewhere !== 'Ignore')
    return `says that ${provisioner} manages it`
  if (record?.is === 'Failed') return 'has a record that cannot be read'
  if (releaseUndoneBy(step, kubeletVersion) !== undefined) return undefined
  const isOwnDistribution = parseVersion(kubeletVersion)?.distribution === step.to.distribution
  if (isOwnDistribution && compareToTarget(kubeletVersion, step.to.text) !== 1) return undefined
  return `reports the version ${JSON.stringify(boundedText(kubeletVersion))}`
}
