/** Webhooks of a policy: the messages that they receive, and that no rollout waits for them. */
import { expect } from '@jest/globals'
import { ANNOTATION_TEST_NOTIFICATION, policiesPath } from '../../../src/api/names.ts'
import type { NotifyMessage } from '../../../src/api/policy/notify.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { TransportError } from '../../../src/base/errors.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import type { OutsideResponse } from '../../../src/base/process.ts'
import { follow } from '../../../src/inspect/view/follow.ts'
import { outcomeOf } from '../../../src/inspect/view/outcome.ts'
import { drawStatus } from '../../../src/inspect/view/status-text.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import type { Machine } from '../../../src/sandbox/machines/model.ts'
import { settingsFor } from '../../support/controller/harness.ts'
import { agents, story, type Story } from '../../support/controller/story.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

const NODES = ['agent-1', 'agent-2', 'agent-3']
const HOOK = 'https://hooks.slack.example/services/T0/B0/secret-token'

const policy = (spec: object) => rolloutPolicy({ planNames: ['agents'], ...spec }, 'told')
const slack = {
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name: 'slack',
    namespace: 'system-upgrade',
    labels: { 'drover.io/readable': 'true' },
  },
  data: { url: Buffer.from(`${HOOK}\n`).toString('base64') },
}

/** A Plan that names this account gets another hash, and so another rollout. */
const otherAccount = {
  apiVersion: 'v1',
  kind: 'ServiceAccount',
  metadata: { name: 'other', namespace: 'system-upgrade' },
}

interface Receiver {
  readonly got: { readonly url: string; readonly message: NotifyMessage; readonly at: number }[]
  /** The HTTP status of the answer. `hang`: no answer within the deadline. */
  answer: number | 'hang'
}

function notifyStory(name: string, tell: (s: Story, receiver: Receiver) => Promise<void>): void {
  const receiver: Receiver = { got: [], answer: 200 }
  const world: { clock?: Clock } = {}
  const outside = {
    ...noOutsideAccess,
    async post(
      url: string,
      body: unknown,
      timeoutMs: number,
      signal: AbortSignal,
    ): Promise<OutsideResponse> {
      receiver.got.push({
        url,
        message: structuredClone(body) as NotifyMessage,
        at: world.clock?.mono() ?? 0,
      })
      if (receiver.answer === 'hang') {
        await world.clock?.sleep(timeoutMs, signal)
        throw new TransportError('Timeout', `POST ${url}: no answer within ${timeoutMs} ms`)
      }
      return {
        status: receiver.answer,
        statusLine: `HTTP/1.1 ${receiver.answer} X`,
        headers: {},
        body: '',
      }
    },
  }
  story(name, { outside }, async (s) => {
    world.clock = s.sandbox.clock
    await tell(s, receiver)
  })
}

const heard = ({ got }: Receiver) => got.map(({ message }) => message.event)
const complete = (s: Story) => s.condition('agents', 'Complete').startsWith('True Complete')
/** The node's next upgrade programs fail, this many times. */
const breakNode = (s: Story, node: string, times: number) => {
  ;(s.sandbox.machines.get(node) as Machine).trouble.programFailures = times
}

notifyStory(
  'a webhook is notified once of start and end, and its URL from a Secret is not readable anywhere',
  async (s, receiver) => {
    await s.begin()
    await s.apply(slack)
    await s.apply(policy({ notify: [{ secretRef: { name: 'slack', key: 'url' } }] }))
    await s.apply(agents({ concurrency: 2 }))
    await s.until('complete', () => complete(s))
    await s.wait(10 * MINUTE)
    expect(heard(receiver)).toEqual(['RolloutStarted', 'RolloutComplete'])
    expect(new Set(receiver.got.map(({ url }) => url))).toEqual(new Set([HOOK]))
    expect(receiver.got[1]?.message).toMatchObject({
      text: '[cluster of server-1] Plan system-upgrade/agents: rollout of v1.33.4-rke2r1 is complete, 3 of 3 nodes upgraded (whole cluster: 4 of 4 on v1.33.4-rke2r1)',
      plan: { namespace: 'system-upgrade', name: 'agents' },
      policy: 'told',
      hash: s.hash(),
      nodes: { selected: 3, done: 3, inFlight: 0, failed: 0 },
    })
    for (const kind of [
      'plans.upgrade.cattle.io',
      'rolloutpolicies.drover.io',
      'nodes',
      'events',
      'jobs',
    ])
      expect(JSON.stringify(s.sandbox.server.peekAll(kind))).not.toContain('secret-token')
  },
)

