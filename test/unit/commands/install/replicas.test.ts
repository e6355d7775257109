import { expect, test } from '@jest/globals'
import { leaderAmong } from '../../../../src/commands/install/replicas.ts'

test("on the host's network, the leader is the pod on the node that the Lease names", () => {
  const pods = ['server-1', 'server-2'].map((nodeName) => ({
    spec: { hostNetwork: true, nodeName, containers: [] },
  }))

  expect(leaderAmong({ pods, holder: 'server-2_x' })).toBe(pods[1])
})
