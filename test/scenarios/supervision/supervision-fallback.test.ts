/** When a supervised upgrade falls back to the stock script, and when it must not. */
import { expect } from '@jest/globals'
import type { ImageProgram } from '../../../src/sandbox/machines/model.ts'
import {
  agents,
  agentsOnly,
  NEW,
  OLD,
  story,
  type Story,
  type StoryOptions,
} from '../../support/controller/story.ts'
import {
  AUTO,
  createdJobs,
  failureOf,
  IMAGE,
  machine,
  programsOn,
} from '../../support/controller/supervision-kit.ts'
import { AGENTS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'

const STOCK = 'rancher/rke2-upgrade'

interface Case {
  readonly reason: string
  readonly says: string
  readonly options?: StoryOptions
  readonly env?: Record<string, string>
  readonly plan?: object
  readonly arrange?: (s: Story) => unknown
}

function refuseOnAgents(s: Story, refusal: string): void {
  for (const name of AGENTS) machine(s, name).trouble.payload = { refusal }
}

const refusal = (reason: string, says: string): Case => ({
  reason,
  says,
  arrange: (s) => refuseOnAgents(s, reason),
})

const payloadIs = (program: ImageProgram) => (s: Story) => s.sandbox.programs.set('drover', program)

const CASES: readonly Case[] = [
  {
    reason: 'ImageUnavailable',
    says: IMAGE,
    arrange: (s) => s.sandbox.images.missing.add(IMAGE),
  },
  { reason: 'ImageUnknown', says: 'DROVER_SUPERVISE_IMAGE', env: { DROVER_SUPERVISE_IMAGE: '' } },
  {
    reason: 'Architecture',
    says: 'the architecture arm',
    options: {
      cluster: {
        ...agentsOnly,
        machine: (spec) => ({ ...spec, arch: 'arm', version: spec.role === 'server' ? NEW : OLD }),
      },
    },
  },
  {
    reason: 'PodRejected',
    says: 'the image is not signed',
    options: {
      sandbox: {
        admit: (_user, { resource }, body) =>
          resource === 'pods' && JSON.stringify(body ?? null).includes(IMAGE)
            ? { webhook: 'images.example', message: 'the image is not signed' }
            : undefined,
      },
    },
  },
  {
    reason: 'NotPrivileged',
    says: 'securityContext',
    plan: { upgrade: { image: STOCK, securityContext: { capabilities: { add: ['SYS_PTRACE'] } } } },
  },
  { reason: 'CannotRun', says: 'exit code 132', arrange: payloadIs(async () => 132) },
  refusal('WritableByOthers', 'can be changed by every user'),
  refusal('CannotReplace', 'cannot create a hard link'),
  refusal('NoPrivilege', "cannot inspect the machine's init process"),
  refusal('NotSupervised', 'rke2-agent.service'),
]

for (const { reason, says, options = {}, env, plan, arrange } of CASES) {
  story(
    `Auto, ${reason}: the stock script upgrades, and the status says so`,
    options,
    async (s) => {
      arrange?.(s)
      await s.begin(undefined, { ...AUTO, ...env })
      await s.apply(agents(plan))
      await s.until('complete', () => s.complete('agents'))
      for (const name of AGENTS) {
        expect([machine(s, name).running, s.cordons(name)]).toEqual([NEW, 1])
        expect(programsOn(s, name)).toContain(STOCK)
        expect(programsOn(s, name)).not.toContain('drover upgrade')
      }
      const condition = s.condition('agents', 'Supervised')
      expect(condition).toMatch(
        new RegExp(`^False ${reason}: .*not supervised and cannot roll back`),
      )
      expect(condition).toContain(says)
      const onNodes = s.events('Unsupervised').filter(({ on }) => on.startsWith('Node/'))
      expect(onNodes.map(({ count }) => count)).toEqual([1, 1, 1])
      await s.wait(MINUTE)
      expect(s.jobs().filter(({ status }) => (status?.active ?? 0) > 0)).toEqual([])
    },
  )

  story(`Required, ${reason}: the nodes are left alone`, options, async (s) => {
    arrange?.(s)
    await s.begin(undefined, { ...AUTO, ...env })
    await s.apply(rolloutPolicy({ supervise: 'Required' }))
    await s.apply(agents(plan))
    await s.wait(20 * MINUTE)
    expect(s.condition('agents', 'Stalled')).toMatch(/^True /)
    expect(s.condition('agents', 'Complete')).toContain('supervise is set to Required')
    expect(s.condition('agents', 'Complete')).toContain(says)
    expect(AGENTS.map((name) => [machine(s, name).onDisk, s.cordons(name)])).toEqual(
      AGENTS.map(() => [OLD, 0]),
    )
  })
}

const stockRuns = (s: Story) =>
  AGENTS.flatMap((name) => programsOn(s, name)).filter((one) => one === STOCK)

const failedNode = (s: Story) => AGENTS.find((name) => failureOf(s, name) !== undefined)

async function failFirstNode(s: Story): Promise<string> {
  await s.begin(undefined, AUTO)
  await s.apply(agents())
  await s.until('a node has failed', () => failedNode(s) !== undefined)
  return failedNode(s)!
}

for (const reason of [
  'CgroupV1',
  'BadPayload',
  'ImageMissing',
  'NoSpace',
  'WrongVersion',
  'SnapshotFailed',
])
  story(`${reason} fails the node before its cordon`, {}, async (s) => {
    refuseOnAgents(s, reason)
    const node = await failFirstNode(s)
    expect(failureOf(s, node)).toMatchObject({
      reason: 'PrepareFailed',
      message: expect.stringContaining(reason),
    })
    await s.wait(10 * MINUTE)
    expect([stockRuns(s), s.cordons(node)]).toEqual([[], 0])
  })

story('a payload that is killed is no reason to fall back', {}, async (s) => {
  payloadIs(async () => 137)(s)
  const node = await failFirstNode(s)
  expect([failureOf(s, node)?.reason, stockRuns(s)]).toEqual(['PrepareFailed', []])
})

story('a short outage of the registry is no reason to fall back', {}, async (s) => {
  await s.begin(undefined, AUTO)
  s.sandbox.images.missingUntil(IMAGE, s.sandbox.clock.wall() + MINUTE)
  await s.apply(agents())
  await s.until('complete', () => s.complete('agents'))
  expect([stockRuns(s), s.condition('agents', 'Supervised')]).toEqual([[], 'True Supervised: '])
})

story("a pull error of the Plan's own image is no reason to fall back", {}, async (s) => {
  await s.begin(undefined, { ...AUTO, SYSTEM_UPGRADE_JOB_IMAGE_PULL_POLICY: 'Always' })
  await s.apply(agents())
  await s.until('a check Job', () => createdJobs(s).length > 0)
  const image = `${STOCK}:${NEW.replace('+', '-')}`
  s.sandbox.images.missingUntil(image, s.sandbox.clock.wall() + 3 * MINUTE)
  await s.until('complete', () => s.complete('agents'))
  expect([stockRuns(s), s.condition('agents', 'Supervised')]).toEqual([[], 'True Supervised: '])
})

/** Returns a function that lets the drain of agent-2 end. */
async function fallBackAndDrain(s: Story): Promise<() => Promise<unknown>> {
  machine(s, 'agent-2').trouble.payload = { refusal: 'WritableByOthers' }
  await s.begin(undefined, AUTO)
  await s.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'slow', namespace: 'default', finalizers: ['example.com/slow'] },
    spec: {
      nodeName: 'agent-2',
      terminationGracePeriodSeconds: 600,
      containers: [{ name: 'app', image: 'app:1' }],
    },
  })
  await s.apply(agents({ concurrency: 3, drain: { force: true } }))
  await s.until('agent-2 is cordoned', () => s.cordoned('agent-2'))
  return () => s.patch('/api/v1/namespaces/default/pods/slow', { metadata: { finalizers: null } })
}

