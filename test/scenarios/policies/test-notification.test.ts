/** A test notification, from the operator's request through the controller to the result. */
import { expect } from '@jest/globals'
import { ANNOTATION_TEST_NOTIFICATION, policiesPath } from '../../../src/api/names.ts'
import { policyCRD } from '../../../src/api/policy/crd-policy.ts'
import { TransportError } from '../../../src/base/errors.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import type { Outside } from '../../../src/base/process.ts'
import {
  testNotification,
  type TestOptions,
} from '../../../src/commands/test-notify/test-notification.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { story, type Story } from '../../support/controller/story.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

const namespace = 'system-upgrade'

/** A webhook that responds with this status, or never. */
const hook = (answer: number | 'hang'): string => `https://hooks.example/secret-token/${answer}`

const policy = (notify: readonly object[], name = 'told') => ({
  apiVersion: 'drover.io/v1alpha1',
  kind: 'RolloutPolicy',
  metadata: { name, namespace },
  spec: { planNames: ['agents'], notify },
})

/** Some users are named after the verb that they lack. */
function webhookStory(name: string, tell: (s: Story, bodies: unknown[]) => Promise<void>): void {
  const bodies: unknown[] = []
  let current: Story | undefined
  const post: Outside['post'] = async (url, body, timeoutMs, signal) => {
    bodies.push(body)
    const status = Number(url.split('/').at(-1))
    if (status > 0) return { status, statusLine: '', headers: {}, body: url }
    await current?.sandbox.clock.sleep(timeoutMs, signal)
    throw new TransportError('Timeout', `POST ${url}: no response`)
  }
  const sandbox = {
    allow: (user: string, { verb }: { verb: string }) => user !== `cannot-${verb}`,
  }
  story(name, { outside: { ...noOutsideAccess, post }, sandbox }, (s) => {
    current = s
    return tell(s, bodies)
  })
}

function run(
  s: Story,
  options: Partial<TestOptions> = {},
  user = 'admin',
  stop = new AbortController(),
) {
  const defaults = { namespace, policy: undefined, timeoutMs: 30 * SECOND, command: 'drover' }
  return s.sandbox.finish(
    testNotification(
      s.sandbox.process('cli', user),
      { ...defaults, requested: async () => undefined, ...options },
      stop.signal,
    ),
  )
}

const patch = (s: Story, body: object) =>
  createClient(s.sandbox.process('kubectl', 'admin')).mergePatch(
    `${policiesPath(namespace)}/told`,
    body,
  )

const annotate = (s: Story, value: string) =>
  patch(s, { metadata: { annotations: { [ANNOTATION_TEST_NOTIFICATION]: value } } })

const stored = (s: Story) => s.sandbox.server.peek('rolloutpolicies.drover.io', 'told', namespace)
const requestOn = (s: Story) => stored(s)?.metadata.annotations?.[ANNOTATION_TEST_NOTIFICATION]

webhookStory('each webhook gets one attempt in its format, without a Plan', async (s, bodies) => {
  await s.begin()
  await s.apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'teams', namespace, labels: { 'drover.io/readable': 'true' } },
    data: { url: Buffer.from(hook(202)).toString('base64') },
  })
  await s.apply(
    policy([
      { url: hook(200), events: ['NodeFailed'] },
      { url: hook(400), format: 'GoogleChat' },
      { url: hook(503) },
      { url: hook('hang') },
      { secretRef: { name: 'teams', key: 'url' }, format: 'Teams' },
      { secretRef: { name: 'missing', key: 'url' } },
    ]),
  )
  const { webhooks, ...rest } = await run(s)
  expect(rest).toEqual({ policy: 'told', plans: [] })
  expect(webhooks.map(Object.values)).toEqual([
    ['spec.notify[0]', 'Generic', 'Accepted', ''],
    ['spec.notify[1]', 'GoogleChat', 'Refused', 'HTTP status 400'],
    ['spec.notify[2]', 'Generic', 'Failed', 'HTTP status 503'],
    ['spec.notify[3]', 'Generic', 'Failed', 'Timeout'],
    ['spec.notify[4]', 'Teams', 'Accepted', ''],
    ['spec.notify[5]', 'Generic', 'Failed', 'cannot read Secret missing: HTTP status 404'],
  ])
  await s.wait(10 * MINUTE)
  expect(bodies).toHaveLength(5)
  expect(bodies[0]).toEqual({
    id: expect.stringContaining(`${stored(s)?.metadata.uid}/Test/`),
    event: 'Test',
    text: '[cluster of server-1] Test notification from Drover for RolloutPolicy system-upgrade/told. No action is needed.',
    at: expect.any(String),
    cluster: 'server-1',
    plan: { namespace, name: '', uid: '' },
    policy: 'told',
    version: '',
    hash: '',
    nodes: { selected: 0, done: 0, inFlight: 0, failed: 0, held: 0 },
  })
  expect([bodies[1], bodies[4]]).toMatchObject([{ cardsV2: [{}] }, { type: 'message' }])
  expect(requestOn(s)).toBeUndefined()
})

