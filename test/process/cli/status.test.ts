import { expect, test } from '@jest/globals'
import { plansPath } from '../../../src/api/names.ts'
import { NAMESPACE, staticCluster, TIMEOUT_MS } from '../../support/cli/static-cluster.ts'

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

test(
  '-A shows each namespace that has Plans',
  async () => {
    await cluster.addPlan('p')
    await cluster.add({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'other' } })
    await cluster.add({
      apiVersion: 'upgrade.cattle.io/v1',
      kind: 'Plan',
      metadata: { name: 'q', namespace: 'other' },
      spec: { version: 'v1', upgrade: { image: 'busybox' } },
    })

    const [text, json, narrowed] = await Promise.all([
      cluster.drover('status', '-A'),
      cluster.drover('status', '-A', '-o', 'json'),
      cluster.drover('status', '-A', 'p'),
    ])

    expect(text.out).toMatch(/^Namespace other:[^]*^Namespace system-upgrade:/m)
    expect(JSON.parse(json.out).namespaces).toMatchObject([
      { namespace: 'other', plans: [{ name: 'q' }], command: expect.stringContaining('-n other') },
      { namespace: NAMESPACE, plans: [{ name: 'p' }] },
    ])
    expect(narrowed.code).toBe(2)
  },
  TIMEOUT_MS,
)

test.each(['status', 'retry', 'report'])(
  "%s with a node's name lists the Plans",
  async (command) => {
    await cluster.addPlan('servers')
    await cluster.addPlan('agents')

    expect((await cluster.drover(command, 'agent-2')).err).toContain('which has agents, servers')
  },
  TIMEOUT_MS,
)
