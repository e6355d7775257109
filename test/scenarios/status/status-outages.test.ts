/**
 * What `drover status` says while servers, upgrades or the controller are in trouble, compared with
 * the state of the simulated machines.
 */
import { expect } from '@jest/globals'
import { follow, type Follower } from '../../../src/inspect/view/follow.ts'
import { headlineOf, HEADLINES } from '../../../src/inspect/view/headline.ts'
import { drawStatus } from '../../../src/inspect/view/status-text.ts'
import type { Situation, View } from '../../../src/inspect/view/view.ts'
import { decideOnce } from '../../../src/controller/decide-once.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import type { Machine } from '../../../src/sandbox/machines/model.ts'
import { componentImage } from '../../../src/sandbox/machines/static-pods.ts'
import { explainNode } from '../../support/cli/explain.ts'
import { settingsFor } from '../../support/controller/harness.ts'
import {
  agents,
  NEW,
  OLD,
  story,
  type Story,
  type StoryOptions,
} from '../../support/controller/story.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

const THREE_SERVERS: StoryOptions = { cluster: { servers: 3, agents: 1 } }
/**
 * server-2 runs only etcd, so its kubelet can report through another server while its etcd is down.
 */
const SERVERS_DONE: StoryOptions = {
  cluster: {
    servers: 3,
    agents: 8,
    machine: (spec) =>
      spec.role === 'server'
        ? { ...spec, version: NEW, ...(spec.name === 'server-2' ? { roles: ['etcd'] } : {}) }
        : spec,
  },
}
const agentPlan = agents({
  nodeSelector: {
    matchExpressions: [{ key: 'node-role.kubernetes.io/etcd', operator: 'DoesNotExist' }],
  },
})
const serverPlan = agents(
  {
    nodeSelector: {
      matchExpressions: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'Exists' }],
    },
  },
  {},
  'servers',
)

/** Kubernetes needs this long to notice that a machine is gone. */
const UNNOTICED_MS = 60 * SECOND

const serversOf = (s: Story): Machine[] =>
  [...s.sandbox.machines.values()].filter(({ spec }) => spec.role === 'server')
const isDown = ({ power, service, controlPlaneUp }: Machine): boolean =>
  power === 'off' || service === 'down' || !controlPlaneUp
const screenOf = (view: View): string =>
  drawStatus(view, { width: 400, color: false, timeZone: 'UTC' }).join('\n')

interface Observer {
  /**
   * Lets time pass until the first notice has this situation, or the condition is met. Throws if a
   * view reads "Progressing" with a server down.
   */
  until(wanted: Situation | (() => boolean), limitMs?: number): Promise<View>
  /** All headlines that were shown. */
  readonly headlines: ReadonlySet<string>
}

function observing(
  name: string,
  options: StoryOptions,
  run: (s: Story, observer: Observer) => Promise<void>,
): void {
  story(name, options, async (s) => {
    await s.begin()
    const end = new AbortController()
    const own = s.sandbox.process('drover-cli', 'person')
    const client = createClient(own, { signal: end.signal })
    try {
      await run(
        s,
        observerOf(
          s,
          await s.sandbox.finish(
            follow(
              own,
              client,
              {
                settings: settingsFor(),
                plans: [],
                prefixes: { command: 'drover', kubectl: 'kubectl' },
              },
              end.signal,
            ),
          ),
        ),
      )
    } finally {
      end.abort()
    }
  })
}

function observerOf(s: Story, follower: Follower): Observer {
  const headlines = new Set<string>()
  const lastUp = new Map<string, number>()
  const look = (): View => {
    const view = follower.view()
    const now = s.sandbox.clock.mono()
    const tones = view.say.map((notice) => headlineOf(notice, view))
    headlines.add(tones[0]!.words)
    for (const server of serversOf(s)) {
      if (!isDown(server) || !lastUp.has(server.name)) lastUp.set(server.name, now)
      const known =
        s.record(server.name).work?.startedAt !== undefined ||
        now - lastUp.get(server.name)! > UNNOTICED_MS
      if (isDown(server) && known && tones.includes(HEADLINES.progressing))
        throw new Error(`${server.name} is down:\n${screenOf(view)}`)
    }
    return view
  }
  return {
    headlines,
    async until(wanted, limitMs = 20 * MINUTE) {
      for (let waited = 0; ; waited += 2 * SECOND) {
        const view = look()
        if (typeof wanted === 'string' ? view.say[0].situation === wanted : wanted()) return view
        if (waited >= limitMs)
          throw new Error(
            `not within ${limitMs / MINUTE} minutes: ${String(wanted)}\n${screenOf(view)}`,
          )
        await s.wait(2 * SECOND)
      }
    },
  }
}

