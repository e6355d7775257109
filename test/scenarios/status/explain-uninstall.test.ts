/** `drover explain` and `drover uninstall` during rollouts. */
import { describe, expect } from '@jest/globals'
import { formatError } from '../../../src/cli/errors.ts'
import { decideOnce } from '../../../src/controller/decide-once.ts'
import { releaseAllNodes } from '../../../src/controller/release-all.ts'
import { uninstall, type UninstallOptions } from '../../../src/controller/uninstall.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { explainNode, explainPlan } from '../../support/cli/explain.ts'
import { CONTROLLER, DEPLOYMENT, settingsFor } from '../../support/controller/harness.ts'
import {
  agents,
  agentsOnly,
  blocked,
  hangInDrain,
  NEW,
  story,
  type Story,
} from '../../support/controller/story.ts'
import { AGENTS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

const inUpgrade = (s: Story) =>
  AGENTS.find((node) => s.record(node).work?.startedAt !== undefined && s.runs(node) > 0)

async function explained(s: Story) {
  const before = s.sandbox.history.filter((write) => write.user === 'person').length
  const { cluster: world, decision } = await s.sandbox.finish(
    decideOnce(s.sandbox.process('explain', 'person'), settingsFor()),
  )
  // `explain` only reads.
  expect(s.sandbox.history.filter((write) => write.user === 'person').length).toBe(before)
  return {
    node: (name: string) => explainNode(name, world, decision)?.join('\n'),
    plan: (name: string) => explainPlan(`system-upgrade/${name}`, world, decision)?.join('\n'),
  }
}

async function released(s: Story, all = false) {
  const client = createClient(s.sandbox.process('uninstall', 'person'), {
    signal: new AbortController().signal,
  })
  return s.sandbox.finish(
    releaseAllNodes(client, { ...settingsFor(), keepFailures: !all, now: all }),
  )
}

const LEASE = 'system-upgrade-controller'
const replicas = (s: Story) =>
  (
    s.sandbox.server.peek('deployments', 'drover', 'system-upgrade')?.['spec'] as
      | { replicas: number }
      | undefined
  )?.replicas
const holder = (s: Story) =>
  (
    s.sandbox.server.peek('leases', LEASE, 'system-upgrade')?.['spec'] as
      | { holderIdentity: string }
      | undefined
  )?.holderIdentity

function uninstalling(
  s: Story,
  more: Partial<UninstallOptions> = {},
  signal = new AbortController().signal,
) {
  const said: string[] = []
  const options = {
    timeoutMs: 15 * MINUTE,
    keepFailures: false,
    say: (line: string) => void said.push(line),
    ...more,
  }
  const ended = uninstall(
    s.sandbox.process('drover-uninstall', CONTROLLER),
    settingsFor(),
    options,
    signal,
  )
  ended.catch(() => undefined)
  return { said, ended }
}

describe('explain', () => {
  story(
    'names the budget that blocks a drain, and why other nodes wait',
    { cluster: blocked },
    async (s) => {
      const node = await hangInDrain(s)
      const other = AGENTS.find((name) => name !== node)!
      const says = await explained(s)
      expect(says.node(node)).toMatch(
        /^node agent-\d: v1\.33\.3\+rke2r1, Ready True, cordoned by drover\nPlan system-upgrade\/agents: Draining\n/,
      )
      expect(says.node(node)).toMatch(
        /DrainBlocked: .*default\/web-.*blocked by PodDisruptionBudget default\/web/,
      )
      expect(says.node(other)).toMatch(
        /Plan system-upgrade\/agents: Pending\n.*(ConcurrencyReached|Pulling)/,
      )
      expect(says.plan('agents')).toMatch(new RegExp(`applying ${node}`))
      expect([says.node('nobody'), says.plan('nothing')]).toEqual([undefined, undefined])
    },
  )

  story(
    'does not report a Plan as finished that no controller has seen',
    { cluster: agentsOnly },
    async (s) => {
      await s.begin()
      s.crash()
      await s.apply(agents())
      const says = await explained(s)
      expect(says.plan('agents')).toMatch(/\nnot blocked;/)
      expect(says.node('agent-1')).toMatch(/agents: Pending\n {2}not blocked;/)
    },
  )

  story('waits for its answers and no longer', { cluster: blocked }, async (s) => {
    const node = await hangInDrain(s)
    const began = s.sandbox.clock.mono()
    const { cluster: world, decision } = await s.sandbox.finish(
      decideOnce(s.sandbox.process('explain', 'person'), settingsFor(), undefined, { node }),
    )
    expect(explainNode(node, world, decision)?.join('\n')).toMatch(/DrainBlocked: /)
    // Virtual time.
    expect(s.sandbox.clock.mono() - began).toBeLessThan(SECOND)
  })

  story('ends when it is interrupted', {}, async (s) => {
    const process = s.sandbox.process('explain', 'person')
    const never = () => new Promise<never>(() => undefined)
    const stop = new AbortController()
    const look = decideOnce(
      { ...process, transport: { send: never, watch: never } },
      settingsFor(),
      stop.signal,
    )
    stop.abort(new Error('SIGINT received'))
    await expect(s.sandbox.finish(look)).rejects.toThrow('SIGINT received')
    expect(s.sandbox.clock.mono()).toBeLessThan(SECOND)
  })

  story('reports every hold of the Plan for a node that has not been taken', {}, async (s) => {
    await s.begin()
    await s.annotateNode('agent-1', { 'drover.io/hold': '' })
    await s.apply(agents({ concurrency: 0 }, { 'drover.io/paused': '' }))
    await s.wait(10 * SECOND)
    const says = await explained(s)
    for (const reason of ['Paused', 'ConcurrencyZero'])
      expect(says.node('agent-1')).toContain(`${reason}: `)
    expect(says.plan('agents')).toContain('(needs manual action')
  })

  story(
    'evaluates gates on objects with the permissions of its user, but not Prometheus queries',
    {},
    async (s) => {
      const object = {
        apiVersion: 'v1',
        kind: 'Namespace',
        name: 'default',
        expect: [{ path: '.status.phase', operator: 'eq', value: 'Gone' }],
      }
      const prometheus = {
        url: 'https://prometheus.monitoring:9090',
        query: 'up',
        expect: { operator: 'eq', value: 1 },
      }
      await s.begin()
      await s.apply(
        rolloutPolicy({
          gates: [
            { name: 'gone', at: ['NodeStart'], object },
            { name: 'alerts', at: ['NodeStart'], prometheus },
          ],
        }),
      )
      await s.apply(agents())
      await s.until('it waits', () => s.condition('agents', 'Complete').includes('gate "gone"'))
      const [node = ''] = AGENTS.filter((name) =>
        s.nodeStatus('agents', name)?.message?.includes('gate "gone"'),
      )
      const says = (await explained(s)).node(node)
      expect(says).toContain(
        'GatePending: waiting for gate "gone" of RolloutPolicy default: Namespace default: .status.phase is Active, expected Gone',
      )
      expect(says).toContain(
        'waiting for gate "alerts" of RolloutPolicy default: cannot evaluate the check: this command does not query Prometheus',
      )
    },
  )

  story('reports Done for a finished node, and that no Plan selects another', {}, async (s) => {
    await s.begin()
    await s.apply(agents())
    await s.until('all is done', () => s.complete('agents'))
    await s.wait(MINUTE)
    const says = await explained(s)
    expect(says.node('agent-1')).toContain(
      `Plan system-upgrade/agents: Done (the node's label matches the Plan's latestHash, ${s.hash().slice(0, 8)})`,
    )
    expect(says.node('server-1')).toContain('no Plan selects this node')
    expect(says.plan('agents')).toContain('the rollout is complete')
  })

  story('reports that the API server does not answer, not that it refuses', {}, async (s) => {
    await s.begin()
    s.sandbox.faults.outage(2 * MINUTE)
    expect(await explained(s).catch(formatError)).toMatch(
      /^error: cannot read the cluster: the watch on [\w ]+ keeps failing: .*Check the network/,
    )
  })

  story('reports what failed and what to do', {}, async (s) => {
    for (const machine of s.sandbox.machines.values()) machine.trouble.programFailures = 3
    await s.begin()
    await s.apply(agents())
    await s.until('failed', () => /JobFailed/.test(s.condition('agents', 'Complete')))
    const node = s.applying()[0]!
    const says = await explained(s)
    expect(says.node(node)).toMatch(
      /Plan system-upgrade\/agents: Failed\n.*PreviousFailure: .*BackoffLimitExceeded.*drover\.io\/retry/,
    )
  })
})

describe('uninstall', () => {
  story(
    'before the point of no return: uncordons the node and removes slot, record and pull pods',
    { cluster: blocked },
    async (s) => {
      const node = await hangInDrain(s)
      s.crash()
      const { done, left } = await released(s)
      expect(left).toEqual([])
      expect(done).toContain(`node ${node}: uncordoned and released`)
      expect([s.cordoned(node), s.record(node), s.applying()]).toEqual([false, {}, []])
      expect(s.node(node).metadata.labels['drover.io/in-flight']).toBeUndefined()
      expect(s.sandbox.server.peekAll('pods', 'system-upgrade')).toEqual([])
      expect((await released(s)).done).toEqual([])
    },
  )

  story(
    'after the point of no return: keeps the node and reports it; with --all removes the record, and the Job continues',
    {},
    async (s) => {
      await s.begin()
      await s.apply(agents())
      await s.until('an upgrade runs', () => inUpgrade(s) !== undefined)
      const node = inUpgrade(s)!
      s.crash()
      const first = await released(s)
      expect(first.left.join()).toMatch(
        new RegExp(`node ${node} is being upgraded by Plan system-upgrade/agents`),
      )
      expect([s.cordoned(node), s.applying()]).toEqual([true, [node]])
      const second = await released(s, true)
      expect(second.left).toEqual([])
      expect([s.cordoned(node), s.applying(), s.record(node)]).toEqual([false, [], {}])
      await s.wait(10 * MINUTE)
      expect(s.node(node).status.nodeInfo.kubeletVersion).toBe(NEW)
    },
  )

  story('keeps the cordons of others', {}, async (s) => {
    await s.begin()
    await s.apply(agents())
    await s.until('an upgrade runs', () => inUpgrade(s) !== undefined)
    const node = inUpgrade(s)!
    s.crash()
    await s.setCordon(node, false)
    await s.setCordon(node, true)
    await s.setCordon('agent-1', true)
    await released(s, true)
    expect([s.cordoned(node), s.cordoned('agent-1')]).toEqual([true, true])
  })

  story(
    'with --all removes failures, so that a new controller tries the node again',
    {},
    async (s) => {
      for (const machine of s.sandbox.machines.values()) machine.trouble.programFailures = 3
      await s.begin()
      await s.apply(agents())
      await s.until('failed', () => /JobFailed/.test(s.condition('agents', 'Complete')))
      const node = s.applying()[0]!
      s.crash()
      for (const machine of s.sandbox.machines.values()) machine.trouble.programFailures = 0
      await released(s, true)
      expect([s.cordoned(node), s.applying(), s.record(node)]).toEqual([false, [], {}])
      await s.begin('drover-2')
      await s.until('all is done', () => s.complete('agents'))
      expect(s.label(node)).toBe(s.hash())
    },
  )
})

describe('uninstall, while the controller runs', () => {
  const started = async (s: Story): Promise<string> => {
    await s.begin()
    await s.apply(DEPLOYMENT)
    await s.apply(agents())
    await s.until('an upgrade runs', () => inUpgrade(s) !== undefined)
    return inUpgrade(s)!
  }

  story(
    'lets the upgrade end, takes no other node, and leaves nothing but the label of the finished node',
    {},
    async (s) => {
      const node = await started(s)
      const { said, ended } = uninstalling(s)
      expect(await s.sandbox.finish(ended, 20 * MINUTE)).toBe(true)
      expect(said.join('\n')).toMatch(
        new RegExp(`drover-1 to stop\n.*15m for these nodes to finish upgrading: ${node}\n`),
      )
      expect(said.at(-1)).toBe('Deployment drover: scaling to 0')
      expect([replicas(s), holder(s)]).toEqual([0, 'drover-uninstall'])
      expect(AGENTS.filter((name) => s.label(name) === s.hash())).toEqual([node])
      expect(AGENTS.filter((name) => s.runs(name) > 0)).toEqual([node])
      for (const name of AGENTS)
        expect([
          s.cordoned(name),
          JSON.stringify(s.node(name).metadata).includes('drover.io/'),
        ]).toEqual([false, false])
      expect([s.applying(), s.jobs()]).toEqual([[], []])
      // The controller would still run here for a while, as where a kubelet does not stop its pod.
      await s.wait(MINUTE)
      expect([
        AGENTS.filter((name) => s.cordoned(name)),
        s.sandbox.server.peekAll('pods', 'system-upgrade'),
      ]).toEqual([[], []])
    },
  )

  story('--now leaves a running upgrade to itself', {}, async (s) => {
    const node = await started(s)
    expect(await s.sandbox.finish(uninstalling(s, { timeoutMs: 0 }).ended, 20 * MINUTE)).toBe(true)
    expect([s.cordoned(node), s.record(node), replicas(s), s.jobs().length]).toEqual([
      false,
      {},
      0,
      1,
    ])
  })

  story('an upgrade that takes too long: the controller goes on', {}, async (s) => {
    const node = await started(s)
    const { ended } = uninstalling(s, { timeoutMs: SECOND })
    await expect(s.sandbox.finish(ended, 20 * MINUTE)).rejects.toThrow(
      new RegExp(
        `timed out after 1s waiting for the upgrade of ${node} to finish. The controller keeps running`,
      ),
    )
    expect(replicas(s)).toBe(2)
    await s.until('all is done', () => s.complete('agents'))
  })

  story('interrupted: the controller goes on', {}, async (s) => {
    await started(s)
    const stop = new AbortController()
    const { said, ended } = uninstalling(s, {}, stop.signal)
    await s.until('it waits for the upgrade', () =>
      said.some((line) => line.includes('to finish upgrading')),
    )
    stop.abort(new Error('SIGINT received'))
    await expect(s.sandbox.finish(ended)).rejects.toThrow('SIGINT received')
    expect(replicas(s)).toBe(2)
    await s.until('all is done', () => s.complete('agents'))
  })

  story(
    'of another Deployment: names the command that stops it, and changes nothing',
    {},
    async (s) => {
      await s.begin('system-upgrade-controller-7d9f8c6b54-x2vqz_0a1b')
      await s.apply(DEPLOYMENT)
      await expect(s.sandbox.finish(uninstalling(s).ended)).rejects.toThrow(
        /nothing was changed. Stop that controller first: kubectl -n system-upgrade scale deployment system-upgrade-controller --replicas=0/,
      )
      expect([holder(s), replicas(s)]).toEqual([
        'system-upgrade-controller-7d9f8c6b54-x2vqz_0a1b',
        2,
      ])
    },
  )

  story('without a Deployment: only when nobody leads', {}, async (s) => {
    await s.begin()
    await expect(s.sandbox.finish(uninstalling(s).ended)).rejects.toThrow(
      'the active controller drover-1 is not part of Deployment drover',
    )
    s.crash()
    await s.wait(2 * MINUTE)
    expect(await s.sandbox.finish(uninstalling(s).ended, 20 * MINUTE)).toBe(true)
    expect(holder(s)).toBe('')
  })
})
