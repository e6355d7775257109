import { createHash } from 'node:crypto'
import { planCRD } from '../../src/api/plan/crd.ts'
import { policyCRD } from '../../src/api/policy/crd-policy.ts'
import type { JsonObject } from '../../src/base/json.ts'
import type { Sandbox } from '../../src/sandbox/cluster.ts'
import { apply, type ApplyObject, standardCluster } from '../../src/sandbox/standard-cluster.ts'
import { MINUTE } from '../support/time.ts'
import { batchJob } from './batches.ts'
import { type Selector, selects } from './checkers/seen.ts'
import { NAMESPACE, type Scenario } from './scenario.ts'
import { controllerDeployment } from './supervision.ts'
import { surroundingObjects } from './surroundings.ts'
import { switchOff } from './switched-off.ts'

/**
 * Creates machines, workloads, Secrets, CRDs and policies, and lets time pass until all of them
 * exist.
 */
export async function buildCluster(sandbox: Sandbox, scenario: Scenario): Promise<void> {
  const servers = scenario.machines.filter((spec) => spec.role === 'server')
  const agents = scenario.machines.filter((spec) => spec.role === 'agent')
  const byName = new Map(scenario.machines.map((spec) => [spec.name, spec]))
  await standardCluster(sandbox, {
    servers: servers.length,
    agents: agents.length,
    serverName: (i) => servers[i - 1]?.name ?? `server-${i}`,
    agentName: (i) => agents[i - 1]?.name ?? `agent-${i}`,
    workloads: scenario.workloads,
    machine: (spec) => ({ ...spec, ...byName.get(spec.name) }),
  })
  const controllerNode = scenario.env['SYSTEM_UPGRADE_CONTROLLER_NODE_NAME']
  const objects: readonly ApplyObject[] = [
    planCRD as unknown as ApplyObject,
    policyCRD as unknown as ApplyObject,
    ...scenario.secrets.map(secret),
    ...scenario.batches.map(batchJob),
    ...surroundingObjects(scenario.surroundings),
    ...(scenario.policies as unknown as readonly ApplyObject[]),
    ...(controllerNode === undefined ? [] : [controllerDeployment(controllerNode)]),
    ...(scenario.elsewhere ?? []),
  ]
  await finish(sandbox, async () => {
    for (const object of objects) await apply(sandbox, object)
    if (scenario.leftovers.length > 0) await leaveBehind(sandbox, scenario)
  })
  await switchOff(sandbox, scenario)
}

async function finish(sandbox: Sandbox, work: () => Promise<void>): Promise<void> {
  let done = false
  let failure: unknown
  work().then(
    () => {
      done = true
    },
    (error: unknown) => {
      failure = error
    },
  )
  await sandbox.run(() => done || failure !== undefined, MINUTE)
  if (failure !== undefined) throw failure
  if (!done) throw new Error('the cluster could not be filled')
}

/**
 * Leaves what SUC leaves when it is removed and its Jobs have expired: hostnames in `applying`, and
 * cordons.
 */
async function leaveBehind(sandbox: Sandbox, scenario: Scenario): Promise<void> {
  const plan = scenario.plans[0]
  const version = plan?.spec['version']
  if (plan === undefined || typeof version !== 'string' || plan.spec['secrets'] !== undefined)
    return
  const suc = sandbox.as('suc')
  const patch = (path: string, body: JsonObject) =>
    suc.send(
      { method: 'PATCH', path, body, contentType: 'application/merge-patch+json' },
      new AbortController().signal,
    )
  const left = scenario.leftovers.flatMap((index) => {
    const name = scenario.machines[index]?.name ?? ''
    const labels = sandbox.server.peek('nodes', name)?.metadata.labels ?? {}
    return selects(plan.spec['nodeSelector'] as Selector | undefined, labels) ? [name] : []
  })
  await apply(sandbox, plan)
  const account = plan.spec['serviceAccountName']
  const latestVersion = version.replace('+', '-')
  // The hash that SUC computes for a Plan without Secrets or an image digest.
  const latestHash = createHash('sha224')
    .update(latestVersion + (typeof account === 'string' ? account : ''))
    .digest('hex')
  await patch(
    `/apis/upgrade.cattle.io/v1/namespaces/${NAMESPACE}/plans/${plan.metadata.name}/status`,
    {
      status: { applying: left, latestVersion, latestHash },
    },
  )
  if (plan.spec['cordon'] !== true && plan.spec['drain'] === undefined) return
  for (const name of left) await patch(`/api/v1/nodes/${name}`, { spec: { unschedulable: true } })
}

function secret(name: string): ApplyObject {
  const object = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, namespace: NAMESPACE },
    type: 'Opaque',
    data: { token: 'YQ==' },
  }
  return object
}
