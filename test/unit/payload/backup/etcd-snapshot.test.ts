import { expect, test } from '@jest/globals'
import { B, BINARY, DB, type K3sSetup, k3sMachine } from '../k3s-machine.ts'
import { carry, run } from '../../../support/payload/kit.ts'
import type { Machine } from '../../../support/payload/machine.ts'

const SAVE = `${BINARY} etcd-snapshot save --name drover-01234567`
const DELETE = `${BINARY} etcd-snapshot delete`

async function commandsOfPrepare(
  machine: Machine,
  planHash = '0123456789',
): Promise<readonly string[]> {
  carry(machine, { version: 'v1.33.5+k3s1', carries: B }, 'k3s')
  expect((await run(machine, 'prepare', { planHash })).result.result).toBe('Prepared')
  return machine.state.ran.filter((command) => command.includes('etcd-snapshot'))
}

test.each<K3sSetup>([
  { config: 'https-listen-port: 7443' },
  { config: 'https-listen-port: 1', args: '--https-listen-port 7443' },
  { config: 'https-listen-port: 1\nsupervisor-port: 7443' },
  { config: 'https-listen-port: 7443\nsupervisor-port: 0' },
  { environ: 'K3S_SUPERVISOR_PORT=7443\0' },
])('the command gets the port of %j', async (setup) => {
  expect(await commandsOfPrepare(k3sMachine({ ...setup, datastore: 'etcd' }))).toEqual([
    `${SAVE} --etcd-server https://127.0.0.1:7443`,
  ])
})

test('a release that does not know --etcd-server is asked without it', async () => {
  const machine = k3sMachine({ datastore: 'etcd', config: 'https-listen-port: 7443' })
  const stderr = 'flag provided but not defined: -etcd-server'
  machine.state.programs.set(`${SAVE} --etcd-server`, { code: 1, stdout: '', stderr })
  expect((await commandsOfPrepare(machine)).at(-1)).toBe(SAVE)
})

test.each([0, 1])(
  "only this server's older snapshots by Drover are removed (exit code %i)",
  async (code) => {
    const machine = k3sMachine({ datastore: 'etcd' })
    const expired = [
      'drover-01234567-node-1-30',
      'drover-1bbbbbb1-node-1-11',
      'drover-ffffffff-node-1-9.zip',
    ]
    const kept = [
      'drover-aaaaaaaa-node-1-50',
      'drover-aaaaaaaa-node-1-40',
      // The first of each of the last three upgrades.
      'drover-aaaaaaaa-node-1-35',
      'drover-1bbbbbb1-node-1-10',
      'drover-01234567-node-1-20',
      // Those of another server, or of an operator.
      'drover-ffffffff-node-2-1',
      'drover-manual-node-1-2',
      'drover-20261227-node-1-3',
      'drover-mine-node-1-1',
      'my-drover-ffffffff-node-1-1',
      'drover-ffffffff-node-1-1.keep',
      'etcd-snapshot-node-1-1',
    ]
    for (const name of [...expired, ...kept])
      machine.file(`${DB}/snapshots/${name}`, '').modifiedAt = 0
    const effect = (): void => void machine.file(`${DB}/snapshots/drover-01234567-node-1-60`, '')
    machine.state.programs.set(SAVE, { code: 0, stdout: '', effect })
    machine.state.programs.set(DELETE, { code, stdout: '' })

    expect(await commandsOfPrepare(machine)).toEqual([SAVE, `${DELETE} ${expired.join(' ')}`])
  },
)

test('snapshots named drover-manual stay, even in a run without a Plan', async () => {
  const machine = k3sMachine({ datastore: 'etcd' })
  const save = `${BINARY} etcd-snapshot save --name drover-manual`
  const pathOf = (seconds: number): string => `${DB}/snapshots/drover-manual-node-1-${seconds}`
  for (const seconds of [1, 2, 3, 4]) machine.file(pathOf(seconds), '').modifiedAt = 0
  machine.state.programs.set(save, {
    code: 0,
    stdout: '',
    effect: () => void machine.file(pathOf(5), ''),
  })

  expect(await commandsOfPrepare(machine, '')).toEqual([save])
})
