/** What becomes of a rejected chart's Job depends on the release. The result must not. */
import { expect, test } from '@jest/globals'
import { supervisedCluster } from '../commands/upgrade/rollback-kit.ts'

test.each([
  ['keeps running', 'v1.35.1+rke2r1', 'v1.35.2+rke2r1'],
  ['completes', 'v1.35.5+rke2r1', 'v1.35.6+rke2r1'],
  ['completes and is replaced', 'v1.36.2+rke2r1', 'v1.36.3+rke2r1'],
])(
  'a rejected chart whose Job %s stops the agents, and a rollback repairs it',
  async (_job, from, to) => {
    const cluster = await supervisedCluster({ cluster: { version: from, agents: 1 } })
    cluster.sandbox.releases.set(to, 'rejectedChart')

    const upgrade = await cluster.run(`--to ${to} --yes`)

    expect([upgrade.code, cluster.sandbox.machines.get('agent-1')?.running]).toEqual([3, from])
    expect(cluster.status()).toContain('helm-install-rke2-flannel')

    const { code, out } = await cluster.run('rollback --yes')

    expect([code, cluster.versions()]).toEqual([0, [from]])
    expect(out.slice(out.lastIndexOf('The cluster is back'))).not.toContain('Warning')
  },
)
