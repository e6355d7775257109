/** `drover start` with a controller that follows a channel. */
import { expect } from '@jest/globals'
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import { planStart, type StartOptions } from '../../../src/commands/start/propose.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { settingsFor } from '../../support/controller/harness.ts'
import { agents, calm, NEW, OLD, type Story, story } from '../../support/controller/story.ts'
import type { ActionName } from '../../support/operations/actions.ts'
import { planAction } from '../../support/operations/plan-action.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

const [NEWER, NEWEST] = ['v1.33.5+rke2r1', 'v1.33.6+rke2r1']
const CHANNEL = 'https://channels.example.com/v1-release/channels/v1.33'
const POLICY = '/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/auto'
const SERVERS = { matchLabels: { 'node-role.kubernetes.io/control-plane': 'true' } }
const STILL_APPLY = 'Exclusions, pauses, holds, approvals, gates and safety checks still apply.'

const versions = (s: Story): string[] =>
  ['server-1', 'agent-1'].map((name) => s.node(name).status.nodeInfo.kubeletVersion)
const upcoming = (s: Story, plan: string) =>
  ((s.plan(plan)?.status as PlanStatus | undefined)?.upcoming ?? []).map(
    ({ version, reason }) => `${version} ${reason}`,
  )

/** Runs the command, and returns what it prints before the confirmation. */
async function start(s: Story, options: Partial<StartOptions> = {}): Promise<string[]> {
  const client = createClient(s.sandbox.process('cli', 'admin'))
  const input = { command: 'drover', now: s.sandbox.clock.wall(), names: [], ...options }
  const { changes, notes = [] } = await s.sandbox.finish(planStart(client, settingsFor(), input))
  for (const { change } of changes) await s.annotatePlan(change.name, change.annotations)
  return [...changes.map(({ message }) => message), ...notes.filter((n) => n !== STILL_APPLY)]
}

const refusal = (s: Story, options: Partial<StartOptions> = {}): Promise<string> =>
  start(s, options).then(
    (lines) => `not refused: ${lines.join()}`,
    ({ message, hint }) => `${message}. ${hint}`,
  )

async function act(s: Story, action: ActionName, plan: string): Promise<string> {
  const { change, message } = await planAction(s, action, plan)
  await s.annotatePlan(plan, change.annotations)
  return message
}

/** Both Plans are complete at OLD, under a policy with a week of `minAge` and a closed window. */
function channelStory(
  name: string,
  tell: (s: Story, publish: (version: string) => Promise<void>) => Promise<void>,
): void {
  let current = OLD
  const outside = {
    ...noOutsideAccess,
    get: async () => ({
      status: 302,
      statusLine: 'HTTP/1.1 302 Found',
      headers: { location: `https://github.com/rancher/rke2/releases/tag/${current}` },
      body: '',
    }),
  }
  story(name, { cluster: { servers: 1, agents: 1 }, sandbox: calm, outside }, async (s) => {
    await s.begin(undefined, { SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '61s' })
    const following = { version: undefined, channel: CHANNEL }
    await s.apply(agents({ ...following, nodeSelector: SERVERS }, {}, 'servers'))
    await s.apply(agents(following))
    await s.until('the Plans are complete', () => s.complete('servers') && s.complete('agents'))
    await s.apply(
      rolloutPolicy(
        {
          planNames: ['servers', 'agents'],
          windows: [{ start: '0 6 * * *', duration: '1h' }],
          release: { minAge: '168h' },
        },
        'auto',
      ),
    )
    await s.wait(SECOND)
    await tell(s, async (version) => {
      current = version
      await s.until(`${version} waits`, () =>
        ['servers', 'agents'].every((plan) => upcoming(s, plan).at(-1)?.startsWith(version)),
      )
    })
  })
}

const upgraded = (s: Story, version: string): Promise<void> =>
  s.until(
    `all nodes run ${version}`,
    () =>
      versions(s).every((one) => one === version) && s.complete('servers') && s.complete('agents'),
  )

channelStory('a waiting release starts now, and only that one', async (s, publish) => {
  expect(await refusal(s)).toBe(
    `no release is waiting to start. The channel of agents, servers last returned ${OLD}. ` +
      'Channels are polled every 15 minutes by default',
  )
  await publish(NEW)
  expect(await start(s)).toEqual(
    ['agents', 'servers'].map((plan) =>
      expect.stringContaining(
        `Plan ${plan} will start ${NEW} now, regardless of maintenance windows. It was scheduled for`,
      ),
    ),
  )
  await upgraded(s, NEW)
  await s.wait(SECOND)
  expect(await start(s, { cancel: true })).toEqual([
    'Plan agents has no start request to cancel.',
    'Plan servers has no start request to cancel.',
  ])

  await publish(NEWER)
  await s.wait(6 * MINUTE)
  expect([versions(s), upcoming(s, 'servers')]).toEqual([[NEW, NEW], [`${NEWER} ReleasePending`]])
})

channelStory('a node that joins later waits, until it is started again', async (s, publish) => {
  await publish(NEW)
  await start(s)
  await upgraded(s, NEW)
  s.sandbox.machine({ name: 'agent-2', role: 'agent', version: OLD })
  await s.wait(6 * MINUTE)
  expect([s.runs('agent-2'), s.condition('agents', 'Complete')]).toEqual([
    0,
    expect.stringMatching(/^False .* window opens at/),
  ])

  expect(await start(s)).toEqual([
    `Plan agents will start ${NEW} now, regardless of maintenance windows.`,
  ])
  await s.until('the new node is upgraded', () => s.complete('agents'))
  expect(s.node('agent-2').status.nodeInfo.kubeletVersion).toBe(NEW)
})

