import { expect, test } from '@jest/globals'
import { planNodeRetries } from '../../../../src/commands/retry/retry-node.ts'
import { applyChanges } from '../../../../src/operate/actions/apply-changes.ts'
import { createClient } from '../../../../src/kube/client/client.ts'
import { agentPlan, NEW, serverPlan } from '../../../support/controller/harness.ts'
import { MINUTE } from '../../../support/time.ts'
import { type Cluster, createCluster } from './harness.ts'
import { stored } from './rollback-kit.ts'

function retry({ sandbox }: Cluster, node: string): Promise<string[]> {
  const client = createClient(sandbox.process('drover-cli', 'operator'))
  const run = async () => {
    const planned = await planNodeRetries(client, [node], {
      command: 'drover',
      now: sandbox.clock.wall(),
    })
    const messages: string[] = []
    for await (const { message } of applyChanges(client, planned, new AbortController().signal))
      messages.push(message)
    return messages
  }
  return sandbox.finish(run())
}

test('each request retries one node, once', async () => {
  const cluster = await createCluster()
  const agents = ['agent-1', 'agent-2'].map((name) => cluster.sandbox.machines.get(name)!)
  const attempts = () =>
    agents.map(({ name }) => {
      const record = cluster.node(name).metadata.annotations?.['drover.io/node-upgrade'] ?? '{}'
      return JSON.parse(record).past?.['system-upgrade/agent-plan']?.attempts
    })
  for (const { trouble } of agents) trouble.programFailures = 1000
  for (const plan of [serverPlan(), agentPlan()]) await cluster.apply(plan)
  await cluster.wait(() => stored(cluster, 'agent-plan').status?.nodeCounts?.failed === 2)

  expect(await retry(cluster, 'agent-2')).toEqual(['Retry requested for node agent-2.'])
  await cluster.wait(() => false, 60 * MINUTE)
  expect(attempts()).toEqual([1, 2])

  for (const { trouble } of agents) trouble.programFailures = 0
  await retry(cluster, 'agent-2')
  await cluster.wait(() => false, 10 * MINUTE)
  expect([attempts(), agents[1]?.running]).toEqual([[1, undefined], NEW])
  expect(await retry(cluster, 'agent-2')).toEqual([
    'Node agent-2 has not failed. Nothing to retry.',
  ])
})
