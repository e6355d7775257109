import { describe, expect, test } from '@jest/globals'
import type { Datastore } from '../../../../src/payload/find/find-datastore.ts'
import type { Journal } from '../../../../src/payload/journal/journal.ts'
import type { MachineFiles } from '../../../../src/payload/machine/host.ts'
import type { ApiServerWatch } from '../../../../src/payload/rollback/api-server-starts.ts'
import {
  datastoreChange,
  datastoreFingerprint,
  datastoreOf,
} from '../../../../src/payload/rollback/datastore.ts'
import { NEW } from '../../../support/payload/kit.ts'
import { createMachine } from '../../../support/payload/machine.ts'
import { journalWith, releaseOf } from '../../../unit/payload/fixtures.ts'

const DATA = '/data'
const ETCD = `${DATA}/server/db/etcd/member/snap/db`
const ETCD_LOG = `${DATA}/server/db/etcd/member/wal/0.wal`
const SQLITE = `${DATA}/server/db/state.db`
/** When the old release's process ended. */
const GONE_AT = 1000

const SERVED: ApiServerWatch = { observe: () => {}, neverServed: async () => false }
const NEVER_SERVED: ApiServerWatch = { ...SERVED, neverServed: async () => true }
const NOT_ASKED: ApiServerWatch = {
  ...SERVED,
  neverServed: () => Promise.reject(new Error("the API server's logs were read")),
}

function filesWith(contents: Readonly<Record<string, string>>, modifiedAt = GONE_AT): MachineFiles {
  const machine = createMachine()
  for (const [path, data] of Object.entries(contents))
    machine.file(path, data).modifiedAt = modifiedAt
  return machine.host.machine
}

describe('RKE2', () => {
  const MINOR = 'v1.34.1+rke2r1'
  const withEtcd = (tag: string, database = ''): MachineFiles =>
    filesWith({
      [`${DATA}/agent/pod-manifests/etcd.yaml`]: `image: rancher/hardened-etcd:${tag}\n`,
      [ETCD]: database,
    })
  const stepTo = (version: string, etcdBefore = 'v3.5.21'): Journal =>
    journalWith({
      dataDir: DATA,
      to: releaseOf(version),
      datastore: datastoreFingerprint(withEtcd(etcdBefore), DATA),
    })

  test.each([
    ['v3.5.21', 'v3.6.4', 'v3.5 to v3.6'],
    ['approved', 'v3.6.4', 'an unknown version to v3.6'],
    ['v3.5.21', 'approved', 'v3.5 to an unknown version'],
  ])('stays if the tag of etcd changes from %s to %s', async (before, after, change) => {
    expect(await datastoreChange(withEtcd(after), stepTo(MINOR, before), GONE_AT, NOT_ASKED)).toBe(
      `the upgrade changed etcd from ${change}`,
    )
  })

  test.each([
    ['with a patch of etcd', withEtcd('v3.5.26'), stepTo(NEW)],
    [
      'while etcd has its old cluster version',
      withEtcd('v3.6.4', 'clusterVersion3.5.0'),
      stepTo(NEW),
    ],
    ['from a minor version that has changed no manifest', withEtcd('v3.5.21'), stepTo(MINOR)],
    ['on an agent', withEtcd('v3.6.4'), { ...stepTo(MINOR), role: 'agent' as const }],
  ])('can go back %s', async (_, files, journal) => {
    expect(await datastoreChange(files, journal, GONE_AT, NOT_ASKED)).toBeUndefined()
  })

  test('stays on a minor version with new manifests, unless it has never served', async () => {
    const files = withEtcd('v3.5.26')
    expect(await datastoreChange(files, stepTo(MINOR), GONE_AT, SERVED)).toContain(
      `the API server of ${MINOR}`,
    )
    expect(await datastoreChange(files, stepTo(MINOR), GONE_AT, NEVER_SERVED)).toBeUndefined()
  })
})

describe('K3s', () => {
  const step = (from: string, to: string): Journal =>
    journalWith({
      distribution: 'k3s',
      dataDir: DATA,
      storage: { kind: 'Etcd' },
      from: releaseOf(`${from}+k3s1`),
      to: releaseOf(`${to}+k3s1`),
    })
  const PATCH = step('v1.33.4', 'v1.33.5')
  const PATCH_WITH_NEW_ETCD = step('v1.33.10', 'v1.33.11')
  const MINOR: Journal = { ...step('v1.32.4', 'v1.33.5'), etcdVersion: 'v3.5' }
  const WRITTEN = "v1.33.5+k3s1 has already written to the cluster's datastore"

  test.each([
    ['a patch', '3.6', PATCH, undefined],
    ['a patch with a new etcd', '3.5', PATCH_WITH_NEW_ETCD, undefined],
    ['a patch with a new etcd', '3.6', PATCH_WITH_NEW_ETCD, expect.stringContaining('etcd 3.6')],
    ['a minor version', '3.5', MINOR, undefined],
    ['a minor version', '3.6', MINOR, WRITTEN],
  ])("after %s, with etcd's cluster version %s", async (_, version, journal, obstacle) => {
    const files = filesWith({ [ETCD]: `clusterVersion${version}.0` })
    expect(await datastoreChange(files, journal, GONE_AT, NEVER_SERVED)).toEqual(obstacle)
  })

  test.each<[string, Datastore]>([
    [ETCD, { kind: 'Etcd' }],
    [ETCD_LOG, { kind: 'Etcd' }],
    [SQLITE, { kind: 'SQLite', file: SQLITE }],
    [`${SQLITE}-wal`, { kind: 'SQLite', file: SQLITE }],
    [ETCD, { kind: 'SQLite', file: SQLITE }],
  ])('a write to %s with %j counts once the old process is gone', async (path, storage) => {
    const afterWriteAt = (time: number) =>
      datastoreChange(
        filesWith({ [path]: 'clusterVersion3.5.0' }, time),
        { ...MINOR, storage },
        GONE_AT,
        SERVED,
      )
    expect(await afterWriteAt(GONE_AT - 1)).toBeUndefined()
    expect(await afterWriteAt(GONE_AT)).toBe(WRITTEN)
  })

  test.each([
    ['External', 'the external datastore'],
    ['EtcdElsewhere', 'not on this machine'],
    ['Unknown', 'not on this machine'],
  ] as const)(
    'the datastore %s counts as written once the old process is gone',
    async (kind, where) => {
      const journal = { ...MINOR, storage: { kind } }
      expect(await datastoreChange(filesWith({}), journal, undefined, SERVED)).toBeUndefined()
      expect(await datastoreChange(filesWith({}), journal, GONE_AT, SERVED)).toContain(where)
    },
  )

  test('the machine shows the datastore only if the journal does not', () => {
    const files = filesWith({ [SQLITE]: 'rows' })
    expect(datastoreOf(files, MINOR)).toEqual({ kind: 'Etcd' })
    expect(datastoreOf(files, { ...MINOR, storage: undefined })).toEqual({
      kind: 'SQLite',
      file: SQLITE,
    })
  })
})
