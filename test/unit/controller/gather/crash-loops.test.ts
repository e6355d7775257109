import { expect, jest, test } from '@jest/globals'
import { crashLoopsReader } from '../../../../src/controller/gather/crash-loops.ts'
import type { Workload } from '../../../../src/controller/gather/workloads.ts'

const NOW = Date.UTC(2026, 8, 1)
const POLL = { kind: 'addOns', about: '', maxAgeMs: 0, namespaces: ['shop'] } as const
const BASELINE = { ...POLL, isForBaseline: true }
const LOGS: Workload = {
  kind: 'DaemonSet',
  namespace: 'shop',
  name: 'logs',
  desired: 2,
  available: 2,
  updated: undefined,
  surge: 0,
}

const ago = (seconds: number): string => new Date(NOW - seconds * 1000).toISOString()

function readyPod(restartCount: number, ranSeconds = 30, runsSeconds = 5) {
  const owner = { apiVersion: 'apps/v1', kind: 'DaemonSet', name: 'logs', controller: true }
  const state = { running: { startedAt: ago(runsSeconds) } }
  const terminated = { startedAt: ago(runsSeconds + ranSeconds), finishedAt: ago(runsSeconds) }
  return {
    metadata: { namespace: 'shop', ownerReferences: [owner] },
    status: {
      conditions: [{ type: 'Ready', status: 'True' }],
      containerStatuses: [{ restartCount, state, lastState: { terminated } }],
    },
  }
}

function clusterWith(pod: object, endlessPath?: string) {
  const requests: string[] = []
  async function* pages(path: string) {
    const last = path !== endlessPath
    const items = /(v1|shop)\/pods$/.test(path) ? [pod, readyPod(0)] : []
    for (let page = 0; page < (last ? 1 : 1000); page++) {
      requests.push(path)
      yield { first: page === 0, last, items }
    }
  }
  const warn = jest.fn()
  const process = { clock: { wall: () => NOW }, log: { warn } }
  return {
    requests,
    warn,
    read: crashLoopsReader({ client: { pages, skew: () => 0 }, process } as never),
  }
}

test.each([
  ['keeps crashing', readyPod(2), [{ missing: 1, available: 1 }]],
  ['has crashed once', readyPod(1), []],
  ['has far outlasted its last run', readyPod(9, 30, 65), []],
  ['ran for long before its restart', readyPod(9, 600), []],
])('a Ready pod that %s', async (_name, pod, crashLoops) => {
  expect(await clusterWith(pod).read([LOGS], BASELINE)).toMatchObject({ crashLoops })
})

test('pods are listed only for a baseline', async () => {
  const { read, requests } = clusterWith(readyPod(2))
  await read([LOGS], BASELINE)
  expect(await read([LOGS], POLL)).toEqual({
    crashLoops: 'NotRead',
    relapseMs: new Map([['DaemonSet/shop/logs', 300_000]]),
  })
  expect(requests).toEqual(['/api/v1/pods'])
})

test("a tenant's many pods do not hide a crash loop in health.namespaces", async () => {
  const { read, requests, warn } = clusterWith(readyPod(2), '/api/v1/pods')
  expect(await read([LOGS], BASELINE)).toMatchObject({ crashLoops: [{ missing: 1 }] })
  expect(requests).toHaveLength(24)
  expect(warn).toHaveBeenCalledTimes(1)
})
