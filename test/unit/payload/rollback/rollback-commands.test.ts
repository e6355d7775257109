/** Runs the lines of rollback.txt and restore.sh in a shell, on a folder with stand-ins for the programs. */
import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { shellQuote } from '../../../../src/base/shell.ts'
import { type Journal, readJournal } from '../../../../src/payload/journal/journal.ts'
import { stopServer } from '../../../../src/payload/rollback/rollback-commands.ts'
import { A, B, BINARY, DATA, DB, type K3sSetup, k3sMachine, OLD, STATE } from '../k3s-machine.ts'
import { carry, run } from '../../../support/payload/kit.ts'

const NEW = 'v1.34.1+k3s1'
const BACKUP = `${DB}/drover-backups/drover-${OLD}-1700000002.db`
const REJOIN = '/etc/rancher/k3s/config.yaml.d/zz-drover-rejoin.yaml'
let root = ''

function write(path: string, text: string): void {
  fs.mkdirSync(dirname(root + path), { recursive: true })
  fs.writeFileSync(root + path, text, { mode: 0o755 })
}

const read = (path: string): string | undefined =>
  fs.existsSync(root + path) ? fs.readFileSync(root + path, 'utf8') : undefined
const launcher = (version: string, hash: string): string =>
  `#!/bin/sh\n# ${hash}.tar.zst\necho "k3s version ${version} (0123abc) $*"\n`

/** Returns the output. Every absolute path is moved into the test's folder. */
function paste(line = ''): string {
  const moved = line.replaceAll(/(?<=^|[ =])\/(?=usr|var|etc)/g, '"$ROOT"/')
  const env = { ROOT: root, PATH: `${root}/stubs:${process.env['PATH']}` }
  return spawnSync('sh', ['-c', moved], { env, encoding: 'utf8' }).stdout.replaceAll(root, '')
}

async function instructions(setup: K3sSetup, snapshot = true) {
  const machine = k3sMachine(setup)
  machine.file(`${DB}/snapshots/before`, '')
  carry(machine, { version: NEW, carries: B, behaviour: 'touch' }, 'k3s')
  await run(machine, 'upgrade', { snapshot })
  const text = machine.inodeAt('/var/lib/drover/rollback.txt')?.data ?? ''
  return {
    journal: readJournal(machine.host.machine) as Journal,
    script: machine.inodeAt('/var/lib/drover/restore.sh')?.data ?? '',
    places: text.match(/(?<=^\d\. On )[^:]+/gm),
    lines: text.match(/(?<=^ {2}).+/gm) ?? [],
    wayBack: readJournal(machine.host.machine)?.wayBack,
  }
}

function expectOldRelease(): void {
  expect(read(BINARY)).toBe(launcher(OLD, A))
  expect([read(`${DATA}/current/bin/cni`), read(`${DATA}/cni/flannel`)]).toEqual([A, A])
  expect(read(`${DATA}/cni/own`)).toBe('plugin')
}

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'drover-rollback-'))
  write('/stubs/systemctl', '#!/bin/sh\necho "$*"\n')
  write(`${BINARY}-killall.sh`, '#!/bin/sh\necho killall\nexit 1\n')
  write(BINARY, launcher(NEW, B))
  write(`${BINARY}.drover-previous`, launcher(OLD, A))
  for (const hash of [A, B]) write(`${DATA}/${hash}/bin/cni`, hash)
  write(`${DATA}/cni/own`, 'plugin')
  fs.symlinkSync(`${root}${DATA}/${B}`, `${root}${DATA}/current`)
  fs.symlinkSync(`${root}${DATA}/${B}/bin/cni`, `${root}${DATA}/cni/flannel`)
})

afterEach(() => fs.rmSync(root, { recursive: true }))

test.each(['old log', undefined])(
  "SQLite is restored without the new release's log: %s",
  async (log) => {
    const { places, lines, wayBack } = await instructions({})
    const files = [STATE, `${STATE}-wal`, `${STATE}-shm`]
    for (const file of files) write(file, 'new')
    // Nothing is stopped while the backup is missing.
    expect(paste(lines[0])).toBe('')
    write(BACKUP, 'old')
    if (log !== undefined) write(`${BACKUP}-wal`, log)

    expect(paste(lines[0])).toBe(`${BACKUP}\nstop k3s\nkillall\nstart k3s\n`)

    expect(files.map(read)).toEqual(['old', log, undefined])
    expectOldRelease()
    expect([places, wayBack]).toEqual([['this server', 'every agent'], lines[0]])
  },
)

test('without a backup of SQLite, the operator has to name one', async () => {
  expect((await instructions({}, false)).wayBack).toContain('backup=<BACKUP> && ')
})

test('etcd is restored after the other servers have stopped', async () => {
  const { places, lines, wayBack } = await instructions({ datastore: 'etcd' })
  const others = 'every other server'

  expect(places).toEqual([others, 'this server', others, 'every agent', others])
  expect(wayBack).toContain(`<stop ${others}> && ${lines[1]}`)
  expect(paste(wayBack)).toBe('')
  expect(paste(lines[0])).toBe('stop k3s\nkillall\n')
  expect(paste(lines[1])).toBe(
    `stop k3s\nkillall\nk3s version ${OLD} (0123abc) server --cluster-reset --cluster-reset-restore-path=${DB}/snapshots/before\nstart k3s\n`,
  )
  expectOldRelease()
})

