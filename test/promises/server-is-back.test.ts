/**
 * A server is back when its etcd and its API server are back, not when its kubelet reports the new
 * version.
 */
import { describe, expect } from '@jest/globals'
import { componentImage } from '../../src/sandbox/machines/static-pods.ts'
import type { MachineSpec } from '../../src/sandbox/machines/model.ts'
import { after } from '../../src/sandbox/timers.ts'
import { serverPlan } from '../support/controller/harness.ts'
import { NEW, OLD, story, type Story } from '../support/controller/story.ts'
import { HOUR, MINUTE, SECOND } from '../support/time.ts'

const servers = { cluster: { servers: 3, agents: 0 } } as const
const NODES = ['server-1', 'server-2', 'server-3']
const ETCD_IMAGE = componentImage('etcd', NEW)

/**
 * So short that a Job has no time for a second pod, which would delay the end of the upgrade by
 * chance.
 */
const QUICK = { DROVER_VERIFY_MIN_READY: '3s' }

const done = (s: Story) => NODES.filter((node) => s.label(node, 'server-plan') !== undefined)
const atNew = (s: Story) => NODES.filter((node) => s.sandbox.machines.get(node)?.onDisk === NEW)

/**
 * For each server: how long after the return of its etcd and its API server it was called done, in
 * milliseconds. Negative is too early.
 */
function marginsOf(s: Story): readonly number[] {
  return NODES.map((node) => {
    const back =
      s.sandbox.etcd.timeline.findLast(({ member, up }) => member === node && up)?.at ?? Number.NaN
    const labelled =
      s.writes({ resource: 'nodes', name: node }).find(({ after: now }) => isDone(now))?.mono ??
      Number.NaN
    return labelled - back
  })
}

const isDone = (node: unknown): boolean =>
  (node as { metadata: { labels?: Record<string, string> } }).metadata.labels?.[
    'plan.upgrade.cattle.io/server-plan'
  ] !== undefined

describe('a server is back when its control plane is back', () => {
  story('also if nothing shows that the new kubelet has taken over etcd', servers, async (s) => {
    for (const machine of s.sandbox.machines.values()) machine.trouble.keepsStartTimes = true
    await s.begin()
    // This release has the same etcd image.
    await s.apply(serverPlan({ version: OLD.replace(/r1$/, 'r2') }))
    await s.sandbox.run(() => s.complete('server-plan'), 14 * MINUTE)
    expect(done(s)).toEqual(NODES)
  })

  story(
    'with a slow registry, no server is taken while the etcd of another is away',
    servers,
    async (s) => {
      for (const machine of s.sandbox.machines.values())
        machine.trouble.controlPlanePullMs = 60 * SECOND
      await s.begin('drover-1', QUICK)
      await s.apply(serverPlan())
      const told = new Set<string>()
      await s.until('all servers are done', () => {
        const { phase = '', message = '' } =
          NODES.map((node) => s.nodeStatus('server-plan', node)).find(
            (one) => one?.phase === 'Verifying',
          ) ?? {}
        told.add(`${phase} ${message}`)
        return done(s).length === 3
      })
      expect(s.sandbox.etcd.lost).toBe(0)
      expect(Math.min(...marginsOf(s))).toBeGreaterThan(0)
      expect([...told].some((text) => /pod (etcd|kube-apiserver)-server-\d/.test(text))).toBe(true)
    },
  )

  const etcdOnly = {
    cluster: {
      servers: 4,
      agents: 0,
      machine: (spec: MachineSpec) => ({
        ...spec,
        roles: [spec.name === 'server-4' ? 'control-plane' : 'etcd'] as const,
      }),
    },
  } as const
  story(
    'so it is for servers that run only etcd, whose kubelets report all the time',
    etcdOnly,
    async (s) => {
      for (const machine of s.sandbox.machines.values())
        machine.trouble.controlPlanePullMs = 60 * SECOND
      await s.begin()
      await s.apply(serverPlan({ nodeSelector: {} }))
      await s.until(
        'all servers are done',
        () => done(s).length === 3 && s.label('server-4', 'server-plan') !== undefined,
      )
      expect(s.sandbox.etcd.lost).toBe(0)
      expect(Math.min(...marginsOf(s))).toBeGreaterThan(0)
    },
  )

  story(
    'a release whose API server refuses a flag breaks one server, and no more',
    servers,
    async (s) => {
      s.sandbox.releases.set(NEW, 'apiServer')
      await s.begin('drover-1', QUICK)
      await s.apply(serverPlan())
      await s.until(
        'the Plan has failed',
        () => s.condition('server-plan', 'Stalled').startsWith('True'),
        HOUR,
      )
      await s.wait(HOUR)
      expect(atNew(s)).toHaveLength(1)
      expect(done(s)).toEqual([])
      expect(s.sandbox.etcd.lost).toBe(0)
      // The flag is removed from the configuration.
      s.sandbox.releases.delete(NEW)
      await s.until('it goes on by itself', () => done(s).length === 3, HOUR)
      expect(s.sandbox.etcd.lost).toBe(0)
    },
  )

  story(
    'an image that is missing in the registry stops the rollout until it is there',
    servers,
    async (s) => {
      s.sandbox.images.missing.add(ETCD_IMAGE)
      await s.begin()
      await s.apply(serverPlan())
      await s.wait(HOUR)
      expect(atNew(s)).toHaveLength(1)
      expect(s.sandbox.etcd.lost).toBe(0)
      s.sandbox.images.missing.delete(ETCD_IMAGE)
      await s.until('it goes on by itself', () => done(s).length === 3, HOUR)
      expect(s.sandbox.etcd.lost).toBe(0)
    },
  )

  story(
    'servers whose Job ends with a reboot are taken one after the other, although they go down only a minute later',
    servers,
    async (s) => {
      s.sandbox.programs.set('registry.example.com/patch', async (_pod, machine, { clock }) => {
        if (
          !machine.trouble.rebootRequired &&
          machine.timeline.some(({ what }) => what === 'powerOff')
        )
          return 0
        after(clock, MINUTE, () => machine.reboot())
        return 0
      })
      await s.begin()
      const { version: _version, ...spec } = serverPlan().spec as Record<string, unknown>
      await s.apply({
        ...serverPlan(),
        spec: { ...spec, version: 'v1', upgrade: { image: 'registry.example.com/patch' } },
      } as never)
      await s.until('all servers are done', () => done(s).length === 3, HOUR)
      expect(s.sandbox.etcd.lost).toBe(0)
      expect(s.sandbox.etcd.timeline.filter(({ up }) => !up)).toHaveLength(3)
    },
  )
})
