/** What a tenant can name or annotate is not part of the release. */
import { expect } from '@jest/globals'
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import { agents, agentsOnly, calm, story, type Story } from '../../support/controller/story.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'

const OF_CHART = { 'meta.helm.sh/release-name': 'traefik' }
const OF_MANIFEST = { 'objectset.rio.cattle.io/owner-name': 'coredns' }

const LOOKALIKES = [
  ['Deployment', 'default', 'traefik', OF_CHART],
  ['Deployment', 'default', 'coredns', OF_MANIFEST],
  ['DaemonSet', 'default', 'rke2-canal', { 'meta.helm.sh/release-name': 'rke2-canal' }],
  // K3s creates this one for a tenant's Service that is named coredns.
  ['DaemonSet', 'kube-system', 'svclb-coredns-1a2b3c4d', OF_MANIFEST],
] as const

/** As an earlier release did, when it took that workload for the release's. */
function storeIngress(s: Story, id: string): Promise<void> {
  const { annotations } = s.sandbox.server.peek('plans', 'agents', 'system-upgrade')!.metadata
  const state = JSON.parse(annotations!['drover.io/rollout']!)
  state.health.providers = { ingress: id }
  return s.annotatePlan('agents', { 'drover.io/rollout': JSON.stringify(state) })
}

story(
  "a tenant's broken workloads that look like the release's revoke no version",
  { sandbox: calm, cluster: { ...agentsOnly, agents: 1 } },
  async (s) => {
    const status = () => s.plan('agents')?.status as unknown as PlanStatus | undefined
    await s.begin()
    await s.apply(rolloutPolicy({ release: { soak: '2m' } }))
    await s.apply(agents())
    await s.until('the version is qualified', () => status()?.qualified !== undefined)

    s.crash()
    await storeIngress(s, 'Deployment/default/traefik')
    await s.begin('drover-2')

    const image = 'registry.example/missing:1'
    s.sandbox.images.missing.add(image)
    for (const [kind, namespace, name, annotations] of LOOKALIKES) {
      const labels = { app: name }
      await s.apply({
        apiVersion: 'apps/v1',
        kind,
        metadata: { name, namespace, annotations },
        spec: {
          selector: { matchLabels: labels },
          template: { metadata: { labels }, spec: { containers: [{ name, image }] } },
        },
      })
    }
    await s.wait(25 * MINUTE)

    expect(status()?.health?.components).toBeUndefined()
    expect(status()?.qualified?.map(({ revoked }) => revoked)).toEqual([undefined])
  },
)
