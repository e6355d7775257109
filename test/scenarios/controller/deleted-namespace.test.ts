/**
 * A namespace with Plans and their controller is deleted while one of its Plans works on a node.
 */
import { describe, expect } from '@jest/globals'
import { agents, NEW, OLD, story, type Story } from '../../support/controller/story.ts'
import { AGENTS } from '../../support/names.ts'
import { HOUR, MINUTE, SECOND } from '../../support/time.ts'

const ENV = { SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: 'cattle-system' }

/** Deletes `cattle-system` when `under way` is true of a node of its Plan; returns that node. */
async function deleteWhen(s: Story, underWay: (node: string) => boolean): Promise<string> {
  await s.begin()
  const other = s.controller('drover-2', ENV)
  const plan = agents({}, {}, 'theirs')
  await s.apply({ ...plan, metadata: { ...plan.metadata, namespace: 'cattle-system' } })
  await s.until('a node is taken', () => AGENTS.some(underWay))
  const node = AGENTS.find(underWay) ?? ''
  other.crash()
  await s.remove('/api/v1/namespaces/cattle-system')
  return node
}

for (const [when, underWay] of [
  ['before its upgrade began', (s: Story) => (node: string) => s.cordoned(node)],
  ['while it was upgraded', (s: Story) => (node: string) => s.runs(node) > 0],
] as const) {
  story(
    `a node that the Plan had taken, ${when}, is finished by the controller of another namespace`,
    {},
    async (s) => {
      const node = await deleteWhen(s, underWay(s))
      expect(s.record(node).work).toBeDefined()
      await s.apply(agents())
      await s.until('all is done', () => s.complete('agents'), HOUR)
      await s.wait(MINUTE)
      expect(AGENTS.map((name) => [s.record(name), s.cordoned(name)])).toEqual(
        AGENTS.map(() => [{}, false]),
      )
    },
  )
}

const THEIRS = '/apis/upgrade.cattle.io/v1/namespaces/cattle-system/plans/theirs'
const NAMESPACE = '/api/v1/namespaces/cattle-system'
const only = (node: string) => ({
  nodeSelector: { matchLabels: { 'kubernetes.io/hostname': node } },
})
const script = (text: string) => ({
  version: 'v1',
  upgrade: { image: 'alpine', command: ['sh', '-c', text] },
})
const theirs = (spec: object) => {
  const plan = agents(spec, {}, 'theirs')
  return { ...plan, metadata: { ...plan.metadata, namespace: 'cattle-system' } }
}
const isFree = (s: Story, node = 'agent-1') =>
  s.record(node).work === undefined && !s.cordoned(node)
const processes = (s: Story, node = 'agent-1') => s.sandbox.machines.get(node)?.processes ?? 0
const isComplete = (s: Story) =>
  s.jobs().some(({ status }) => status?.conditions?.some(({ type }) => type === 'Complete'))
const isStarted = (s: Story, node = 'agent-1') =>
  s.record(node).work?.jobUID !== undefined && processes(s, node) > 0
const namespaceExists = (s: Story) =>
  s.sandbox.server.peek('namespaces', 'cattle-system') !== undefined

/** Runs the Plan `theirs` on agent-1 until `holds` is true, and then kills its controller. */
async function abandon(s: Story, spec: object, holds: () => boolean): Promise<void> {
  const other = s.controller('drover-2', ENV)
  await s.until(
    'the CRD exists',
    () =>
      s.sandbox.server.peek('customresourcedefinitions', 'plans.upgrade.cattle.io') !== undefined,
  )
  await s.wait(5 * SECOND)
  await s.apply(theirs({ ...only('agent-1'), ...spec }))
  await s.until('the moment has come', holds)
  other.crash()
}

/** Replaces the controller every `ms` until `holds` is true. Returns the time that passed. */
async function restartUntil(s: Story, ms: number, holds: () => boolean): Promise<number> {
  const from = s.sandbox.clock.mono()
  for (let count = 0; !holds() && count < 30; count++) {
    await s.begin(`restarted-${count}`)
    await s.sandbox.run(holds, ms)
    s.crash()
    await s.remove(
      '/apis/coordination.k8s.io/v1/namespaces/system-upgrade/leases/system-upgrade-controller',
    )
  }
  return s.sandbox.clock.mono() - from
}

