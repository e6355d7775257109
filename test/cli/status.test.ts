import { expect, test } from '@jest/globals'
import { plansPath } from '../../src/api/names.ts'
import { NAMESPACE, staticCluster, TIMEOUT_MS } from './static-cluster.ts'

const cluster = staticCluster()

test(
  'a complete Plan gives exit code 3 while the cluster is degraded, also in a watch',
  async () => {
    const since = '2026-03-02T11:00:00Z'
    const report = (state: string) =>
      cluster.patch(`${plansPath(NAMESPACE)}/p/status`, {
        status: {
          observedGeneration: 1,
          conditions: [{ type: 'Complete', status: 'True' }],
          health: { state, since },
        },
      })
    const codeOf = async (...flags: string[]) => (await cluster.drover('status', ...flags)).code
    await cluster.addPlan('p')
    await report('Degraded')
    const codes = [codeOf(), codeOf('--exit-code'), codeOf('--exit-code', '--watch')]
    expect(await Promise.all(codes)).toEqual([0, 3, 3])
    await report('Healthy')
    expect(await codeOf('--exit-code', '--watch')).toBe(0)
  },
  TIMEOUT_MS,
)
