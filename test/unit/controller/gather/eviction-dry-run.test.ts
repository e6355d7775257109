/**
 * Dry runs of evictions against an API server with budgets: the message is that of a real eviction,
 * and no pod is evicted.
 */
import { expect, test } from '@jest/globals'
import { ApiError } from '../../../../src/kube/client/api-error.ts'
import type { Client } from '../../../../src/kube/client/client.ts'
import type { Sources } from '../../../../src/controller/gather/reader.ts'
import {
  evictionDryRunReader,
  dryRunEvictions,
} from '../../../../src/controller/gather/eviction-dry-run.ts'

const pod = (name: string) => ({ namespace: 'default', name, uid: `uid-${name}` })
const answer = (status: number, message: string) =>
  new ApiError('POST', {
    status,
    headers: {},
    body: { kind: 'Status', status: 'Failure', code: status, message },
  } as never)

/** Answers the eviction of each pod as given, and records the requests. */
function server(answers: Readonly<Record<string, Error>>): {
  client: Client
  asked: { path: string; body: unknown; options: unknown }[]
} {
  const asked: { path: string; body: unknown; options: unknown }[] = []
  const create = (path: string, body: unknown, options: unknown) => {
    asked.push({ path, body, options })
    const failure = answers[/pods\/(.*)\/eviction$/.exec(path)?.[1] ?? '']
    return failure === undefined ? Promise.resolve({}) : Promise.reject(failure)
  }
  return { client: { create } as unknown as Client, asked }
}

test("each eviction is sent as a dry run, with the pod's UID and the grace period of the drain", async () => {
  const { client, asked } = server({})
  const tries = await dryRunEvictions(client, [pod('web')], 5)
  expect([...tries.asked, ...tries.refused]).toEqual(['uid-web'])
  expect(asked).toEqual([
    {
      path: '/api/v1/namespaces/default/pods/web/eviction',
      body: {
        apiVersion: 'policy/v1',
        kind: 'Eviction',
        metadata: { name: 'web', namespace: 'default' },
        deleteOptions: { preconditions: { uid: 'uid-web' }, gracePeriodSeconds: 5 },
      },
      options: { dryRun: true },
    },
  ])
})

test('a refusal is returned with the message of the API server, and a deleted pod is ignored', async () => {
  const { client } = server({
    budget: answer(429, 'Cannot evict pod'),
    several: answer(500, 'more than one PodDisruptionBudget'),
    webhook: answer(403, 'denied'),
    gone: answer(404, 'not found'),
    another: answer(409, 'UID differs'),
  })
  const tries = await dryRunEvictions(
    client,
    ['budget', 'several', 'webhook', 'gone', 'another', 'free'].map(pod),
    undefined,
  )
  expect([...tries.refused.keys()].toSorted((a, b) => a.localeCompare(b))).toEqual([
    'uid-budget',
    'uid-several',
    'uid-webhook',
  ])
  expect(tries.refused.get('uid-budget')).toContain('Cannot evict pod')
  expect(tries.asked.size).toBe(6)
})

test('a terminating namespace is no refusal, and a denial by a webhook is one whatever its status code', async () => {
  const details = { causes: [{ reason: 'NamespaceTerminating' }] }
  const { client } = server({
    terminating: new ApiError('POST', {
      status: 403,
      body: { message: 'pods "terminating" is forbidden', details },
    }),
    denied: answer(409, 'admission webhook "guard.example.com" denied the request: busy'),
  })
  expect([
    ...(
      await dryRunEvictions(client, ['terminating', 'denied'].map(pod), undefined)
    ).refused.keys(),
  ]).toEqual(['uid-denied'])
})

test('an eviction without an answer makes the whole check fail', async () => {
  await expect(
    dryRunEvictions(server({ web: new Error('socket hang up') }).client, [pod('web')], undefined),
  ).rejects.toThrow('socket hang up')
  await expect(
    dryRunEvictions(server({ web: answer(401, 'who are you') }).client, [pod('web')], undefined),
  ).rejects.toThrow('who are you')
})

/**
 * A reader whose clock and API server the test controls. `read` returns the names of the pods that
 * it sent a dry run for.
 */
function reader(answers: Readonly<Record<string, Error>>, names: readonly string[]) {
  const { client, asked } = server(answers)
  const clock = { now: 0, mono: () => clock.now }
  const { read } = evictionDryRunReader({ client, process: { clock } } as unknown as Sources)
  return async (at: number) => {
    clock.now = at
    const result = await read({
      kind: 'tries',
      about: 'agent-1',
      maxAgeMs: 0,
      pods: names.map(pod),
    }).catch((error: Error) => error)
    return { result, sent: asked.splice(0).map(({ path }) => path.split('/').at(-2)) }
  }
}

test('after a lost connection only the unanswered dry run is sent again, and the earlier answers count', async () => {
  const answers: Record<string, Error> = {
    lost: new Error('socket hang up'),
    budget: answer(429, 'Cannot evict pod'),
  }
  const names = ['lost', 'budget', 'a', 'b', 'c', 'd', 'e']
  const read = reader(answers, names)
  expect(await read(0)).toEqual({ result: answers['lost'], sent: names })
  expect((await read(5000)).sent).toEqual(['lost'])
  delete answers['lost']
  expect(await read(15_000)).toEqual({
    result: {
      asked: new Set(names.map((name) => `uid-${name}`)),
      refused: new Map([['uid-budget', expect.stringContaining('Cannot evict')]]),
    },
    sent: ['lost'],
  })
  // A complete answer is not reused: the next read is a new check.
  expect((await read(16_000)).sent).toEqual(names)
})

test('an answer that is kept from a failed read expires after a minute', async () => {
  const read = reader({ lost: new Error('socket hang up') }, ['lost', 'web'])
  await read(0)
  expect((await read(59_999)).sent).toEqual(['lost'])
  expect((await read(60_000)).sent).toEqual(['lost', 'web'])
})
