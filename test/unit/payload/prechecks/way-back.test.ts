/** A requested rollback, and what etcd's real cluster version allows. */
import { expect, test } from '@jest/globals'
import type { Host } from '../../../../src/payload/machine/host.ts'
import { B, DB, k3sMachine } from '../k3s-machine.ts'
import { carry, lastingSteps, NEW, OLD, rke2Machine, run } from '../../../support/payload/kit.ts'
import { imagesOf } from '../../../support/payload/machine.ts'

const RKE2_DB = '/var/lib/rancher/rke2/server/db/etcd/member/snap/db'
/** As in the databases of etcd 3.5.30 and 3.6.7, which keep the earlier value in a free page. */
const AT_35 = '\0clusterVersion3.5.0\0'
const AT_36 = `${AT_35}clusterVersion3.6.0\0`

test.each([
  [NEW, OLD, 'Upgraded'],
  ['v1.33.9+rke2r1', OLD, 'Downgrade'],
])('the rollback of %s takes a machine back to %s: %s', async (rollbackFrom, version, expected) => {
  const machine = rke2Machine('server', NEW)
  carry(machine, { version })
  const { result } = await run(machine, 'upgrade', { rollbackFrom, allowDowngrade: true })
  expect(result.result).toBe(expected)
})

test.each([
  ['server', 'Downgrade'],
  ['agent', 'Prepared'],
] as const)('back by a minor version on a %s: %s', async (role, expected) => {
  const machine = rke2Machine(role, NEW)
  carry(machine, { version: 'v1.32.9+rke2r1' })
  expect((await run(machine, 'prepare', { rollbackFrom: NEW })).result.result).toBe(expected)
})

test.each([
  [AT_35, 'Prepared'],
  [AT_36, 'Downgrade'],
  ['unknown', 'Downgrade'],
])('back to etcd 3.5 with the database %j: %s', async (data, expected) => {
  const rollbackFrom = 'v1.33.11+k3s1'
  const machine = k3sMachine({ about: { version: rollbackFrom }, datastore: 'etcd' })
  machine.file(`${DB}/etcd/member/snap/db`, data)
  carry(machine, { version: 'v1.33.10+k3s1', carries: B }, 'k3s')
  const { result } = await run(machine, 'prepare', { rollbackFrom, snapshot: false })
  expect(result.result).toBe(expected)
})

test('an old image that is gone is refused before the cordon, although there are archives', async () => {
  const machine = rke2Machine('server', NEW)
  const image = `index.docker.io/${imagesOf({ version: OLD })['kube-apiserver']}`
  machine.file('/var/lib/rancher/rke2/agent/images/rke2-images.linux-amd64.tar.zst', 'new images')
  machine.state.missing = [image]
  carry(machine, { version: OLD })

  const { result } = await run(machine, 'prepare', { rollbackFrom: NEW })

  expect(result).toMatchObject({ result: 'ImageMissing', message: expect.stringContaining(image) })
  expect(lastingSteps(machine)).toEqual([])
})

test.each([
  [AT_35, 'RolledBack'],
  [AT_36, 'DatastoreTouched'],
])('RKE2 that fails with etcd 3.6 and the database %j: %s', async (data, expected) => {
  const machine = rke2Machine('server')
  machine.file(RKE2_DB, data)
  carry(machine, { version: NEW, behaviour: 'touch', etcd: 'v3.6.4-k3s1-build20250908' })
  expect((await run(machine)).result.result).toBe(expected)
})

test.each([
  [AT_35, 'RolledBack'],
  [AT_36, 'DatastoreTouched'],
])('K3s that fails with etcd 3.6 and the database %j: %s', async (data, expected) => {
  const machine = k3sMachine({ about: { version: 'v1.33.10+k3s1' }, datastore: 'etcd' })
  carry(machine, { version: 'v1.33.11+k3s1', carries: B, behaviour: 'flaky' }, 'k3s')
  machine.state.onTime = () => {
    if (machine.procs.get(machine.service?.pid ?? 0)?.exe.includes(B))
      machine.file(`${DB}/etcd/member/snap/db`, data).modifiedAt = machine.host.clock.wall()
  }
  expect((await run(machine)).result.result).toBe(expected)
})

test.each([
  ['v1.33.11+k3s1', 'v1.33.10+k3s1', AT_36, "etcd's cluster version is no longer 3.5"],
  ['v1.34.1+k3s1', 'v1.33.10+k3s1', AT_36, "etcd's cluster version is no longer 3.5"],
])('--allow-downgrade takes no server from %s to %s', async (from, to, data, why) => {
  const machine = k3sMachine({ about: { version: from }, datastore: 'etcd' })
  machine.file(`${DB}/etcd/member/snap/db`, data)
  carry(machine, { version: to, carries: B }, 'k3s')
  for (const command of ['prepare', 'upgrade'] as const)
    expect((await run(machine, command, { allowDowngrade: true })).result).toMatchObject({
      result: 'Downgrade',
      message: expect.stringContaining(why),
    })
  expect(lastingSteps(machine)).toEqual([])
})

test('--allow-downgrade still accepts an older minor version with the same etcd', async () => {
  const machine = k3sMachine({ about: { version: 'v1.33.4+k3s1' }, datastore: 'etcd' })
  machine.file(`${DB}/etcd/member/snap/db`, AT_35)
  carry(machine, { version: 'v1.32.9+k3s1', carries: B }, 'k3s')
  expect((await run(machine, 'prepare', { allowDowngrade: true })).result.result).toBe('Prepared')
})

test('a server whose process does not tell its version can still go forward', async () => {
  const machine = rke2Machine('server')
  carry(machine, { version: NEW })
  const runBinary: Host['runBinary'] = async (where, path, ...rest) => {
    const ran = await machine.host.runBinary(where, path, ...rest)
    return path.startsWith('/proc/') ? { ...ran, code: 1 } : ran
  }
  const { result } = await run({ ...machine, host: { ...machine.host, runBinary } }, 'prepare')
  expect(result.result).toBe('Prepared')
})