webhookStory('a second test does not report the result of the first', async (s) => {
  await s.begin()
  await s.apply(policy([{ url: hook(200) }]))
  await run(s)
  await s.sandbox.finish(patch(s, { spec: { notify: [{ url: hook('hang') }] } }))
  expect((await run(s)).webhooks).toMatchObject([{ result: 'Failed' }])
})

webhookStory('an annotation that stays is served once, also by a new leader', async (s, bodies) => {
  await s.begin()
  await s.apply(policy([{ url: hook(200) }]))
  await s.sandbox.finish(annotate(s, `x${'😀'.repeat(1000)}`))
  await s.wait(MINUTE)
  s.crash()
  await s.begin('drover-2')
  await s.wait(10 * MINUTE)
  expect(bodies).toHaveLength(1)
  expect(stored(s)).toMatchObject({
    status: { notificationTest: { request: `x${'😀'.repeat(99)}` } },
  })
  expect(s.writes({ resource: 'rolloutpolicies' })).toHaveLength(2)
})

webhookStory('without a controller, the test ends and is not sent later', async (s, bodies) => {
  await s.apply(policyCRD)
  await s.apply(policy([{ url: hook(200) }]))
  await expect(run(s)).rejects.toThrow('the controller reported no result within 30s')
  await s.begin()
  await s.wait(MINUTE)
  expect(bodies).toEqual([])
})

webhookStory("an interrupted test removes its request, but not another's", async (s) => {
  await s.apply(policyCRD)
  await s.apply(policy([{ url: hook(200) }]))
  const stop = new AbortController()
  await expect(run(s, { requested: async () => stop.abort() }, 'admin', stop)).rejects.toThrow()
  expect(requestOn(s)).toBeUndefined()
  const requested = async () => void (await annotate(s, 'other'))
  await expect(run(s, { requested })).rejects.toThrow('was replaced or removed')
  expect(requestOn(s)).toBe('other')
})

webhookStory('a test that cannot start says why', async (s) => {
  await s.apply(policyCRD)
  await s.apply(policy([], 'silent'))
  await expect(run(s)).rejects.toThrow('no RolloutPolicy in namespace system-upgrade has webhooks')
  await expect(run(s, { policy: 'silent' })).rejects.toThrow('RolloutPolicy silent has no webhooks')
  await expect(run(s, { policy: 'typo' })).rejects.toThrow('RolloutPolicy "typo" not found')
  await s.apply(policy([{ url: hook(200) }]))
  for (const verb of ['list', 'patch'])
    await expect(run(s, {}, `cannot-${verb}`)).rejects.toThrow(`you cannot ${verb} RolloutPolicies`)
  await s.apply(policy([{ url: 'http://[' }], 'broken'))
  await expect(run(s)).rejects.toMatchObject({ hint: 'Name one of them: broken, told' })
  await expect(run(s, { policy: 'broken' })).rejects.toThrow('is invalid: spec.notify[0].url')
})
