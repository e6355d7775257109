/**
 * Longhorn and KubeVirt guard their pods by budgets that allow nothing until the node is cordoned.
 */
import { expect } from '@jest/globals'
import { agents, agentsOnly, story, type Story } from '../../support/controller/story.ts'
import { AGENTS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

const MANAGER = { apiVersion: 'longhorn.io/v1beta2', kind: 'InstanceManager' }
const MACHINE = { apiVersion: 'kubevirt.io/v1', kind: 'VirtualMachineInstance' }

const policy = (forecast: string) =>
  rolloutPolicy({ planNames: ['agents'], drain: { forecast } }, 'careful')

/**
 * A pod of that owner on each agent, with a budget of its own that is removed once the node is
 * cordoned.
 */
async function guardPods(s: Story, owner: typeof MANAGER): Promise<void> {
  for (const node of AGENTS) {
    const metadata = { name: `guarded-${node}`, namespace: 'default', labels: { guarded: node } }
    const ownerReferences = [{ ...owner, name: node, uid: `uid-${node}`, controller: true }]
    await s.apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { ...metadata, ownerReferences },
      spec: { nodeName: node, containers: [{ name: 'main', image: 'registry.example/app:1' }] },
    })
    await s.apply({
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata,
      spec: { minAvailable: 1, selector: { matchLabels: { guarded: node } } },
    })
  }
}

for (const [name, owner] of [
  ['Longhorn', MANAGER],
  ['KubeVirt', MACHINE],
] as const) {
  for (const forecast of ['Enforce', 'Warn']) {
    story(
      `drain.forecast ${forecast}: nodes with pods of ${name} are upgraded without a warning`,
      { cluster: agentsOnly },
      async (s) => {
        await guardPods(s, owner)
        await s.begin()
        await s.apply(policy(forecast))
        await s.apply(agents({ drain: {} }))
        for (const _ of AGENTS) {
          const guarded = (node: string) =>
            s.cordoned(node) &&
            s.sandbox.server.peek('poddisruptionbudgets.policy', `guarded-${node}`, 'default') !==
              undefined
          await s.until('a guarded node is cordoned', () => AGENTS.some(guarded))
          // Detaching volumes takes a while.
          await s.wait(3 * MINUTE)
          expect(s.condition('agents', 'Stalled')).toMatch(/^False/)
          await s.remove(
            `/apis/policy/v1/namespaces/default/poddisruptionbudgets/guarded-${AGENTS.find(guarded)}`,
          )
        }
        await s.until('all is done', () => s.complete('agents'), HOUR)
        expect(s.events('DrainForecast')).toEqual([])
      },
    )
  }
}

/** KubeVirt refuses to evict the pod of a hot-plugged disk while its virtual machine runs there. */
const admit = (_user: string, { subresource, name }: { subresource: string; name: string }) =>
  subresource === 'eviction' && name.startsWith('hp-volume-')
    ? { webhook: 'virt-launcher-eviction-interceptor.kubevirt.io', code: 429, message: 'in use' }
    : undefined

story(
  'drain.forecast Enforce: the pod of a hot-plugged disk does not block the cordon that frees it',
  { cluster: agentsOnly, sandbox: { admit } },
  async (s) => {
    await guardPods(s, MACHINE)
    for (const node of AGENTS) {
      const name = `guarded-${node}`
      const uid = s.sandbox.server.peek('pods', name, 'default')?.metadata.uid
      const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name, uid, controller: true }]
      await s.apply({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: `hp-volume-${node}`, namespace: 'default', ownerReferences },
        spec: { nodeName: node, containers: [{ name: 'main', image: 'registry.example/app:1' }] },
      })
    }
    await s.begin()
    await s.apply(policy('Enforce'))
    await s.apply(agents({ drain: {} }))

    await s.until('a node is cordoned', () => AGENTS.some((node) => s.cordoned(node)), 5 * MINUTE)
    expect(s.events('DrainForecast')).toEqual([])
  },
)
