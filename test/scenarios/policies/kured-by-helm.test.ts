/** kured installed by its Helm chart: in any namespace, under the release's name. */
import { expect } from '@jest/globals'
import { agents, agentsOnly, MINUTE, story } from '../../support/controller/story.ts'

const ADDRESS = { namespace: 'cattle-system', name: 'reboots-kured' }
const cluster = {
  ...agentsOnly,
  workloads: [{ ...ADDRESS, kind: 'DaemonSet', replicas: 1 } as const],
}

story(
  'DROVER_KURED names the DaemonSet whose lock is held during the rollout',
  { cluster },
  async (s) => {
    const lock = () =>
      s.sandbox.server.peek('daemonsets.apps', ADDRESS.name, ADDRESS.namespace)?.metadata
        .annotations?.['weave.works/kured-node-lock']
    await s.begin('drover-1', { DROVER_KURED: `${ADDRESS.namespace}/${ADDRESS.name}` })
    await s.apply({
      apiVersion: 'drover.io/v1alpha1',
      kind: 'RolloutPolicy',
      metadata: { name: 'careful', namespace: 'system-upgrade' },
      spec: { planNames: ['agents'], coordinate: { kured: true } },
    })
    await s.apply(agents())
    await s.until('a node is taken', () => s.slots().length > 0, 10 * MINUTE)
    expect(lock()).toContain('drover/system-upgrade/')
    await s.until('all is done', () => s.complete('agents'))
    await s.until('the lock is given back', () => lock() === undefined, MINUTE)
  },
)