notifyStory(
  'a new leader does not repeat a message, and sends one that the old leader did not',
  async (s, receiver) => {
    await s.begin()
    await s.apply(policy({ notify: [{ url: HOOK }] }))
    receiver.answer = 503
    await s.apply(agents({ concurrency: 1 }))
    await s.until('the begin was tried', () => receiver.got.length > 0)
    s.crash()
    await s.wait(MINUTE)
    const before = receiver.got.length
    receiver.answer = 200
    await s.begin('drover-2')
    await s.until('the begin was told', () => receiver.got.length > before)
    await s.until('one node is done', () => NODES.some((node) => s.label(node) === s.hash()))
    await s.wait(MINUTE)
    s.crash()
    await s.begin('drover-3')
    await s.until('complete', () => complete(s))
    await s.wait(10 * MINUTE)
    const ids = receiver.got.slice(before).map(({ message }) => message.id)
    expect(ids.map((id) => id.split('/').at(-1))).toEqual(['RolloutStarted', 'RolloutComplete'])
    expect(receiver.got[0]?.message.id).toBe(ids[0])
  },
)

notifyStory(
  'a webhook that does not answer does not slow the rollout down',
  async (s, receiver) => {
    const clock = s.sandbox.clock
    const takes = async () => {
      const began = clock.mono()
      await s.until('another rollout', () => !complete(s))
      await s.until('complete', () => complete(s))
      return clock.mono() - began
    }
    await s.begin()
    await s.apply(otherAccount)
    await s.apply(agents({ concurrency: 1 }))
    await s.until('complete', () => complete(s))
    await s.patchPlan('agents', { serviceAccountName: 'other' })
    const without = await takes()
    receiver.answer = 'hang'
    await s.apply(policy({ notify: [{ url: HOOK }, { secretRef: { name: 'gone', key: 'url' } }] }))
    await s.wait(MINUTE)
    await s.patchPlan('agents', { serviceAccountName: 'system-upgrade' })
    expect(await takes()).toBeLessThan(without + 10 * SECOND)
    expect(receiver.got.length).toBeGreaterThan(0)
    const given = () =>
      s.events('NotifyFailed').filter(({ message }) => message.includes('giving up'))
    await s.until('both are given up', () => given().length >= 4, 90 * MINUTE)
    const events = s.events('NotifyFailed').map(({ on, message }) => `${on} ${message}`)
    expect(events).toContain(
      'RolloutPolicy/told cannot send the RolloutStarted notification for Plan agents to the webhook in spec.notify[0] (will retry): Timeout',
    )
    expect(events).toContainEqual(
      expect.stringContaining(
        'cannot send the RolloutComplete notification for Plan agents to the webhook in spec.notify[1] (giving up): cannot read Secret gone: HTTP status 404',
      ),
    )
    expect(JSON.stringify(s.sandbox.server.peekAll('events'))).not.toContain('secret-token')
    // Once the cluster's health is no longer watched, nothing more is sent or written.
    await s.until(
      'the watch ends',
      () => !('health' in (s.plan('agents')?.status ?? {})),
      60 * MINUTE,
    )
    await s.wait(5 * MINUTE)
    const [quiet, sent] = [clock.mono(), receiver.got.length]
    await s.wait(60 * MINUTE)
    expect(s.writes({ since: quiet })).toEqual([])
    expect(receiver.got.length).toBe(sent)
  },
)

notifyStory(
  'a failure, the stall after it, and the end after a repair are sent',
  async (s, receiver) => {
    await s.begin()
    for (const node of NODES) breakNode(s, node, 100)
    await s.apply(
      policy({
        notify: [{ url: HOOK, events: ['NodeFailed', 'RolloutStalled', 'RolloutComplete'] }],
      }),
    )
    await s.apply(agents({ concurrency: 1 }))
    await s.until(
      'the stall was told',
      () => heard(receiver).includes('RolloutStalled'),
      120 * MINUTE,
    )
    expect(heard(receiver)).toEqual(['NodeFailed', 'RolloutStalled'])
    const [failure, stall] = receiver.got.map(({ message }) => message)
    const failed = NODES.find((node) => s.record(node).past !== undefined)
    expect(failure).toMatchObject({
      node: failed,
      reason: 'JobFailed',
      nodes: { failed: 1, done: 0 },
    })
    expect(stall?.reason).toBe(
      /^True (\w+):/.exec(s.condition('agents', 'Stalled'))?.[1] === 'NodeFailed'
        ? 'PreviousFailure'
        : 'MaxFailuresExceeded',
    )
    for (const node of NODES) breakNode(s, node, 0)
    await s.annotatePlan('agents', { 'drover.io/retry': 'again' })
    await s.until('complete', () => complete(s))
    await s.wait(MINUTE)
    expect(heard(receiver)).toEqual(['NodeFailed', 'RolloutStalled', 'RolloutComplete'])
  },
)

