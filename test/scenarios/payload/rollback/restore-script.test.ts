/** Runs the payload's restore script and the portable one in a shell. */
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import { crc32, deflateRawSync } from 'node:zlib'
import { describe, expect, test } from '@jest/globals'
import { parse } from 'yaml'
import {
  RESTORE_SCRIPT,
  restoreScriptCall,
  type ScriptStep,
  setupCommands,
} from '../../../../src/payload/rollback/restore-script.ts'
import { A, B, BINARY, DB, type K3sSetup, OLD } from '../../../unit/payload/k3s-machine.ts'
import {
  expectOldRelease,
  launcher,
  NEW,
  PASSWORD,
  paste,
  pathOf,
  REJOIN,
  read,
  remove,
  SNAPSHOT,
  snapshotFor,
  TOKEN,
  TOKEN_FILE,
  upgradeWithPayload,
  useShellMachine,
  write,
} from './shell-machine.ts'

useShellMachine()

const UNIT = '/etc/systemd/system/k3s.service'
const DROP_IN = '/run/systemd/system/k3s.service.d/zz-drover-rejoin.conf'
const SETUP = setupCommands(
  { distribution: 'k3s', version: OLD, upgraded: NEW, hasEtcd: true },
  true,
)
const RESTORED = ['stop k3s', 'killall', `reset with ${OLD}`, 'start k3s']

const call = (step: ScriptStep, argument?: string, variables = {}) =>
  paste(restoreScriptCall(OLD, step, argument), variables)
const linesOf = (path: string): string[] => read(path)?.trimEnd().split('\n') ?? []
const modeOf = (path: string): number => fs.statSync(pathOf(path)).mode & 0o777

/** One entry as Go streams it, with its sizes after the data. Without a directory, only gzip reads it. */
function zipped(content: Buffer): Buffer {
  const data = deflateRawSync(content)
  const header = Buffer.alloc(30)
  header.write('PK\x03\x04\x14\x00\x08\x00\x08', 'latin1')
  const descriptor = Uint32Array.of(0x08074b50, crc32(content), data.length, content.length)
  return Buffer.concat([header, data, Buffer.from(descriptor.buffer)])
}