test.each([
  ['', 6443],
  ['https-listen-port: 7443', 7443],
])('another server joins the restored one, and keeps its snapshots: %j', async (config, port) => {
  const { lines } = await instructions({ datastore: 'etcd', config })
  const token = `K10abc::server:it's "%s" #1`
  const server = dirname(DB)
  write(`${server}/token`, `${token}\n`)
  write(`${DB}/snapshots/own`, 'snapshot')

  expect(paste(lines[2])).toBe('')
  expect(paste(lines[2]?.replace('<ADDRESS>', 'server-3'))).toBe('start k3s\n')

  expect(parse(read(REJOIN) ?? '')).toEqual({ server: `https://server-3:${port}`, token })
  expect(fs.statSync(root + REJOIN).mode & 0o777).toBe(0o600)
  const [aside] = fs.readdirSync(root + server).toSorted()
  expect([read(DB), read(`${server}/${aside}/snapshots/own`)]).toEqual([undefined, 'snapshot'])
  expectOldRelease()
  paste(lines[4])
  expect(read(REJOIN)).toBeUndefined()
})

test('an agent goes back only if it was upgraded', async () => {
  const { lines } = await instructions({})
  expect(paste(lines[1])).toBe('restart k3s-agent\n')
  expectOldRelease()

  write(`${BINARY}.drover-previous`, launcher('v1.32.1+k3s1', B))
  expect(paste(lines[1])).toBe('restart k3s-agent\n')
  expectOldRelease()
})

test('a machine with the binary in another folder does not start the new release', async () => {
  const { lines } = await instructions({})
  fs.rmSync(root + BINARY)
  expect(paste(lines[1])).toBe('')
})

test.each([
  ['k3s', 'K3S_DATA_DIR'],
  ['rke2', 'RKE2_DATA_DIR'],
] as const)('%s-killall.sh gets a custom data directory in %s', async (distribution, variable) => {
  const { journal } = await instructions({})
  write(`${dirname(BINARY)}/${distribution}-killall.sh`, `#!/bin/sh\nprintenv ${variable}\n`)
  const line = stopServer({ ...journal, distribution, dataDir: '/srv/my data' })
  expect(paste(line)).toBe('stop k3s\n/srv/my data\n')
})

test('with an external datastore, the other servers stop first and start last', async () => {
  const { lines } = await instructions({
    datastore: 'elsewhere',
    config: 'datastore-endpoint: mysql://db',
  })
  expect(lines.map((line) => paste(line))).toEqual([
    'stop k3s\nkillall\n',
    '',
    'start k3s\n',
    'restart k3s-agent\n',
  ])
})

test('a server without etcd leaves the restore to one that has it', async () => {
  const { places, wayBack } = await instructions({ datastore: 'elsewhere', args: '--disable-etcd' })
  expect(places?.slice(0, 3)).toEqual([
    'every server',
    'one server that runs etcd',
    'every other server',
  ])
  expect(wayBack).toContain('<restore an etcd snapshot on a server that runs etcd>')
})

/** Returns a function that runs the machine's script with these arguments. */
async function script(setup: K3sSetup) {
  const { script: text } = await instructions(setup)
  return (...args: string[]) => paste(`set -- ${args.map(shellQuote).join(' ')}\n${text}`)
}

test('the script does nothing for another version, step or snapshot', async () => {
  const call = await script({ datastore: 'etcd' })
  write(`${dirname(DB)}/token`, 'token')
  const refused = [
    ['v1.32.1+k3s1', 'stop'],
    [OLD, 'reset'],
    [OLD, 'restore', 'gone'],
    [OLD, 'join'],
  ]
  expect(refused.map((args) => call(...args))).toEqual(['', '', '', ''])
  expect([read(BINARY), read(REJOIN)]).toEqual([launcher(NEW, B), undefined])
})

test.each([
  [[], 'before'],
  [['a b'], 'a b'],
])('the script restores the snapshot %j', async (args, name) => {
  const call = await script({ datastore: 'etcd' })
  write(`${DB}/snapshots/${name}`, 'snapshot')
  expect(call(OLD, 'restore', ...args)).toMatch(
    new RegExp(
      `stop k3s\nkillall\nk3s version .* --cluster-reset-restore-path=${DB}/snapshots/${name}\nstart k3s\n$`,
    ),
  )
  expectOldRelease()
})

test('the script joins the restored server', async () => {
  const call = await script({ datastore: 'etcd' })
  write(`${dirname(DB)}/token`, 'token')
  write(`${DB}/snapshots/own`, 'snapshot')
  expect(call(OLD, 'join', '[fd00::2]')).toBe('start k3s\n')
  expect([parse(read(REJOIN) ?? '').server, read(DB)]).toEqual([
    'https://[fd00::2]:6443',
    undefined,
  ])
  call(OLD, 'joined')
  expect(read(REJOIN)).toBeUndefined()
})
