import { expect, test } from '@jest/globals'
import { datastoreOf } from '../../../../src/payload/rollback/datastore.ts'
import { type Datastore, findDatastore } from '../../../../src/payload/find/find-datastore.ts'
import { findServices, onlyService } from '../../../../src/payload/find/find-service.ts'
import { B, DB, type K3sSetup, k3sMachine, STATE } from '../k3s-machine.ts'
import { carry, rke2Machine, run } from '../../../support/payload/kit.ts'
import type { Machine } from '../../../support/payload/machine.ts'

const found = ({ host }: Machine): Datastore =>
  findDatastore(host.machine, onlyService(findServices(host), undefined))
const sqlite = (file: string): Datastore => ({ kind: 'SQLite', file })
const POSTGRES = 'datastore-endpoint: postgres://db'
const WAL = `${DB}/etcd/member/wal/0.wal`
const MINOR = { version: 'v1.34.1+k3s1', carries: B }

test.each<[string, K3sSetup, Datastore]>([
  ['the default', {}, sqlite(STATE)],
  ['hidden arguments', { args: '$HIDDEN', sqliteFile: '/srv/k.db' }, sqlite('/srv/k.db')],
  ['etcd', { datastore: 'etcd' }, { kind: 'Etcd' }],
  ['etcd, which wins over an endpoint', { datastore: 'etcd', config: POSTGRES }, { kind: 'Etcd' }],
])('K3s with %s', (_, setup, expected) => {
  expect(found(k3sMachine(setup))).toEqual(expected)
})

test.each<[K3sSetup, string, Datastore]>([
  [{}, STATE, sqlite(STATE)],
  [{}, `${DB}/etcd/member/snap/db`, { kind: 'Unknown' }],
  [{ config: POSTGRES }, STATE, { kind: 'External' }],
  [{ args: '$HIDDEN' }, STATE, { kind: 'Unknown' }],
  [
    { args: '$OPTS', environ: 'OPTS=--debug --datastore-endpoint mysql://db\0' },
    STATE,
    { kind: 'External' },
  ],
  [
    { args: `--datastore-endpoint=\${URL}`, environ: 'URL=sqlite:///k.db\0' },
    '/k.db',
    sqlite('/k.db'),
  ],
  [{ config: 'datastore-endpoint: sqlite://' }, STATE, sqlite(STATE)],
  [
    { config: 'datastore-endpoint: sqlite://./db/k.db?_journal=WAL' },
    `${DB}/k.db`,
    sqlite(`${DB}/k.db`),
  ],
  [{ config: 'datastore-endpoint: litestream://file:/k.db' }, '/k.db', sqlite('/k.db')],
  [{ args: '--disable-etcd' }, WAL, { kind: 'EtcdElsewhere' }],
  [{ config: 'disable-etcd: false' }, WAL, { kind: 'Etcd' }],
])('K3s with %j, and %s that it has not opened', (setup, file, expected) => {
  const machine = k3sMachine({ ...setup, datastore: 'elsewhere' })
  machine.file(file, '')
  expect(found(machine)).toEqual(expected)
})

test.each([
  ['', 'Etcd'],
  [POSTGRES, 'External'],
  ['datastore-endpoint: sqlite://', 'SQLite'],
  ['disable-etcd: true', 'SQLite'],
  ['disable-etcd: true\nserver: https://etcd-1:9345', 'EtcdElsewhere'],
])('RKE2 with the files of both etcd and SQLite, and %j: %s', (config, kind) => {
  const machine = rke2Machine('server')
  machine.file('/var/lib/rancher/rke2/server/db/state.db', '')
  machine.file('/etc/rancher/rke2/config.yaml', config)
  expect(found(machine).kind).toBe(kind)
})

test.each([
  ['sqlite', false, 'SQLite'],
  ['etcd', false, 'Etcd'],
  ['sqlite', true, 'External'],
] as const)(
  'an earlier journal, files of %s, external %s: %s',
  (datastore, externalDatastore, kind) => {
    const journal = {
      distribution: 'k3s',
      role: 'server',
      dataDir: '/var/lib/rancher/k3s',
      externalDatastore,
    } as const
    expect(datastoreOf(k3sMachine({ datastore }).host.machine, journal).kind).toBe(kind)
  },
)

test.each(['sqlite', 'elsewhere'] as const)(
  'prepare asks for no etcd snapshot: %s',
  async (datastore) => {
    const machine = k3sMachine({ datastore })
    carry(machine, MINOR, 'k3s')
    expect((await run(machine, 'prepare')).result.result).toBe('Prepared')
    expect(machine.state.ran.join()).not.toContain('etcd-snapshot')
  },
)

test.each<[K3sSetup, 'flaky' | 'touch', string]>([
  [{ datastore: 'elsewhere', args: '$HIDDEN' }, 'flaky', 'DatastoreTouched'],
  [{ datastore: 'elsewhere', args: '--disable-etcd' }, 'flaky', 'DatastoreTouched'],
  [{ datastore: 'etcd' }, 'flaky', 'RolledBack'],
  [{ sqliteFile: '/srv/k.db' }, 'flaky', 'RolledBack'],
  [{ sqliteFile: '/srv/k.db' }, 'touch', 'DatastoreTouched'],
])('a broken minor release on %j, %s: %s', async (setup, behaviour, expected) => {
  const machine = k3sMachine(setup)
  if (behaviour === 'flaky') machine.file(STATE, 'leftover').modifiedAt = 0
  carry(machine, { ...MINOR, behaviour }, 'k3s')
  expect((await run(machine)).result.result).toBe(expected)
})