describe.each(['payload', 'portable'])('the %s script', (kind) => {
  async function server(setup: K3sSetup = {}): Promise<void> {
    await upgradeWithPayload({ datastore: 'etcd', ...setup })
    if (kind === 'portable') write(RESTORE_SCRIPT, 'echo of an earlier Drover; exit 2')
    expect(paste(SETUP)).toMatchObject({ status: 0, said: '' })
    expect(read(RESTORE_SCRIPT)?.includes('Written by Drover')).toBe(kind === 'payload')
  }

  test("resets with the service's arguments and environment, as text", async () => {
    await server({
      args: `'--node-ip' '10.0.0.3' --node-label="a=b; \`id\` *" --x '' --y=5%% $MORE --server https://gone:6443 --etcd-s3`,
      environ:
        'MORE=--flannel-iface eth1\0K3S_TOKEN=a "b" $c\0K3S_NODE_NAME=one\0NOTIFY_SOCKET=x\0',
    })
    write(
      UNIT,
      `${read(UNIT)}\nEnvironment="MORE=--flannel-iface eth1"\nEnvironmentFile=/etc/k3s.env\n`,
    )
    write('/etc/k3s.env', `# comment\nK3S_TOKEN="a \\"b\\" \\$c"\nK3S_NODE_NAME='one'`)

    expect(call('restore', 'before')).toEqual({ status: 0, actions: RESTORED, said: '' })

    const args = linesOf('/var/reset-arguments')
    expect(args.slice(0, 6).join('|')).toBe(
      'server|--node-ip=10.0.0.3|--node-label=a=b; `id` *|--x=|--y=5%|--flannel-iface=eth1',
    )
    expect(args.findLast((word) => word.startsWith('--server'))).toBe('--server=')
    expect(args.slice(-3)).toEqual([
      '--etcd-s3=false',
      '--cluster-reset',
      `--cluster-reset-restore-path=${SNAPSHOT}`,
    ])
    const environment = linesOf('/var/reset-environment').filter((line) =>
      /^(K3S|NOTIFY)/.test(line),
    )
    expect(environment.toSorted()).toEqual(['K3S_NODE_NAME=one', 'K3S_TOKEN=a "b" $c'])
    expectOldRelease()
  })

  test('unpacks a compressed snapshot itself', async () => {
    await server()
    const packed = zipped(snapshotFor(PASSWORD))
    write(`${DB}/snapshots/a b.zip`, packed)
    write(`${DB}/snapshots/cut.zip`, packed.subarray(0, 60))

    expect(call('restore', 'cut.zip')).toMatchObject({ status: 1, actions: [] })
    expect(call('restore', 'a b.zip').actions).toEqual(RESTORED)

    expect(fs.readFileSync(pathOf('/var/restored')).equals(snapshotFor(PASSWORD))).toBe(true)
    expect(fs.readdirSync(pathOf(dirname(DB)))).toEqual(['db', 'token'])
  })

  test.each<[string, () => void]>([
    ['There is no snapshot', () => remove(SNAPSHOT)],
    ['checksum does not match', () => write(SNAPSHOT, snapshotFor(PASSWORD).subarray(0, 2080))],
    ['with another token', () => write(SNAPSHOT, snapshotFor('rotated'))],
    ['token is missing', () => remove(TOKEN_FILE)],
    ['no binary of', () => write(`${BINARY}.drover-previous`, launcher('v1.32.1+k3s1', A))],
    ['no binary of', () => write(`${BINARY}.drover-previous`, launcher('v1.33.1+k3s1', A))],
    ['yaml: line 3', () => write('/etc/rancher/k3s/config.yaml', 'level=fatal msg="yaml: line 3"')],
    ['has 9 KiB free', () => write('/stubs/df', '#!/bin/sh\necho disk 99 90 9\n')],
    ['has no service k3s', () => remove(UNIT)],
  ])('stops nothing after: %s', async (message, damage) => {
    await server()
    damage()
    for (const step of ['check', 'restore'] as const)
      expect(call(step, SNAPSHOT)).toEqual({
        status: 1,
        actions: [],
        said: expect.stringContaining(message),
      })
    expect(read(BINARY)).toBe(launcher(NEW, B))
  })

  test('takes another patch release if this upgrade has replaced it', async () => {
    await server()
    write(`${BINARY}.drover-previous`, launcher('v1.33.1+k3s1', A))
    write(`${BINARY}.drover-previous.json`, JSON.stringify({ installed: { version: NEW } }))
    expect(call('restore', SNAPSHOT).actions).toContain('reset with v1.33.1+k3s1')
  })

  test('never runs an old killall script that would empty the disk of etcd', async () => {
    await server()
    write(`${BINARY}-killall.sh`, "#!/bin/sh\ndo_unmount_and_remove '/var/lib/rancher/k3s'\n")
    write('/stubs/mount', '#!/bin/sh\necho sdb on /var/lib/rancher type xfs\n')
    expect(call('check-join').status).toBe(0)
    write('/stubs/mount', `#!/bin/sh\necho sdb on ${DB} type xfs\n`)
    for (const step of ['check-join', 'stop'] as const)
      expect(call(step, undefined, { DROVER_RESTORE_FORCE: '1' })).toEqual({
        status: 1,
        actions: [],
        said: expect.stringContaining('would unmount or delete'),
      })
  })

  test('gives the killall script the data directory without a final slash', async () => {
    await server({ config: 'data-dir: /var/lib/rancher/k3s/' })
    call('restore', SNAPSHOT)
    expect(read('/var/killed')).toBe('/var/lib/rancher/k3s\n')
  })

  test('has an override for its checks', async () => {
    await server()
    write(SNAPSHOT, snapshotFor('rotated'))
    expect(call('restore', SNAPSHOT, { DROVER_RESTORE_FORCE: '1' }).actions).toEqual(RESTORED)
  })

  test('asks for arguments that it cannot see', async () => {
    await server({ args: '--node-name %H' })
    expect(call('check', SNAPSHOT)).toMatchObject({
      status: 1,
      said: expect.stringContaining('DROVER_SERVER_ARGS'),
    })
    expect(call('check-join')).toMatchObject({
      status: 0,
      said: expect.stringContaining('cannot see'),
    })
    call('restore', SNAPSHOT, { DROVER_SERVER_ARGS: '--node-name "a b"' })
    expect(linesOf('/var/reset-arguments').slice(0, 2)).toEqual(['server', '--node-name=a b'])
  })

  test('does nothing for another version, step or a bad address', async () => {
    await server()
    const refused = ['v1.32.1+k3s1 stop', `${OLD} reset`, `${OLD} join`, `${OLD} join 'a b'`]
    expect(refused.flatMap((words) => paste(`sh ${RESTORE_SCRIPT} ${words}`).actions)).toEqual([])
    expect([read(BINARY), read(REJOIN)]).toEqual([launcher(NEW, B), undefined])
  })

  test('does not join if a stray word keeps it from overriding --server', async () => {
    await server({ args: '--server https://gone:6443 --disable a b' })
    const refused = { status: 1, actions: [], said: expect.stringContaining('belongs to no flag') }
    expect([call('check-join'), call('join', 'server-2')]).toEqual([refused, refused])
  })

  test('joins through the configuration if the service ignores its flags', async () => {
    await server({ args: '--disable a b --server https://gone:6443 -t secret' })
    expect(call('join', 'server-2').status).toBe(0)
    expect(parse(read(REJOIN) ?? '')).toEqual({ server: 'https://server-2:6443', token: TOKEN })
  })

  test('lets the founder join, and keeps its snapshots', async () => {
    await server({ args: '--cluster-init', config: 'https-listen-port: 7443' })
    write(`${DB}/etcd/name`, 'old')

    expect(call('join', '[fd00::2]').actions.at(-1)).toBe('start k3s')

    expect(parse(read(REJOIN) ?? '')).toEqual({ server: 'https://[fd00::2]:7443', token: TOKEN })
    const [, aside] = fs.readdirSync(pathOf(dirname(DB)))
    expect([read(`${DB}/etcd`), modeOf(REJOIN)]).toEqual([undefined, 0o600])
    expect(read(`${dirname(DB)}/${aside}/etcd/name`)).toBe('old')
    expect(call('check', SNAPSHOT).status).toBe(0)
    expectOldRelease()
  })

  test.each(['--server', '-s'])(
    'overrides the flag %s until the server has joined',
    async (flag) => {
      await server({ args: `${flag} https://gone:6443 -t secret` })
      write(UNIT, `${read(UNIT)}\n`)
      call('join', 'mistyped')

      expect(call('join', 'server-2').actions).toContain('daemon-reload')

      expect(linesOf(DROP_IN).at(-1)?.replaceAll(/ +/g, ' ')).toBe(
        `ExecStart=${BINARY} server ${flag} https://gone:6443 -t secret ${flag}=https://server-2:6443`,
      )
      expect([read(REJOIN), modeOf(DROP_IN)]).toEqual(['', 0o600])
      expect(call('joined').actions).toEqual(['daemon-reload'])
      expect([read(REJOIN), read(DROP_IN)]).toEqual([undefined, undefined])
    },
  )
})

