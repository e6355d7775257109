/** Checks whether the target's bundled charts would make Helm delete the user's objects. */
import type { ChartChange } from '../../api/bundled-crds.ts'
import { CHART_NAMESPACE, type CrdHazard, crdHazardOf } from '../../api/crd-hazard.ts'
import { crdReport } from '../../api/crd-report.ts'
import { messageOf } from '../../base/errors.ts'
import { readInstalledChart } from '../../controller/gather/bundled-crds.ts'
import type { Client } from '../../kube/client/client.ts'
import { allowsCrdLoss, crdOverride, riskyChanges } from '../../rollout/guards/bundled-crds.ts'
import { isLabeledServer } from '../../rollout/reconcile/node.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'
import type { CheckedUpgrade } from './upgrade.ts'

export async function checkCrds(
  client: Client,
  { to, pending, nodes, reconcile, rolloutOf, intentOf }: CheckedUpgrade,
  kubectl: string | undefined,
): Promise<CheckOutcome> {
  if (to === undefined) return {}
  // After a failure, a server may have the bad release and still report the old one.
  const servers = nodes
    .filter(isLabeledServer)
    .filter((node) => pending.has(node) || rolloutOf(node).rollingBack !== undefined)
  const changes = new Set(
    servers.flatMap((node) =>
      riskyChanges(
        { ...rolloutOf(node), key: intentOf(node).key, plan: intentOf(node).plan },
        node,
        reconcile,
      ),
    ),
  )
  if (changes.size === 0) return {}
  const isAllowed = servers.every((node) => allowsCrdLoss(intentOf(node).plan, to.text))
  const problems: CheckProblem[] = []
  for (const change of changes) {
    const report = crdReport(change, await readHazard(client, change), kubectl)
    if (report === undefined || problems.some(({ message }) => message === report.message)) continue
    const { code, message, fix, commands } = report
    const blocks = report.blocks && !isAllowed
    problems.push({
      code,
      severity: blocks ? 'error' : 'warning',
      object: `HelmChart/${CHART_NAMESPACE}/${change.chart.name}`,
      message,
      fix: blocks ? `${fix} ${crdOverride(to)}` : fix,
      commands,
    })
  }
  return { problems, passed: `the known changes of CRDs in ${to.text} delete no objects` }
}

async function readHazard(client: Client, change: ChartChange): Promise<CrdHazard> {
  try {
    return crdHazardOf(change, await readInstalledChart(client, change))
  } catch (error) {
    return { kind: 'Unreadable', why: messageOf(error) }
  }
}