observing(
  'a good upgrade of servers raises no alarm, and a Plan that only cordons never shows a drain',
  THREE_SERVERS,
  async (s, observer) => {
    await s.apply(serverPlan)
    const during = await observer.until('ServerUpgrading')
    expect(during.endUnknown).toBeUndefined()
    const view = await observer.until(() => s.complete('servers'))
    expect(
      [...observer.headlines].filter(
        (words) =>
          !['Nothing to do', 'Progressing', 'Done', 'Waiting for the cluster'].includes(words),
      ),
    ).toEqual(['Upgrading a server', 'Cluster settling'])
    expect(view.nodes?.[0]?.steps.map(([what]) => what)).toEqual(['Preflight', 'Upgrading', 'Done'])
    expect(screenOf(view)).not.toMatch(/draining/i)
  },
)

const BROKEN_UPGRADES: Readonly<Record<string, (s: Story) => void>> = {
  'the new release crashes': (s) => s.sandbox.releases.set(NEW, 'crash'),
  'the new release hangs': (s) => s.sandbox.releases.set(NEW, 'hang'),
  'the new API server does not start': (s) => s.sandbox.releases.set(NEW, 'apiServer'),
  'the image of etcd is missing': (s) => s.sandbox.images.missing.add(componentImage('etcd', NEW)),
}

for (const [name, sabotage] of Object.entries(BROKEN_UPGRADES))
  observing(
    `a server is reported as down until it fails, at the announced time: ${name}`,
    THREE_SERVERS,
    async (s, observer) => {
      sabotage(s)
      await s.apply(serverPlan)
      const view = await observer.until('ServerDown', 6 * MINUTE)
      const { node = '', failsAt = '', ...notice } = view.say[0]
      expect(
        serversOf(s)
          .filter(isDown)
          .map((server) => server.name),
      ).toEqual([node])
      expect(notice).toMatchObject({
        roles: ['control-plane', 'etcd'],
        more: expect.stringContaining('as failed by'),
      })
      expect([
        view.end,
        view.endUnknown,
        view.nodes?.some(({ expected }) => expected !== undefined),
      ]).toEqual([undefined, true, false])
      expect(screenOf(view)).toMatch(/End unknown\n.*! Server down, 2 min so far\n/s)

      const failed = await observer.until(() => s.nodeStatus('servers', node)?.phase === 'Failed')
      expect(Math.abs(Date.parse(failsAt) - Date.parse(failed.now))).toBeLessThanOrEqual(MINUTE)
      await s.wait(MINUTE)
      expect((await observer.until(() => true)).say.slice(0, 2)).toMatchObject([
        { failed: true, node },
        { situation: 'ServerDown', node },
      ])
    },
  )

const BYSTANDERS: Readonly<Record<string, (s: Story, server: Machine) => unknown>> = {
  'server-2 is not responding': (_, server) => server.powerOff(),
  'server-2 is not Ready': (_, server) => (server.trouble.notReady = true),
  'The etcd member on server-2 is not a voting member': (_, server) => {
    server.trouble.notVoter = true
    server.restartService()
  },
  'The control plane of server-2 is not Ready': (s, server) => {
    const next = 'v1.33.5+rke2r1'
    s.sandbox.images.missing.add(componentImage('etcd', next))
    server.replaceBinary(next)
    server.restartService()
  },
}

for (const [text, sabotage] of Object.entries(BYSTANDERS))
  observing(
    `a server that no Plan upgrades is reported: ${text}`,
    SERVERS_DONE,
    async (s, observer) => {
      await s.apply(agentPlan)
      await observer.until(() => s.slots().length > 0)
      sabotage(s, s.sandbox.machines.get('server-2')!)
      expect((await observer.until('ServerDown', 2 * MINUTE)).say[0]).toMatchObject({
        node: 'server-2',
        text,
      })
      await observer.until(() => s.complete('agents'))
      await s.wait(SECOND)
      expect((await observer.until(() => true)).say).toMatchObject([
        { situation: 'ServerDown' },
        { text: `All 8 nodes run ${NEW}` },
      ])
    },
  )