test("without a check, stop checks the payload's snapshot", async () => {
  await upgradeWithPayload({ datastore: 'etcd' })
  remove(SNAPSHOT)
  expect(call('stop').actions).toEqual([])
  expect(call('stop', undefined, { DROVER_RESTORE_FORCE: '1' }).status).toBe(0)
  call('check-join')
  expect(call('stop').actions).toEqual(['stop k3s', 'killall'])
})

test("the portable script restores the snapshot that an earlier Drover's script names", async () => {
  await upgradeWithPayload({ datastore: 'etcd' })
  const choice = `if [ -n "$3" ]; then snapshot=x; else snapshot='${SNAPSHOT}'; fi && ls "$snapshot"`
  write(RESTORE_SCRIPT, `echo 'This machine was upgraded from ${OLD} to ${NEW}.'\n${choice}\n`)
  paste(SETUP)
  expect(call('restore').actions).toEqual(RESTORED)
})

describe('a server that was not upgraded', () => {
  test.each([
    ['-d /srv/data', '/etc/unused', ''],
    ['-c /etc/own.yaml', '/etc/own.yaml', "data-dir: '/srv/data' # the large disk\n"],
    [
      '',
      '/etc/rancher/k3s/config.yaml.d/50-rancher.yaml',
      '{\n  "data-dir": "/srv/data",\n  "a": 1\n}',
    ],
  ])('is found with its own name and data directory: %s %s', (args, file, text) => {
    write('/etc/systemd/system/kube.service', `ExecStart=${BINARY} server ${args}\n`)
    write('/etc/systemd/system/k3s-backup.service', `ExecStart=${BINARY} etcd-snapshot save\n`)
    write(file, text)
    write('/srv/data/server/token', TOKEN)
    write(BINARY, launcher(OLD, A))
    write(`${BINARY}.drover-previous`, launcher('v1.33.1+k3s1', B))
    paste(SETUP)

    expect(call('join', 'server-2')).toEqual({
      status: 0,
      actions: ['stop kube', 'killall', 'start kube'],
      said: '',
    })
    expect([read('/var/killed'), read(BINARY)]).toEqual(['/srv/data\n', launcher(OLD, A)])
  })

  test('needs the name if several services start a server', () => {
    for (const name of ['one', 'two'])
      write(`/etc/systemd/system/${name}.service`, `ExecStart=${BINARY} server\n`)
    paste(SETUP)
    expect(call('stop').said).toContain('Several services start a server: one two.')
    expect(call('stop', undefined, { DROVER_SERVICE: 'two' }).actions[0]).toBe('stop two')
  })

  test("does not take a wrapper's arguments for the server's", () => {
    write(UNIT, 'ExecStart=/opt/start.sh server\n')
    write('/opt/start.sh', '')
    paste(SETUP)
    expect(call('check', SNAPSHOT).said).toContain('Cannot see the arguments of k3s')
  })

  test('restores and joins under OpenRC', () => {
    const service = `command="${BINARY}"\ncommand_args="server \\\n\t'--server' 'https://gone' \\\n >>/dev/null 2>&1"\nexport K3S_NODE_NAME=one\n`
    write('/run/openrc/softlevel', '')
    write('/etc/init.d/k3s-edge', service)
    paste(SETUP)

    expect(call('restore', SNAPSHOT).actions.at(-1)).toBe('rc-service k3s-edge start')
    expect(linesOf('/var/reset-arguments').slice(0, 4)).toEqual([
      'server',
      '--server=https://gone',
      '--data-dir=/var/lib/rancher/k3s',
      '--server=',
    ])
    expect(linesOf('/var/reset-environment')).toContain('K3S_NODE_NAME=one')

    call('join', 'server-2')
    paste('. /etc/init.d/k3s-edge; eval "$command $command_args"')
    expect(linesOf('/var/reset-arguments').at(-1)).toBe('--server=https://server-2:6443')
    call('joined')
    expect(read('/etc/init.d/k3s-edge')).toBe(service)
  })
})

