/** Functions that stop a rollout at a chosen point. */
import type { Gate, Scenario } from './scenario.ts'
import { deployment, neverDisrupt } from './workloads.ts'

/**
 * Starts a drain that a PodDisruptionBudget blocks, until `freeDrain` is called. Returns the node.
 */
export async function hangInDrain(
  s: Scenario,
  spec: object = {},
  metadata: object = {},
): Promise<string> {
  await s.workload(deployment(s.id, s.nodes.length), neverDisrupt())
  await s.until('the workload is everywhere', async () => {
    const running = (await s.pods()).filter((pod) => pod.status?.phase === 'Running')
    return new Set(running.map((pod) => pod.spec?.nodeName)).size === s.nodes.length
  })
  await s.apply({ drain: { force: true }, ...spec }, metadata)
  const node = await s.taken()
  await s.until('the drain hangs', async () =>
    /^Draining: .*PodDisruptionBudget/.test(await s.status(node)),
  )
  return node
}

export async function freeDrain(s: Scenario): Promise<void> {
  await s.kubectl('--namespace', s.id, 'delete', 'poddisruptionbudget', '--all')
}

/** Starts an upgrade that waits in its container until the gate is opened. Returns the node. */
export async function hangInUpgrade(s: Scenario, gate: Gate, spec: object = {}): Promise<string> {
  await s.apply({ upgrade: { image: gate.image }, ...spec })
  await s.until('an upgrade runs', () => gate.entered.length > 0)
  return gate.entered[0] as string
}

/** All machines except one. */
export const without = (s: Scenario, node: string): readonly string[] =>
  s.nodes.filter((name) => name !== node)
