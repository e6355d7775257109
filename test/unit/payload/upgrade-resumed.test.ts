import { expect, test } from '@jest/globals'
import { readJournal } from '../../../src/payload/journal/journal.ts'
import { carry, run, runAndKill } from '../../support/payload/kit.ts'
import type { Machine } from '../../support/payload/machine.ts'
import { B, BINARY, DB, k3sMachine, STATE } from './k3s-machine.ts'

const QUICK = { stableMs: 1000, timeoutMs: 5000 }
const hasRestarted = (machine: Machine): boolean => machine.service?.starts === 2

test('what K3s wrote before the next pod started still prevents the rollback', async () => {
  const machine = k3sMachine()
  const next = carry(machine, { version: 'v1.34.1+k3s1', carries: B, behaviour: 'hang' }, 'k3s')
  await runAndKill(machine, () => hasRestarted(machine))
  machine.file(STATE, 'rows of the new release')
  machine.advance(10_000)

  expect((await run(machine, 'upgrade', QUICK)).result.result).toBe('DatastoreTouched')
  expect(machine.inodeAt(BINARY)?.data).toBe(next)
})

test("the next pod keeps etcd's cluster version from before the restart", async () => {
  const machine = k3sMachine({ datastore: 'etcd' })
  machine.file(`${DB}/etcd/member/snap/db`, 'clusterVersion3.5.0')
  carry(machine, { version: 'v1.34.1+k3s1', carries: B }, 'k3s')
  await runAndKill(machine, () => hasRestarted(machine))
  machine.file(`${DB}/etcd/member/snap/db`, 'clusterVersion3.6.0')

  await run(machine, 'upgrade', QUICK)
  expect(readJournal(machine.host.machine)).toMatchObject({ phase: 'done', etcdVersion: 'v3.5' })
})
