/**
 * Most edits of a Plan leave its hash as it is, and a node may run again at a hash that it had
 * before. What was seen then does not count.
 */
import { describe, expect } from '@jest/globals'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import { agents, blocked, NEW, story } from '../../support/controller/story.ts'
import { AGENTS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

const LABEL = 'plan.upgrade.cattle.io/agents'

describe('the same hash', () => {
  story('a corrected upgrade.image is pulled', {}, async (s) => {
    s.sandbox.images.missing.add(`registry.typo/rancher/rke2-upgrade:${NEW.replace('+', '-')}`)
    await s.begin()
    await s.apply(agents({ upgrade: { image: 'registry.typo/rancher/rke2-upgrade' } }))
    await s.until(
      'the hold is shown',
      () => /ImageUnavailable/.test(s.condition('agents', 'Complete')),
      MINUTE,
    )
    await s.patchPlan('agents', { upgrade: { image: 'rancher/rke2-upgrade' } })
    await s.until('all is done', () => s.complete('agents'))
  })

  story('an edit to an image that is missing cordons no further node', {}, async (s) => {
    s.sandbox.images.missing.add(`registry.typo/rancher/rke2-upgrade:${NEW.replace('+', '-')}`)
    await s.begin()
    await s.apply(agents())
    await s.until('the first is upgraded', () =>
      AGENTS.some((node) => s.record(node).work?.startedAt !== undefined && s.runs(node) > 0),
    )
    await s.patchPlan('agents', { upgrade: { image: 'registry.typo/rancher/rke2-upgrade' } })
    await s.wait(20 * MINUTE)
    expect(AGENTS.map((node) => s.cordons(node)).reduce((a, b) => a + b)).toBe(1)
  })

  story('hooks are asked when a node is run again by removing its label', {}, async (s) => {
    s.sandbox.programs.set('os-patch', () => Promise.resolve(0))
    await s.begin()
    await s.apply(
      rolloutPolicy({ hooks: { before: [{ name: 'cmdb', ackAnnotation: 'example.com/ready' }] } }),
    )
    await s.apply(
      agents({
        upgrade: { image: 'os-patch' },
        version: 'v7',
        nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'agent-1' } },
      }),
    )
    const request = () => s.node('agent-1').metadata.annotations?.['drover.io/hook-request']
    await s.until('asked', () => request() !== undefined)
    await s.annotateNode('agent-1', { 'example.com/ready': request()! })
    await s.until('all is done', () => s.complete('agents'))
    expect(s.runs('agent-1')).toBe(1)
    await s.wait(MINUTE)
    await s.patch('/api/v1/nodes/agent-1', { metadata: { labels: { [LABEL]: null } } })
    await s.wait(10 * MINUTE)
    expect([s.runs('agent-1'), s.cordons('agent-1')]).toEqual([1, 1])
  })

  const URL = 'https://channels.example.com/v1-release/channels/stable'
  let latest = NEW
  const outside = {
    ...noOutsideAccess,
    get: async () => ({
      status: 302,
      statusLine: 'HTTP/1.1 302 Found',
      headers: { location: `https://github.com/rancher/rke2/releases/tag/${latest}` },
      body: '',
    }),
  }
  const NEWER = 'v1.33.5+rke2r1'
  const roomy = {
    servers: 1,
    agents: 3,
    machine: (spec: { role: string }) =>
      (spec.role === 'server' ? { ...spec, version: NEWER } : spec) as never,
  }
  story(
    'when the pin on an older version is removed, the release that it was to avoid is not installed',
    { cluster: roomy, outside },
    async (s) => {
      await s.begin()
      await s.apply(
        agents({ version: undefined, channel: URL }, { 'drover.io/paused': 'v1.33.4 is bad' }),
      )
      await s.until('resolved', () => s.hash() !== '')
      await s.patchPlan('agents', { version: 'v1.33.3+rke2r1' })
      await s.annotatePlan('agents', { 'drover.io/paused': null })
      await s.until('complete at the pin', () => s.complete('agents'))
      latest = NEWER
      // Less than the polling interval, so the answer from before the pin has not expired.
      await s.wait(5 * MINUTE)
      await s.patchPlan('agents', { version: null })
      await s.wait(30 * SECOND)
      await s.until(
        'complete at the channel',
        () =>
          s.complete('agents') &&
          AGENTS.every((node) => s.node(node).status.nodeInfo.kubeletVersion === NEWER),
        60 * MINUTE,
      )
      const replaced = AGENTS.map((node) =>
        (s.sandbox.machines.get(node)?.timeline ?? [])
          .filter(({ what }) => what === 'replaced')
          .map(({ detail }) => detail),
      )
      expect(replaced).toEqual([[NEWER], [NEWER], [NEWER]])
    },
  )

  story(
    'a Plan that is made anew after a failure, while the controller is away, tries the node again',
    { cluster: blocked },
    async (s) => {
      await s.begin()
      const nodeSelector = { matchLabels: { 'kubernetes.io/hostname': 'agent-1' } }
      const plan = agents({ cordon: false, drain: { force: true, timeout: '2m' }, nodeSelector })
      await s.apply(plan)
      await s.until(
        'failed',
        () => s.record('agent-1').past?.['system-upgrade/agents'] !== undefined,
      )
      await s.wait(MINUTE)
      s.crash()
      await s.remove('/apis/upgrade.cattle.io/v1/namespaces/system-upgrade/plans/agents')
      await s.apply(plan)
      await s.begin('drover-2')
      await s.wait(20 * MINUTE)
      expect(s.cordons('agent-1')).toBe(2)
    },
  )
})

const secret = (text: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'config', namespace: 'system-upgrade' },
  data: { a: Buffer.from(text).toString('base64') },
})

story(
  'a failed run at the version that the node had before is not taken for an upgrade',
  {},
  async (s) => {
    await s.begin()
    await s.apply(secret('one'))
    await s.apply(agents({ secrets: [{ name: 'config', path: '/x' }] }))
    await s.until('all is done', () => s.complete('agents'))
    const hash = s.hash()
    for (const machine of s.sandbox.machines.values()) machine.trouble.programFailures = 1000
    await s.patch('/api/v1/namespaces/system-upgrade/secrets/config', secret('two'))
    await s.until('a new hash', () => s.hash() !== hash)
    await s.wait(120 * MINUTE)
    expect(AGENTS.filter((node) => s.label(node) === s.hash())).toEqual([])
    expect(s.condition('agents', 'Complete')).toMatch(/JobFailed/)
  },
)