notifyStory(
  'waves and required approvals are sent, and waiting for approval is not a stall',
  async (s, receiver) => {
    await s.begin()
    await s.apply(
      policy({ notify: [{ url: HOOK }], waves: [{ name: 'canary', size: 1, approval: 'Manual' }] }),
    )
    await s.apply(agents({ concurrency: 3 }))
    await s.until('the approval is asked for', () => heard(receiver).includes('ApprovalNeeded'))
    await s.wait(10 * MINUTE)
    const wanted = `${s.hash().slice(0, 8)}/canary`
    expect(receiver.got.at(-1)?.message).toMatchObject({
      wave: 'canary',
      text: expect.stringContaining(`drover.io/approve=${wanted}`),
    })
    await s.annotatePlan('agents', { 'drover.io/approve': wanted })
    await s.until('complete', () => complete(s))
    await s.wait(MINUTE)
    expect(heard(receiver)).toEqual([
      'RolloutStarted',
      'WaveDone',
      'ApprovalNeeded',
      'RolloutComplete',
    ])
  },
)

notifyStory(
  'webhooks that are added after the end or removed during a rollout receive nothing',
  async (s, receiver) => {
    await s.begin()
    await s.apply(otherAccount)
    await s.apply(agents({ concurrency: 3 }))
    await s.until('complete', () => complete(s))
    await s.apply(policy({ notify: [{ url: HOOK }] }))
    await s.wait(10 * MINUTE)
    expect(receiver.got).toEqual([])
    receiver.answer = 500
    await s.patchPlan('agents', { serviceAccountName: 'other' })
    await s.until('the begin was tried', () => receiver.got.length > 0)
    await s.patch('/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/told', {
      spec: { notify: null },
    })
    await s.wait(30 * SECOND)
    const before = receiver.got.length
    await s.until('complete', () => complete(s))
    await s.wait(60 * MINUTE)
    expect(receiver.got.length).toBe(before)
  },
)

notifyStory(
  'two policies in conflict notify their webhooks once, and the remaining one continues',
  async (s, receiver) => {
    const other = {
      ...policy({ notify: [{ url: 'https://other.example/' }] }),
      metadata: { name: 'other', namespace: 'system-upgrade' },
    }
    await s.begin()
    await s.apply(policy({ notify: [{ url: HOOK }] }))
    await s.apply(other)
    await s.apply(agents())
    await s.until('it is reported', () => receiver.got.length === 2, 10 * MINUTE)
    await s.wait(MINUTE)
    s.crash()
    await s.begin('drover-2')
    await s.wait(30 * MINUTE)
    const lines = receiver.got.map(
      ({ url, message }) => `${url} ${message.event} ${message.reason} ${message.policy}`,
    )
    expect(lines.toSorted()).toEqual([
      `${HOOK} RolloutStalled PolicyConflict told`,
      'https://other.example/ RolloutStalled PolicyConflict other',
    ])
    await s.remove('/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/other')
    await s.until('complete', () => complete(s))
    await s.wait(10 * MINUTE)
    expect(receiver.got.slice(2).map(({ url, message }) => [url, message.event])).toEqual([
      [HOOK, 'RolloutStarted'],
      [HOOK, 'RolloutComplete'],
    ])
  },
)

async function statusOf({ sandbox }: Story) {
  const end = new AbortController()
  const process = sandbox.process('laptop', 'admin')
  const client = createClient(process, { signal: end.signal })
  const prefixes = { command: 'drover', kubectl: 'kubectl' }
  const options = { settings: settingsFor(), plans: [], prefixes }
  const view = (await sandbox.finish(follow(process, client, options, end.signal))).view()
  end.abort()
  return { view, text: drawStatus(view, { width: 200, color: false }).join('\n') }
}

for (const [until, answer, patch] of [
  ['a retry succeeds', 503, {}],
  ['a test succeeds', 404, { metadata: { annotations: { [ANNOTATION_TEST_NOTIFICATION]: '1' } } }],
  ['its URL is changed', 404, { spec: { notify: [{ url: `${HOOK}-2` }] } }],
] as const)
  notifyStory(`the status shows a failing webhook until ${until}`, async (s, receiver) => {
    receiver.answer = answer
    await s.begin()
    await s.apply(policy({ notify: [{ url: HOOK }] }))
    await s.apply(agents({ concurrency: 3 }))
    await s.until('complete', () => complete(s))
    await s.wait(MINUTE)
    s.crash()
    await s.begin('drover-2')
    await s.wait(2 * MINUTE)

    const { view, text } = await statusOf(s)
    expect(text).toContain(`the webhook of RolloutPolicy told fail: HTTP status ${answer}`)
    expect(text).toContain('drover test-notify told')
    expect(JSON.stringify(view)).not.toMatch(/hooks\.slack|secret-token/)
    expect(outcomeOf(view)).toBe('complete')

    receiver.answer = 200
    await s.patch(`${policiesPath('system-upgrade')}/told`, patch)
    await s.wait(6 * MINUTE)
    expect((await statusOf(s)).text).not.toContain('webhook')
  })