test('RKE2 is not restored unless its pods can be stopped', () => {
  const version = 'v1.33.4+rke2r1'
  const restore = () => paste(restoreScriptCall(version, 'restore', 'before'))
  write(
    '/etc/systemd/system/rke2-server.service',
    'ExecStart=/opt/rke2/bin/rke2 server -d /var/lib/rancher/k3s\n',
  )
  write('/opt/rke2/bin/rke2', launcher(version, A))
  paste(
    setupCommands(
      { distribution: 'rke2', version, upgraded: 'v1.34.1+rke2r1', hasEtcd: true },
      true,
    ),
  )

  expect(restore()).toMatchObject({
    actions: [],
    said: expect.stringContaining('rke2-killall.sh is missing'),
  })
  write('/opt/rke2/bin/rke2-killall.sh', "#!/bin/sh\necho 'rke2/data/'\n")
  expect(restore()).toMatchObject({ actions: [], said: expect.stringContaining('too old') })
  write('/opt/rke2/bin/rke2-killall.sh', '#!/bin/sh\nexit 1\n')
  expect(restore().actions).toEqual(['stop rke2-server'])
  write('/opt/rke2/bin/rke2-killall.sh', '#!/bin/sh\ntest -d "$RKE2_DATA_DIR"\n')
  expect(restore().actions).toEqual([
    'stop rke2-server',
    `reset with ${version}`,
    'start rke2-server',
  ])
})
