import { getEventListeners } from 'node:events'
import { expect, test } from '@jest/globals'
import { createSandbox } from '../../../../src/sandbox/cluster.ts'
import { apply, standardCluster } from '../../../../src/sandbox/standard-cluster.ts'

const RUNS = 4
const POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'crashing', namespace: 'default' },
  spec: { nodeName: 'server-1', containers: [{ name: 'main', image: 'example.com/crashing:1' }] },
}

test('a container that crashes leaves no listener on its pod', async () => {
  const listenersAtStart: (number | undefined)[] = []
  const sandbox = createSandbox({})
  sandbox.programs.set('example.com/crashing', async (_pod, _machine, { sigkill }) => {
    listenersAtStart.push(sigkill && getEventListeners(sigkill, 'abort').length)
    return 1
  })
  try {
    await standardCluster(sandbox, { servers: 1, agents: 0 })
    await sandbox.finish(apply(sandbox, POD))

    await sandbox.run(() => listenersAtStart.length === RUNS, 600_000)

    expect(listenersAtStart).toEqual([0, 0, 0, 0])
  } finally {
    await sandbox.stop()
  }
})

test('the back-off starts again after a run of more than ten minutes', async () => {
  const startSeconds: number[] = []
  const sandbox = createSandbox({})
  sandbox.programs.set('example.com/crashing', async (_pod, _machine, { clock }) => {
    startSeconds.push(clock.mono() / 1000)
    if (startSeconds.length === 3) await clock.sleep(601_000)
    return 1
  })
  try {
    await standardCluster(sandbox, { servers: 1, agents: 0 })
    await sandbox.finish(apply(sandbox, POD))

    await sandbox.run(() => startSeconds.length === RUNS, 900_000)

    const [first = 0] = startSeconds
    expect(startSeconds.map((at) => Math.round(at - first))).toEqual([0, 10, 30, 641])
  } finally {
    await sandbox.stop()
  }
})