describe('the namespace is deleted', () => {
  story(
    'while the node is verified: the next Plan has the node within a minute, and says why it waits',
    {},
    async (s) => {
      await abandon(s, script('exit 0'), () => isComplete(s))
      await s.remove(NAMESPACE)
      await s.begin()
      await s.apply(agents(only('agent-1')))
      await s.wait(3 * SECOND)
      expect(s.condition('agents', 'Complete')).toContain(
        'Plan cattle-system/theirs was deleted while it was upgrading node agent-1; verifying that the node stays healthy',
      )
      await s.until('the next Plan has the node', () => s.slots().length > 0, MINUTE)
      expect(s.label('agent-1', 'theirs')).toBeUndefined()
      expect(s.events('BackedOut').map(({ message }) => message)).toEqual([
        `Plan cattle-system/theirs: stopped tracking the upgrade of the node, which runs ${OLD}: the Plan was deleted, and the result of the upgrade Job is unknown`,
      ])
    },
  )

  story(
    'after the kubelet has the new version: the node is verified and labeled',
    {},
    async (s) => {
      await abandon(s, {}, () => s.node('agent-1').status.nodeInfo.kubeletVersion === NEW)
      const hash = s.record('agent-1').work?.hash
      await s.remove(NAMESPACE)
      await s.begin()
      await s.until('the node is free', () => isFree(s), 40 * SECOND)
      expect(s.label('agent-1', 'theirs')).toBe(hash)
    },
  )

  story(
    'while a pod ignores SIGTERM: the node stays cordoned until the pod has ended',
    {},
    async (s) => {
      s.sandbox.programs.set('hang', () => new Promise(() => {}))
      await s.begin()
      await abandon(
        s,
        { version: 'v1', upgrade: { image: 'hang' } },
        () => isStarted(s) && s.jobs()[0]?.status?.active === 1,
      )
      await s.wait(35 * SECOND)
      await s.remove(NAMESPACE)
      await s.until('the pod has ended', () => processes(s) === 0, MINUTE)
      expect(s.cordoned('agent-1')).toBe(true)
      await s.until('the node is free', () => isFree(s), MINUTE)
    },
  )

  story(
    'and stays Terminating with its Plan: the node is released, and the Plan no longer claims it',
    {},
    async (s) => {
      await s.begin()
      const metadata = {
        name: 'kept',
        namespace: 'cattle-system',
        finalizers: ['example.com/keep'],
      }
      await s.apply({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata,
        spec: { nodeName: 'agent-3', containers: [{ name: 'a', image: 'a' }] },
      })
      await abandon(s, script('exit 0'), () => isComplete(s))
      await s.remove(NAMESPACE)
      await s.apply(agents(only('agent-1')))
      await s.until('the next Plan is complete', () => s.complete('agents'), 3 * MINUTE)
      expect(
        s.sandbox.server.peek('plans.upgrade.cattle.io', 'theirs', 'cattle-system'),
      ).toMatchObject({ status: { applying: ['agent-1'] } })
      expect(isFree(s)).toBe(true)
    },
  )

  story(
    'and the node is dead: it fails after verify.timeout although controllers keep restarting, and stays cordoned',
    {},
    async (s) => {
      await abandon(s, script('sleep 500'), () => isStarted(s))
      await s.wait(10 * SECOND)
      s.sandbox.machines.get('agent-1')?.powerOff()
      await s.remove(NAMESPACE)
      const took = await restartUntil(s, 100 * SECOND, () => s.record('agent-1').work === undefined)
      expect(Math.round(took / MINUTE)).toBe(16)
      expect(s.record('agent-1').past?.['cattle-system/theirs']?.reason).toBe('NodeLost')
      await s.begin()
      await s.wait(MINUTE)
      expect(s.cordoned('agent-1')).toBe(true)
      s.sandbox.machines.get('agent-1')?.powerOn()
      await s.until('the node is free', () => isFree(s), 2 * MINUTE)
    },
  )

  story(
    'while a server is about to reboot: no other server is claimed until it is back',
    { cluster: { servers: 3, agents: 1 } },
    async (s) => {
      const server = s.sandbox.machines.get('server-1')
      await s.begin()
      await abandon(s, { ...script('exit 0'), ...only('server-1') }, () => isComplete(s))
      await s.remove(NAMESPACE)
      await s.apply(agents(only('server-2')))
      await s.wait(MINUTE)
      server?.powerOff()
      await s.wait(3 * MINUTE)
      expect([s.cordoned('server-1'), s.cordons('server-2')]).toEqual([true, 0])
      server?.powerOn()
      await s.until('the server is free', () => isFree(s, 'server-1'), 2 * MINUTE)
      expect(server?.controlPlaneUp).toBe(true)
      await s.until('the next Plan is complete', () => s.complete('agents'))
    },
  )
})

