/** `drover retry` and `drover logs` without a name. */
import { expect, jest, test } from '@jest/globals'
import { recordOf } from '../../../src/rollout/public/state.ts'
import { staticCluster, TIMEOUT_MS } from '../../support/cli/static-cluster.ts'
import { aFailed, aPlan } from '../../support/rollout/build.ts'

jest.setTimeout(TIMEOUT_MS)
const cluster = staticCluster()
const metadataOf = (name: string) => cluster.sandbox().server.peek('nodes', name)?.metadata
const isRetried = (name: string) => metadataOf(name)?.annotations?.['drover.io/retry'] !== undefined

async function addFailed(name: string, plan: string): Promise<void> {
  await cluster.addNode(name)
  const record = recordOf(aFailed(aPlan(plan), name, { log: `log of ${name}` }))
  const text = JSON.stringify(record).replace(`uid-${name}`, metadataOf(name)?.uid ?? '')
  await cluster.patch(`/api/v1/nodes/${name}`, {
    metadata: { annotations: { 'drover.io/node-upgrade': text } },
  })
}

const refusal = (text: string) => ({ code: 2, out: '', err: expect.stringContaining(text) })

test('the only failed node is meant', async () => {
  await cluster.addNode('a')
  await addFailed('b', 'p')

  expect((await cluster.drover('logs')).out).toContain('log of b')
  expect(await cluster.drover('retry', '--yes')).toMatchObject({ code: 0 })
  expect(['a', 'b'].filter(isRetried)).toEqual(['b'])
})

test('several failed nodes are listed, unless --plan leaves one', async () => {
  await addFailed('a', 'p')
  await addFailed('b', 'q')

  for (const command of ['logs', 'retry'])
    expect(await cluster.drover(command, '--yes')).toEqual(
      refusal('2 nodes have failed: a (Plan p), b (Plan q)'),
    )
  expect(['a', 'b'].filter(isRetried)).toEqual([])
  expect((await cluster.drover('logs', '--plan', 'q')).out).toContain('log of b')
})

test.each([
  [['logs', '-n', 'other'], 'a node name is required, because no node has failed'],
  [['retry', '-n', 'other'], 'a Plan name or --node is required, because no node has failed'],
  [['retry', '--context', 'missing'], 'missing'],
])('%j exits with 2', async (argv, text) => {
  await addFailed('a', 'p')

  expect(await cluster.drover(...argv)).toEqual(refusal(text))
})
