/** kured and Drover on the same nodes, with a RolloutPolicy that coordinates them. */
import { describe, expect } from '@jest/globals'
import { releaseAllNodes } from '../../../src/controller/release-all.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import type { ApiObject } from '../../../src/sandbox/server/types.ts'
import { settingsFor } from '../../support/controller/harness.ts'
import { agents, agentsOnly, story, type Story } from '../../support/controller/story.ts'
import { AGENTS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'

const PATH = '/apis/apps/v1/namespaces/kube-system/daemonsets/kured'
const KEY = 'weave.works/kured-node-lock'
const cluster = {
  ...agentsOnly,
  workloads: [{ name: 'kured', namespace: 'kube-system', kind: 'DaemonSet', replicas: 1 } as const],
}
const policy = rolloutPolicy({ planNames: ['agents'], coordinate: { kured: true } }, 'careful')
const lockIn = (object: ApiObject | undefined): { nodeID?: string } | undefined => {
  const text = object?.metadata.annotations?.[KEY]
  return text === undefined ? undefined : (JSON.parse(text) as { nodeID?: string })
}
const holder = (s: Story) =>
  lockIn(s.sandbox.server.peek('daemonsets.apps', 'kured', 'kube-system'))?.nodeID
const setLock = (s: Story, nodeID: string | null) =>
  s.patch(PATH, {
    metadata: {
      annotations: {
        [KEY]:
          nodeID === null
            ? null
            : JSON.stringify({ nodeID, created: '2026-01-01T00:00:00Z', TTL: 0 }),
      },
    },
  })

describe('coordinate.kured', () => {
  story(
    'no node is taken while kured reboots one, and kured then waits until the rollout is over',
    { cluster },
    async (s) => {
      await setLock(s, 'agent-3')
      await s.begin()
      await s.apply(policy)
      await s.apply(agents())
      await s.until(
        'it is reported',
        () =>
          s
            .condition('agents', 'Complete')
            .startsWith('False KuredLocked: waiting for kured to reboot node agent-3'),
        5 * MINUTE,
      )
      await s.wait(HOUR)
      expect([AGENTS.map((node) => s.cordons(node)), holder(s)]).toEqual([[0, 0, 0], 'agent-3'])
      await setLock(s, null)
      let without = 0
      await s.until('all is done', () => {
        if (
          AGENTS.some((node) => s.cordoned(node)) &&
          holder(s) !== 'drover/system-upgrade/system-upgrade-controller'
        )
          without++
        return s.complete('agents')
      })
      expect(without).toBe(0)
      await s.until('the lock is given back', () => holder(s) === undefined, MINUTE)
      const before = s.writes({ resource: 'daemonsets' }).length
      await s.wait(HOUR)
      expect(s.writes({ resource: 'daemonsets' })).toHaveLength(before)
    },
  )

  story('the lock of a leader that dies is released by the next one', { cluster }, async (s) => {
    await s.begin()
    await s.apply(policy)
    await s.apply(agents({ concurrency: 3 }))
    await s.until('under way', () => AGENTS.some((node) => s.cordoned(node)))
    expect(holder(s)).toMatch(/^drover\//)
    s.crash()
    await s.begin('drover-2')
    await s.until('all is done', () => s.complete('agents'))
    await s.until('the lock is given back', () => holder(s) === undefined, MINUTE)
  })

  story('`drover uninstall` releases the lock when no upgrade runs', { cluster }, async (s) => {
    await s.begin()
    await s.apply(policy)
    await s.apply(agents())
    await s.until('an upgrade runs', () =>
      AGENTS.some((node) => s.record(node).work?.startedAt !== undefined && s.runs(node) > 0),
    )
    s.crash()
    const client = createClient(s.sandbox.process('uninstall', 'person'), {
      signal: new AbortController().signal,
    })
    const released = () =>
      s.sandbox.finish(
        releaseAllNodes(client, { ...settingsFor(), keepFailures: false, now: true }),
      )
    expect((await released()).left).toEqual([
      expect.stringMatching(/^kured's reboot lock is still needed for the upgrade of agent-\d;/),
    ])
    expect(holder(s)).toMatch(/^drover\//)
    expect(await released()).toEqual({ done: ["kured's reboot lock: released"], left: [] })
    expect(holder(s)).toBeUndefined()
    await setLock(s, 'agent-3')
    expect([await released(), holder(s)]).toEqual([{ done: [], left: [] }, 'agent-3'])
  })

  story(
    "no node is taken if kured's DaemonSet does not exist, until kured is set to false",
    {},
    async (s) => {
      await s.begin()
      await s.apply(policy)
      await s.apply(agents())
      await s.until(
        'it is reported',
        () =>
          /KuredLocked: kured.s DaemonSet kube-system\/kured was not found/.test(
            s.condition('agents', 'Complete'),
          ),
        5 * MINUTE,
      )
      await s.wait(30 * SECOND)
      expect(AGENTS.map((node) => s.cordons(node))).toEqual([0, 0, 0])
      await s.patch('/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/careful', {
        spec: { coordinate: { kured: false } },
      })
      await s.until('all is done', () => s.complete('agents'))
    },
  )
})