observing('an agent that does not come back', {}, async (s, observer) => {
  s.sandbox.releases.set(NEW, 'hang')
  await s.apply(agents())
  const { say } = await observer.until('NodeDown', 5 * MINUTE)
  expect(say).toEqual([
    expect.objectContaining({ node: s.slots()[0], ready: 'Unknown', failsAt: expect.any(String) }),
    expect.objectContaining({ topic: 'NoRollback' }),
  ])
})

story('explain says that a silent kubelet cannot report the cause', THREE_SERVERS, async (s) => {
  await s.begin()
  s.sandbox.machines.get('server-2')!.powerOff()
  await s.wait(2 * MINUTE)
  const { cluster: world, decision } = await s.sandbox.finish(
    decideOnce(s.sandbox.process('drover-cli', 'person'), settingsFor()),
  )
  const pointsToMachine = (node: string) =>
    explainNode(node, world, decision)?.some((line) => line.includes('/var/log/pods'))
  expect(['server-1', 'server-2'].map(pointsToMachine)).toEqual([false, true])
})

observing('an upgrade that hangs is overdue, and has no estimated end', {}, async (s, observer) => {
  for (const { trouble } of s.sandbox.machines.values()) trouble.hangs = true
  await s.apply(agents())
  const view = await observer.until('Overdue', 5 * MINUTE)
  expect([view.end, view.endUnknown]).toEqual([undefined, true])
  expect(screenOf(view)).toMatch(
    /End unknown\n[^!]*! Overdue, 3 min so far\n.*\n.*expected to take about 1 min\. Last status: the upgrade Job /,
  )
})

observing('a Job that ends without the new version', {}, async (s, observer) => {
  s.sandbox.programs.set('rancher/rke2-upgrade', async () => 0)
  await s.apply(agents())
  const { say } = await observer.until('NotUpgraded', 4 * MINUTE)
  expect(say[0]).toMatchObject({
    text: `The upgrade Job has run on ${s.slots()[0]}, but the node still runs ${OLD}`,
    more: expect.stringContaining('Drover will mark the upgrade as failed by '),
  })
})

observing('a Plan that is paused while no replica leads', {}, async (s, observer) => {
  await s.apply(agents())
  await observer.until(() => s.slots().length > 0)
  s.crash()
  await s.annotatePlan('agents', { 'drover.io/paused': 'true' })
  await s.wait(SECOND)
  expect((await observer.until(() => true)).say[0].reason).toBe('Paused')
  const view = await observer.until('NoLeader', 75 * SECOND)
  expect(view.say).toMatchObject([
    { endedBy: 'cluster' },
    { reason: 'Paused' },
    { topic: 'NoRollback' },
  ])
  expect(view.endUnknown).toBe(true)
  await observer.until('NoController', 6 * MINUTE)
})

observing('an API server that does not answer', {}, async (s, observer) => {
  await s.apply(agents())
  await observer.until(() => s.slots().length > 0)
  s.sandbox.faults.outage(3 * MINUTE)
  await observer.until('Unreachable', MINUTE)
  const view = await observer.until(() => s.complete('agents'))
  expect(view.say[0].situation).toBeUndefined()
})

observing(
  'the error in the log of an upstream image is shown in whole lines, however long the others are',
  {},
  async (s, observer) => {
    const trace = `+ echo ${'argument '.repeat(40)}end`
    const error = '[ERROR]  The current version is higher than the new one'
    s.sandbox.programs.set('rancher/rke2-upgrade', async (_pod, _machine, io) => {
      for (const line of [...Array<string>(15).fill(trace), error, trace, trace, trace, '+ exit 1'])
        io.log(line)
      return 1
    })
    await s.apply(agents())
    await observer.until(() => s.condition('agents', 'Stalled').startsWith('True'))
    const { say } = await observer.until(() => true)
    expect(say[0].log?.split('\n')).toEqual([
      error,
      expect.stringMatching(/^\+ echo (argument )+… (argument )+end$/),
      trace,
      trace,
      '+ exit 1',
    ])
  },
)
