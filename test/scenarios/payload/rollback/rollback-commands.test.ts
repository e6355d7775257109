/** Runs the lines of rollback.txt in a shell. */
import { expect, test } from '@jest/globals'
import { B, BINARY, DB, type K3sSetup, OLD, STATE } from '../../../unit/payload/k3s-machine.ts'
import {
  expectOldRelease,
  launcher,
  paste,
  REJOIN,
  read,
  remove,
  upgradeWithPayload,
  useShellMachine,
  write,
} from './shell-machine.ts'

useShellMachine()

const STOP = ['stop k3s', 'killall']

async function instructions(setup: K3sSetup) {
  await upgradeWithPayload(setup)
  const text = read('/var/lib/drover/rollback.txt') ?? ''
  const [repair = [], lines = []] = text
    .split('RESTORE THE CLUSTER')
    .map((part) => [...(part.match(/(?<=^ {2}).+/gm) ?? [])])
  return { repair, lines, places: text.match(/(?<=^\d\. On )[^:]+/gm) }
}

const actionsOf = (line = '') => paste(line.replace('<ADDRESS>', 'server-3')).actions

test('one server is repaired by waiting, then by its old binary, then by rejoining', async () => {
  const [wait, binary, rejoin] = (await instructions({ datastore: 'etcd' })).repair
  write(`${DB}/etcd/name`, 'old')

  expect(paste(`exec 9>> /var/lib/drover/lock; flock 9; ${wait}`).said).toContain('still working')
  expect(paste(wait).said).toContain('has finished')
  expect(actionsOf(binary)).toEqual(['restart k3s'])
  expectOldRelease()
  expect(paste(rejoin).actions).toEqual([])
  expect(actionsOf(rejoin)).toEqual([...STOP, 'start k3s'])
  expect(read(`${DB}/etcd`)).toBeUndefined()
})

test.each(['old log', undefined])(
  "SQLite is restored without the new release's log: %s",
  async (log) => {
    const { places, lines } = await instructions({})
    const [check = '', restore] = lines
    const backup = check.split(' ').at(-1) ?? ''
    const database = 'SQLite format 3'.padEnd(1024)
    const files = [STATE, `${STATE}-wal`, `${STATE}-shm`]
    for (const file of files) write(file, 'new')
    expect(paste(restore)).toMatchObject({ status: 1, actions: [] })
    write(backup, database.slice(0, 700))
    expect(paste(check).said).toContain('is not a whole SQLite database')
    write(backup, database)
    if (log !== undefined) write(`${backup}-wal`, log)

    expect(paste(check)).toMatchObject({ status: 0, actions: [] })
    expect(actionsOf(restore)).toEqual([...STOP, 'start k3s'])

    expect(files.map(read)).toEqual([database, log, undefined])
    expectOldRelease()
    expect(places).toEqual(['this server', 'this server', 'every agent'])
  },
)

test('etcd is restored after all servers are checked and stopped', async () => {
  const { places, lines } = await instructions({ datastore: 'etcd' })

  expect(lines.map((line, index) => [places?.[index], ...actionsOf(line)])).toEqual([
    ['this server'],
    ['every other server'],
    ['every server', ...STOP],
    ['this server', ...STOP, `reset with ${OLD}`, 'start k3s'],
    ['every other server', ...STOP, 'start k3s'],
    ['every agent', 'stop k3s', 'start k3s'],
    ['every other server'],
  ])
  expect(read(REJOIN)).toBeUndefined()
})

test('an agent without a script goes back only if it was upgraded, under its own name', async () => {
  const line = (await instructions({})).lines.at(-1)
  remove('/var/lib/drover')
  expect(actionsOf(line)).toEqual(['restart k3s-agent'])
  expectOldRelease()

  write(`${BINARY}.drover-previous`, launcher('v1.32.1+k3s1', B))
  write('/run/openrc/softlevel', '')
  write('/etc/init.d/k3s-edge', 'command_args="agent"')
  expect(actionsOf(line)).toEqual(['rc-service k3s-edge restart'])
  expectOldRelease()

  // With the binary in another folder, a restart would start the new release.
  remove(BINARY)
  expect(actionsOf(line)).toEqual([])
})

test('with an external datastore, the other servers stop first and start last', async () => {
  const { lines } = await instructions({
    datastore: 'elsewhere',
    config: 'datastore-endpoint: mysql://db',
  })
  expect(lines.slice(0, -1).map(actionsOf)).toEqual([[], [], STOP, [], ['stop k3s', 'start k3s']])
})

test('a server without etcd leaves the restore to one that has it', async () => {
  const { places } = await instructions({ datastore: 'elsewhere', args: '--disable-etcd' })
  expect(places?.slice(2, 5)).toEqual([
    'every server',
    'one server that runs etcd',
    'every other server',
  ])
})
