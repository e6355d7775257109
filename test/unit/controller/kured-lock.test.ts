/** Reads kured's lock and concurrency from its DaemonSet. */
import { expect, test } from '@jest/globals'
import { DEFAULT_KURED_DAEMONSET } from '../../../src/api/state/kured-lock.ts'
import type { Client } from '../../../src/kube/client/client.ts'
import { readKured } from '../../../src/controller/gather/kured.ts'

const daemonSet = (container: object) => ({
  metadata: {
    uid: 'u',
    resourceVersion: '3',
    annotations: { 'weave.works/kured-node-lock': '{}' },
  },
  spec: { template: { spec: { containers: [{ name: 'kured', ...container }] } } },
})
const read = (object: object) =>
  readKured({ get: () => Promise.resolve(object) } as unknown as Client, DEFAULT_KURED_DAEMONSET)

test.each([
  [{}, 1],
  [{ command: ['/usr/bin/kured', '--concurrency=3'] }, 3],
  [{ args: ['--concurrency', '2', '--period=1m'] }, 2],
  [{ env: [{ name: 'KURED_CONCURRENCY', value: '4' }] }, 4],
  [{ args: ['--concurrency=0'] }, 1],
  [{ args: ['--concurrency=many'] }, 1],
])(
  "kured's concurrency is read from the arguments of its container: %j",
  async (container, owners) => {
    expect(await read(daemonSet(container))).toEqual({
      uid: 'u',
      resourceVersion: '3',
      lock: '{}',
      owners,
    })
  },
)
