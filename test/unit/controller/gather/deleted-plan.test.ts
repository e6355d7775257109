/** What the controller reads about a deleted Plan. */
import { expect, test } from '@jest/globals'
import { jobReader, planDeletedReader } from '../../../../src/controller/gather/deleted-plan.ts'
import type { Sources } from '../../../../src/controller/gather/reader.ts'
import { settings } from '../../../support/rollout/build.ts'

const ACTIVE = [{ metadata: {} }]
const TERMINATING = [{ metadata: { deletionTimestamp: '2026-03-02T12:00:00Z' } }]

/** Answers lists by their resource, and records their paths. */
function sources(
  lists: Readonly<Record<string, readonly object[]>>,
  paths: string[] = [],
): Sources {
  const list = async (path: string) => {
    paths.push(path)
    return { items: lists[path.slice(path.lastIndexOf('/') + 1)] ?? [] }
  }
  return { client: { list }, settings } as unknown as Sources
}
const planDeleted = (given: Sources, plan = 'other/p') =>
  planDeletedReader(given).read({ kind: 'planDeleted', about: '', maxAgeMs: 0, plan, uid: 'u' })
const job = (given: Sources, namespace: string, jobUID = 'j') =>
  jobReader(given).read({ kind: 'job', about: '', maxAgeMs: 0, namespace, node: 'a', jobUID })

test.each<[string, readonly object[], object, boolean]>([
  ['exists', ACTIVE, { uid: 'u' }, false],
  ['was recreated', ACTIVE, { uid: 'newer' }, true],
  ['is kept by a finalizer', ACTIVE, { uid: 'u', deletionTimestamp: '2026-03-02T12:00:00Z' }, true],
  ['is in a terminating namespace', TERMINATING, { uid: 'u' }, true],
])('whether a Plan is deleted when it %s', async (_what, namespaces, metadata, deleted) => {
  expect(await planDeleted(sources({ namespaces, plans: [{ metadata }] }))).toBe(deleted)
})

test("a Job's state is known in the controller's namespace, and in one that is deleted", async () => {
  const state = async (namespaces: readonly object[], namespace: string, uid: string) =>
    (await job(sources({ namespaces, jobs: [{ metadata: { uid } }] }), namespace)).state
  expect([
    await state(ACTIVE, settings.namespace, 'j'),
    await state(ACTIVE, settings.namespace, 'k'),
  ]).toEqual(['Exists', 'Gone'])
  expect([
    await state(ACTIVE, 'other', 'j'),
    await state(TERMINATING, 'other', 'j'),
    await state([], 'other', 'j'),
  ]).toEqual(['Unknown', 'Gone', 'Gone'])
})

test("a record cannot borrow the pods of another node's Job", async () => {
  const pods = ['a', 'b'].map((node) => ({
    metadata: { name: node, uid: node, labels: { 'upgrade.cattle.io/node': node } },
  }))
  expect(
    (await job(sources({ namespaces: ACTIVE, pods }), 'other')).pods.map(({ name }) => name),
  ).toEqual(['a'])
})

test('invalid names in a record cause no request', async () => {
  const paths: string[] = []
  const given = sources({ namespaces: ACTIVE }, paths)
  expect([await planDeleted(given, '../p'), await planDeleted(given, 'other/a,b')]).toEqual([
    true,
    true,
  ])
  expect([(await job(given, '..')).state, (await job(given, 'other', 'a,b')).state]).toEqual([
    'Gone',
    'Gone',
  ])
  expect(paths).toEqual([])
})
