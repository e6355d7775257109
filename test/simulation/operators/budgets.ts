/** A team adds a budget that allows no eviction, and the operator does what Drover prints. */
import { workloadObjects, type WorkloadSpec } from '../../../src/sandbox/standard-cluster.ts'
import { isMachineUnwell, type OperatedCluster } from './cluster.ts'
import type { FinishedCommand, OperatorCommand } from './commands.ts'
import { hasFailingJobs } from './events.ts'
import { plansMarked } from './plans.ts'
import { serversRelease } from './releases.ts'
import { isUnfinished } from './requests.ts'
import { addPatches } from './versions.ts'

const BUDGET = 'PodDisruptionBudget default/shop'
const FIX = new RegExp(`${BUDGET} .*? Fix: ([^.]*)`)

const STRICT_BUDGETS = [
  { replicas: 1, minAvailable: 1 },
  { replicas: 2, minAvailable: '60%' },
  { replicas: 2, minAvailable: 3 },
  { replicas: 2, minAvailable: '100%' },
  { replicas: 2, maxUnavailable: 0 },
]

/** Nothing else would keep a patch upgrade from finishing soon. */
export const isReadyForPatch = (cluster: OperatedCluster): boolean =>
  !cluster.followsChannel &&
  !cluster.hasWindows &&
  !isUnfinished(cluster) &&
  plansMarked(cluster.sandbox, 'paused').length === 0 &&
  !cluster.machines().some((machine) => isMachineUnwell(machine) || hasFailingJobs(machine))

export async function deployWithStrictBudget(cluster: OperatedCluster): Promise<WorkloadSpec> {
  const budget = cluster.dice.pick(STRICT_BUDGETS)
  // It may run on a server, because many clusters have only one agent.
  const template = { tolerations: [{ key: 'CriticalAddonsOnly', operator: 'Exists' }] }
  const workload = { name: 'shop', graceSeconds: 1, template, ...budget }
  cluster.note(`a team deploys shop with ${JSON.stringify(budget)}`)
  for (const object of workloadObjects(workload)) await cluster.apply(object)
  await cluster.wait(10)
  return workload
}

export function upgradeToGoodPatch(cluster: OperatedCluster): OperatorCommand {
  let version = addPatches(serversRelease(cluster), 1)
  while (cluster.published.includes(version)) version = addPatches(version, 1)
  cluster.published.push(version)
  return { verb: 'upgrade', args: ['--to', version] }
}

const unwrapped = ({ screen }: FinishedCommand): string => screen.replaceAll(/\s+/g, ' ')

export const isStoppedByBudget = (command: FinishedCommand): boolean =>
  command.code !== 0 && unwrapped(command).includes(BUDGET)

/** Takes the first remedy that the command has printed. False if it has printed none. */
export async function changeBudgetAsAdvised(
  cluster: OperatedCluster,
  { replicas }: WorkloadSpec,
  command: FinishedCommand,
): Promise<boolean> {
  const [, fix = ''] = FIX.exec(unwrapped(command)) ?? []
  const [, maxUnavailable] = /set maxUnavailable to (\d+), without minAvailable/.exec(fix) ?? []
  const [, minAvailable] = /set minAvailable to (\d+)/.exec(fix) ?? []
  if (fix.startsWith('Add a replica'))
    await cluster.patch('/apis/apps/v1/namespaces/default/deployments/shop', {
      spec: { replicas: replicas + 1 },
    })
  else if (maxUnavailable !== undefined)
    await cluster.patch('/apis/policy/v1/namespaces/default/poddisruptionbudgets/shop', {
      spec: { maxUnavailable: Number(maxUnavailable), minAvailable: null },
    })
  else if (minAvailable !== undefined)
    await cluster.patch('/apis/policy/v1/namespaces/default/poddisruptionbudgets/shop', {
      spec: { minAvailable: Number(minAvailable) },
    })
  else return false
  cluster.note(`the operator follows the advice: ${fix}`)
  await cluster.wait(10)
  return true
}