describe('the namespace is deleted and created again', () => {
  async function recreate(s: Story): Promise<void> {
    await abandon(s, script('exit 0'), () => isComplete(s))
    await s.remove(NAMESPACE)
    await s.until('the namespace is gone', () => !namespaceExists(s))
    await s.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'cattle-system' } })
    await s.apply({
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { name: 'system-upgrade', namespace: 'cattle-system' },
    })
  }

  story(
    'with the Plan and its controller: the Job runs again within two minutes',
    {},
    async (s) => {
      await recreate(s)
      await s.apply(theirs({ ...only('agent-1'), ...script('exit 0') }))
      s.controller('drover-3', ENV)
      await s.until(
        'the node is done',
        () => s.label('agent-1', 'theirs') !== undefined,
        2 * MINUTE,
      )
      expect(isFree(s)).toBe(true)
    },
  )

  story(
    'without a controller: the node is released after two minutes although controllers keep restarting',
    {},
    async (s) => {
      await recreate(s)
      const took = await restartUntil(s, 45 * SECOND, () => isFree(s))
      expect(Math.floor(took / MINUTE)).toBe(2)
    },
  )
})

describe('the Plan and its controller are deleted, and the namespace stays', () => {
  story('the Job continues, and the node is labeled when its pod has succeeded', {}, async (s) => {
    await s.begin()
    await abandon(s, script('sleep 400'), () => isStarted(s))
    await s.remove(THEIRS)
    await s.apply(agents(only('agent-1')))
    await s.wait(6 * MINUTE)
    expect(s.cordoned('agent-1')).toBe(true)
    expect(s.condition('agents', 'Complete')).toMatch(
      /was deleted while it was upgrading node agent-1; waiting for pod cattle-system\/apply-/,
    )
    await s.until(
      'the node is labeled',
      () => s.label('agent-1', 'theirs') !== undefined,
      90 * SECOND,
    )
  })

  story('the node is not released between two pods of a Job that keeps failing', {}, async (s) => {
    const starts = () =>
      s.sandbox.machines.get('agent-1')?.timeline.filter(({ what }) => what === 'programStart')
        .length ?? 0
    await s.begin()
    await abandon(s, { ...script('exit 1'), jobActiveDeadlineSecs: 3600 }, () => starts() > 0)
    await s.patch(`/apis/batch/v1/namespaces/cattle-system/jobs/${s.jobs()[0]?.metadata.name}`, {
      spec: { backoffLimit: 6 },
    })
    await s.remove(THEIRS)
    await s.until('the node is free', () => isFree(s))
    expect([starts(), s.label('agent-1', 'theirs')]).toEqual([7, undefined])
  })

  story('a node whose upgrade has not started is released at once', {}, async (s) => {
    await s.begin()
    await abandon(s, {}, () => s.cordoned('agent-1'))
    await s.remove(THEIRS)
    await s.until('the node is free', () => isFree(s), 10 * SECOND)
  })
})

story(
  'a new controller learns within a minute that the Job of its Plan was deleted',
  {},
  async (s) => {
    await s.begin()
    await s.apply(agents({ ...only('agent-1'), ...script('sleep 500') }))
    await s.until('the Job runs', () => isStarted(s))
    s.crash()
    await s.remove(`/apis/batch/v1/namespaces/system-upgrade/jobs/${s.jobs()[0]?.metadata.name}`)
    await s.begin('drover-2')
    await s.until('the next attempt begins', () => s.record('agent-1').work?.attempt === 2, MINUTE)
  },
)