channelStory('the servers can start alone, but the agents cannot', async (s, publish) => {
  await publish(NEW)
  expect(await refusal(s, { names: ['agents'] })).toBe(
    `Plan agents cannot start ${NEW} before Plan servers, which is also waiting. ` +
      `To start both, run: drover start servers agents --version ${NEW}`,
  )
  expect((await start(s, { names: ['servers'] }))[1]).toMatch(
    /^Plan agents keeps its schedule, and starts \S+ at 20\S+ To start it too, run: drover start agents --version/,
  )
  await s.until('the server is upgraded', () => versions(s)[0] === NEW && s.complete('servers'))
  await s.wait(5 * MINUTE)
  expect(versions(s)).toEqual([NEW, OLD])
  await start(s, { names: ['agents'] })
  await upgraded(s, NEW)
})

channelStory('a blocked release is passed over, and --version chooses', async (s, publish) => {
  for (const version of [NEW, NEWER, NEWEST]) await publish(version)
  await s.patch(POLICY, { spec: { release: { block: ['v1.33.6'] } } })
  expect(await refusal(s, { version: NEWEST })).toMatch(
    `cannot start ${NEWEST}: it is listed in the RolloutPolicy's spec.release.block`,
  )
  expect(await refusal(s, { version: 'v1.33.9+rke2r1' })).toMatch(
    `version v1.33.9+rke2r1 is not waiting to start. Waiting: ${NEW}, ${NEWER}. The channel`,
  )
  expect((await start(s, { inWindow: true }))[0]).toMatch(`start ${NEWER} in a maintenance window`)
  await s.wait(5 * MINUTE)
  expect([versions(s), s.condition('servers', 'Complete')]).toEqual([
    [OLD, OLD],
    expect.stringMatching(/^False .* window opens at/),
  ])
  await start(s, { cancel: true })
  await s.wait(MINUTE)
  await start(s, { version: NEW.replace('+', '-') })
  await upgraded(s, NEW)
})

channelStory('what still blocks is named, and the request can be canceled', async (s, publish) => {
  await publish(NEW)
  const at = (minutes: number) => new Date(s.sandbox.clock.wall() + minutes * MINUTE).toISOString()
  await s.patch(POLICY, { spec: { exclusions: [{ from: at(-1), to: at(5), reason: 'sale' }] } })
  await s.annotatePlan('agents', { 'drover.io/paused': 'INC-1' })
  await s.annotateNode('agent-1', { 'drover.io/hold': 'true' })
  expect((await start(s)).slice(2)).toEqual([
    expect.stringMatching(/^Plan agents will still be blocked: the Plan is paused.*INC-1/),
    expect.stringMatching(/^Plan agents will still be blocked: .* does not allow .*\(sale\)/),
    'Plan agents will still wait for 1 node on hold (agent-1).',
    expect.stringMatching(/^Plan servers will still be blocked: .* does not allow .*\(sale\)/),
  ])
  await s.wait(MINUTE)
  expect(s.condition('servers', 'Complete')).toMatch(/^False .*\(sale\)/)

  expect((await start(s, { cancel: true }))[1]).toBe(
    `The request for Plan servers to start ${NEW} will be canceled. The release waits again.`,
  )
  await s.wait(6 * MINUTE)
  expect([versions(s), s.complete('servers'), upcoming(s, 'servers')]).toEqual([
    [OLD, OLD],
    true,
    [`${NEW} ReleasePending`],
  ])
})

channelStory('abort stops a start that the controller has not seen yet', async (s, publish) => {
  await publish(NEW)
  s.crash()
  await start(s)
  await act(s, 'abort', 'servers')
  await s.begin('drover-2')
  await s.wait(6 * MINUTE)
  expect([versions(s), s.cordons('server-1')]).toEqual([[OLD, OLD], s.cordons('agent-1')])
})

channelStory('abort releases the node of a started release', async (s, publish) => {
  await publish(NEW)
  await start(s)
  await s.until('the server is claimed', () => s.slots('servers').length > 0)
  await act(s, 'abort', 'servers')
  await s.wait(6 * MINUTE)
  expect([versions(s), s.cordoned('server-1')]).toEqual([[OLD, OLD], false])
})

channelStory('resume continues a complete Plan whose policy was deleted', async (s, publish) => {
  await publish(NEW)
  await s.remove(POLICY)
  await s.until('the policy is missed', () => upcoming(s, 'agents')[0] === `${NEW} PolicyGone`)
  expect(await act(s, 'resume', 'servers')).toMatch(`It will upgrade to ${NEW} without waiting`)
  await act(s, 'resume', 'agents')
  await upgraded(s, NEW)
})

story('a pinned Plan that waits only for its window starts', { sandbox: calm }, async (s) => {
  await s.begin()
  const window = { days: ['sunday'], startTime: '06:00', endTime: '07:00' }
  await s.apply(agents({ window }))
  await s.apply(agents({ window, version: 'r7', upgrade: { image: 'os-patch' } }, {}, 'os'))
  await s.wait(MINUTE)
  expect(await refusal(s)).toMatch(`different versions: agents for ${NEW}, os for r7. Choose one`)
  await start(s, { names: ['agents'] })
  await s.until('the Plan is complete', () => s.complete('agents'))
  expect(s.condition('os', 'Complete')).toMatch(/window is closed/)
  expect(await refusal(s, { names: ['agents'] })).toBe(
    'no release is waiting to start. To upgrade to another version, change spec.version',
  )
})
