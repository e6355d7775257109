import { once } from 'node:events'
import { expect } from '@jest/globals'
import { NAMESPACE, startCluster } from './cluster.ts'
import { testNeeding } from './needs.ts'

testNeeding('api-server')(
  'on Kubernetes 1.24 the controller exits with code 1, names the minimum version, and takes no Lease',
  async () => {
    const cluster = await startCluster({ kubernetes: '1.24', servers: 0, agents: 0 })
    try {
      const controller = await cluster.controller()
      const [code] = await once(controller.child, 'close', { signal: AbortSignal.timeout(60_000) })
      expect(controller.output()).toContain(
        'error: Kubernetes v1.24.3 is not supported: Drover needs 1.25 or newer',
      )
      expect(code).toBe(1)
      expect(
        (await cluster.api.list(`/apis/coordination.k8s.io/v1/namespaces/${NAMESPACE}/leases`))
          .items,
      ).toEqual([])
    } finally {
      await cluster.stop()
    }
  },
  // Includes the installation of that version.
  12 * 60_000,
)