story('a node that has fallen back does not start after another has rolled back', {}, async (s) => {
  s.sandbox.releases.set(NEW, 'crash')
  const endDrain = await fallBackAndDrain(s)
  await s.until('agent-1 has rolled back', () => failureOf(s, 'agent-1') !== undefined)
  await endDrain()
  await s.wait(15 * MINUTE)
  expect([stockRuns(s), machine(s, 'agent-2').running]).toEqual([[], OLD])
  expect(failureOf(s, 'agent-2')?.message).toContain('this release has failed on node agent-')
  expect(s.cordoned('agent-2')).toBe(false)
})

story("an earlier release's fallback after a failed backup is decided again", {}, async (s) => {
  const endDrain = await fallBackAndDrain(s)
  machine(s, 'agent-2').trouble.payload = { refusal: 'SnapshotFailed' }
  await s.wait(MINUTE)
  const record = JSON.stringify(s.record('agent-2')).replace('WritableByOthers', 'SnapshotFailed')
  await s.patch('/api/v1/nodes/agent-2', {
    metadata: { annotations: { 'drover.io/node-upgrade': record } },
  })
  await endDrain()
  await s.wait(15 * MINUTE)
  expect(stockRuns(s)).toEqual([])
  expect(failureOf(s, 'agent-2')?.message).toContain('SnapshotFailed')
})

