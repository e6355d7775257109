/** kured installed by its Helm chart: in any namespace, under the release's name. */
import { expect } from '@jest/globals'
import { agents, agentsOnly, story } from '../../support/controller/story.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'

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
    await s.apply(rolloutPolicy({ planNames: ['agents'], coordinate: { kured: true } }, 'careful'))
    await s.apply(agents())
    await s.until('a node is taken', () => s.slots().length > 0, 10 * MINUTE)
    expect(lock()).toContain('drover/system-upgrade/')
    await s.until('all is done', () => s.complete('agents'))
    await s.until('the lock is given back', () => lock() === undefined, MINUTE)
  },
)