story('a retry after a refusal does not fall back', {}, async (s) => {
  refuseOnAgents(s, 'CgroupV1')
  const node = await failFirstNode(s)
  refuseOnAgents(s, 'WritableByOthers')
  for (const attempts of [2, 3]) {
    await s.annotatePlan('agents', { 'drover.io/retry': String(attempts) })
    await s.until('it fails again', () => failureOf(s, node)?.attempts === attempts)
    expect(failureOf(s, node)?.message).toContain('have refused this release on the node before')
  }
  expect(stockRuns(s)).toEqual([])
})

story('after a rollback, no node gets that release from the stock script', {}, async (s) => {
  s.sandbox.releases.set(NEW, 'crash')
  await s.begin(undefined, AUTO)
  await s.apply(rolloutPolicy({ failure: { maxFailures: 2 } }))
  await s.apply(agents())
  await s.until('a node is cordoned', () => AGENTS.some((name) => s.cordoned(name)))
  const first = AGENTS.find((name) => s.cordoned(name))!
  const others = AGENTS.filter((name) => name !== first)
  for (const name of others) machine(s, name).trouble.payload = { refusal: 'WritableByOthers' }
  await s.until('a second node has failed', () => others.some((name) => failureOf(s, name)))
  expect(others.map((name) => failureOf(s, name)?.message).join()).toContain(
    `a supervised upgrade to this release has failed on node ${first}`,
  )
  expect(stockRuns(s)).toEqual([])
})

story('a refusal after the cordon fails the node', {}, async (s) => {
  await s.begin(undefined, AUTO)
  await s.apply(agents())
  await s.until('a node is cordoned', () => AGENTS.some((name) => s.cordoned(name)))
  refuseOnAgents(s, 'WritableByOthers')
  await s.until('a node has failed', () => failedNode(s) !== undefined)
  expect([failureOf(s, failedNode(s)!)?.reason, stockRuns(s)]).toEqual(['JobFailed', []])
})

story('the next release starts with a clean status', {}, async (s) => {
  machine(s, 'agent-2').trouble.payload = { refusal: 'WritableByOthers' }
  await s.begin(undefined, AUTO)
  await s.apply(agents())
  await s.until('complete', () => s.complete('agents'))
  expect(s.condition('agents', 'Supervised')).toMatch(
    /^False WritableByOthers: agent-2 was not supervised and cannot roll back: refusing to run .* chmod go-w \S+$/,
  )
  await s.patchPlan('agents', { version: 'v1.33.5+rke2r1' })
  await s.wait(MINUTE)
  expect(s.condition('agents', 'Supervised')).toBe('True Supervised: ')
})
