/** The kubelet of Kubernetes 1.35 and later does not start on cgroup v1 unless it is told to. */
import { describe, expect, test } from '@jest/globals'
import { BINARY, carry, rke2Machine, run } from '../../../support/payload/kit.ts'
import { createMachine, type Machine, program } from '../../../support/payload/machine.ts'

const V1 =
  '36 27 0:32 / /sys/fs/cgroup ro shared:9 - tmpfs tmpfs ro,mode=755\n' +
  '40 36 0:36 / /sys/fs/cgroup/memory rw shared:12 - cgroup cgroup rw,memory\n'
const HYBRID = `${V1}46 36 0:42 / /sys/fs/cgroup/unified rw shared:10 - cgroup2 cgroup2 rw\n`
const V2 = '50 27 0:30 / /sys/fs/cgroup rw shared:9 - cgroup2 cgroup2 rw,nsdelegate\n'

const CONFIG = '/etc/rancher/rke2/config.yaml'
const DROP_INS = '/var/lib/rancher/rke2/agent/etc/kubelet.conf.d'
const OVERRIDE = '/etc/systemd/system/rke2-server.service.d/override.conf'
const HEADER = 'apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n'
const ALLOW = `${HEADER}failCgroupV1: false\n`
const FORBID = `${HEADER}failCgroupV1: true\n`
const ARG = 'kubelet-arg:\n  - fail-cgroupv1=false\n'

type Files = Readonly<Record<string, string>>

const start = (args: string): Files => ({
  [OVERRIDE]: `[Service]\nExecStart=\nExecStart=${BINARY} server ${args}\n`,
})

function mount(machine: Machine, mountinfo: string): void {
  for (const [pid, proc] of machine.procs)
    if (pid === machine.service?.pid) machine.procs.set(pid, { ...proc, mountinfo })
}

function server(
  files: Files = {},
  { from = 'v1.34.3', to = 'v1.35.0', mounts = V1 } = {},
): Machine {
  const machine = rke2Machine('server', `${from}+rke2r1`, [])
  mount(machine, mounts)
  for (const [path, text] of Object.entries(files)) machine.file(path, text)
  carry(machine, { version: `${to}+rke2r1` })
  return machine
}

async function prepared(machine: Machine) {
  const { result, said } = await run(machine, 'prepare')
  return { ...result, warnings: said.filter((line) => line.startsWith('warning:')) }
}

const PASSED = { result: 'Prepared', warnings: [] }

test.each(['prepare', 'upgrade'] as const)('%s refuses and changes nothing', async (command) => {
  const machine = server()
  machine.folder('/var/lib/rancher/rke2/server/db/etcd')

  const { code, result } = await run(machine, command)

  expect(code).toBe(34)
  expect(result).toMatchObject({ result: 'CgroupV1', final: true })
  expect(result.message).toMatch(/uses cgroup v1.*v1\.35\.0\+rke2r1.*with cgroup v2.*, or allow/)
  expect(machine.state.steps).toEqual([])
  expect(machine.state.ran).toEqual([])
})

test('the file that the message describes lets the upgrade through', async () => {
  const machine = server()
  const { result, message } = (await run(machine)).result
  expect(result).toBe('CgroupV1')
  const lines = [...message.matchAll(/'(.*?)'/g)].map(([, line]) => line)
  machine.file(/creating (\S+)/.exec(message)?.[1] ?? '/none', lines.join('\n'))

  expect((await run(machine)).result.result).toBe('Upgraded')
})

test('a binary that is already in place is not restarted into the failure', async () => {
  const machine = server()
  machine.file(BINARY, program({ version: 'v1.35.0+rke2r1' }))

  expect((await run(machine)).result.result).toBe('CgroupV1')
  expect(machine.service?.starts).toBe(1)
})

test.each([
  ['a hybrid hierarchy', { mounts: HYBRID }, 'CgroupV1'],
  ['a release candidate', { to: 'v1.35.0-rc1' }, 'CgroupV1'],
  ['cgroup v2', { mounts: V2 }, 'Prepared'],
  ['cgroup v2 mounted over v1', { mounts: V1 + V2 }, 'Prepared'],
  ['an older target', { to: 'v1.34.4' }, 'Prepared'],
  ['a node that already runs v1.35', { from: 'v1.35.0', to: 'v1.36.1' }, 'Prepared'],
])('%s', async (_name, options, result) => {
  expect(await prepared(server({}, options))).toMatchObject({ result, warnings: [] })
})

describe('passes with', () => {
  const dropIn = (text: string): Files => ({ [`${DROP_INS}/50-mine.conf`]: text })
  const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le')

  test.each<[string, Files]>([
    ['kubelet-arg as a list', { [CONFIG]: ARG }],
    ['kubelet-arg as a string', { [CONFIG]: 'kubelet-arg: "--fail-cgroupv1=False"' }],
    ['a repeated key', { [CONFIG]: `debug: true\ndebug: false\n${ARG}` }],
    ['a second document', { [CONFIG]: `---\n${ARG}---\n` }],
    [
      "Rancher's JSON",
      { [`${CONFIG}.d/50-rancher.yaml`]: '{\n\t"kubelet-arg": ["fail-cgroupv1=0"]\n}' },
    ],
    [
      'an appended argument',
      { [CONFIG]: 'kubelet-arg: v=2', [`${CONFIG}.d/A.YML`]: 'kubelet-arg+: fail-cgroupv1=false' },
    ],
    ['others appended', { [CONFIG]: ARG, [`${CONFIG}.d/a.yaml`]: 'kubelet-arg+: [v=2]' }],
    ['another config file', { ...start('-c /etc/my.yaml'), '/etc/my.yaml': ARG }],
    ['a service argument', start("'--kubelet-arg' 'v=2' '--kubelet-arg' 'fail-cgroupv1=false'")],
    ['a quoted value', start('--kubelet-arg="fail-cgroupv1=false"')],
    ['continued lines', start('\\\r\n# old kernel\r\n  --kubelet-arg fail-cgroupv1=false\r')],
    [
      'an indented unit',
      { [OVERRIDE]: `[Service]\n  ExecStart = rke2 server --kubelet-arg=fail-cgroupv1=false` },
    ],
    ['a flag that overrides a drop-in', { [CONFIG]: ARG, ...dropIn(FORBID) }],
    ['a drop-in', dropIn(ALLOW)],
    ['a later drop-in', { [`${DROP_INS}/40-a.conf`]: FORBID, ...dropIn(ALLOW) }],
    ['an unrelated later drop-in', { [`${DROP_INS}/60-a.conf`]: HEADER, ...dropIn(ALLOW) }],
    ['a drop-in in a subfolder', { [`${DROP_INS}/site/a.conf`]: ALLOW }],
    ['a spelling that the kubelet accepts', dropIn(`${HEADER}failCgroupv1: false`)],
    ['YAML 1.1', dropIn(`${HEADER}failCgroupV1: no # until the new OS image\n`)],
    ['a BOM and CRLF', dropIn(`\xef\xbb\xbf${ALLOW.replaceAll('\n', '\r\n')}`)],
    ['UTF-16LE', dropIn(utf16(ALLOW).toString('latin1'))],
    ['UTF-16BE', dropIn(utf16(ALLOW).swap16().toString('latin1'))],
    [
      'another data directory',
      { [CONFIG]: 'data-dir: /data', '/data/agent/etc/kubelet.conf.d/a.conf': ALLOW },
    ],
    [
      'a kubelet config file that changed since it was copied',
      {
        [CONFIG]: 'kubelet-arg: config=/etc/kubelet.yaml',
        '/etc/kubelet.yaml': ALLOW,
        [`${DROP_INS}/10-cli-config.conf`]: FORBID,
      },
    ],
    ['a config-dir', { [CONFIG]: 'kubelet-arg: [config-dir=/etc/k]', '/etc/k/a.conf': ALLOW }],
    ['disable-agent', { [CONFIG]: 'disable-agent: true' }],
    ['--disable-agent', start('--disable-agent --debug')],
  ])('%s', async (_name, files) => {
    expect(await prepared(server(files))).toMatchObject(PASSED)
  })
})

describe('refuses', () => {
  const NONE = 'or allow cgroup v1 by creating'

  test.each<[string, Files, string]>([
    ['a comment', { [CONFIG]: 'kubelet-arg:\n# - fail-cgroupv1=false\n' }, NONE],
    ['a replaced list', { [CONFIG]: ARG, [`${CONFIG}.d/a.yaml`]: 'kubelet-arg: [v=2]' }, NONE],
    ['a drop-in with another extension', { [`${DROP_INS}/a.yaml`]: ALLOW }, NONE],
    ['an edit of the defaults', { [`${DROP_INS}/00-rke2-defaults.conf`]: ALLOW }, NONE],
    ['a capitalized field', { [`${DROP_INS}/a.conf`]: `${HEADER}FailCgroupV1: false` }, NONE],
    ['--disable-agent=false', start('--disable-agent=false'), NONE],
    ['a drop-in without a kind', { [`${DROP_INS}/a.conf`]: 'failCgroupV1: false' }, 'a.conf needs'],
    [
      'a string',
      { [`${DROP_INS}/a.conf`]: `${HEADER}failCgroupV1: "false"` },
      'a.conf sets it to "false"',
    ],
    [
      'a later drop-in',
      { [`${DROP_INS}/a/z.conf`]: ALLOW, [`${DROP_INS}/a.conf`]: FORBID },
      'a.conf sets it to true',
    ],
    [
      'a flag that overrides the files',
      { ...start('--kubelet-arg=fail-cgroupv1'), [CONFIG]: ARG, [`${DROP_INS}/a.conf`]: ALLOW },
      'kubelet-arg does not set',
    ],
  ])('%s', async (_name, files, text) => {
    expect(await prepared(server(files))).toMatchObject({
      result: 'CgroupV1',
      message: expect.stringContaining(text),
    })
  })
})

test.each<[string, Files]>([
  ['a script', { [OVERRIDE]: '[Service]\nExecStart=\nExecStart=/usr/local/sbin/start-rke2\n' }],
  ['a variable', start('$EXTRA_ARGS')],
  ['a URL', start('--config https://config.example/rke2.yaml')],
  ['config.yaml cannot be parsed', { [CONFIG]: 'kubelet-arg: [\nv=1]' }],
  ['a.conf cannot be parsed', { [`${DROP_INS}/a.conf`]: '{' }],
  ['kubelet-path', { [CONFIG]: 'kubelet-path: /opt/kubelet' }],
])('only warns if the setting is unknown: %s', async (cause, files) => {
  expect(await prepared(server(files))).toMatchObject({
    result: 'Prepared',
    warnings: [expect.stringContaining(cause)],
  })
})

describe('K3s under OpenRC', () => {
  function k3s(args: readonly string[], environ = ''): Machine {
    const machine = createMachine()
    const binary = '/usr/local/bin/k3s'
    machine.addProcess({ pid: 1, parent: 0, comm: 'init', exe: '/sbin/init', cmdline: 'init\0' })
    machine.file(binary, program({ version: 'v1.34.3+k3s1', carries: 'a'.repeat(64) }))
    const parent = machine.addProcess({
      parent: 1,
      comm: 'supervise-daemo',
      exe: '/sbin/supervise-daemon',
      cmdline: ['supervise-daemon', 'k3s', '--start', binary, '--', 'agent', ...args].join('\0'),
    })
    machine.serve({ binary, cmdline: `${binary} agent\0`, parent, environ })
    mount(machine, V1)
    carry(machine, { version: 'v1.35.1+k3s1', carries: 'b'.repeat(64) }, 'k3s')
    return machine
  }

  test("is refused, with K3s' folder in the message", async () => {
    expect(await prepared(k3s([]))).toMatchObject({
      result: 'CgroupV1',
      message: expect.stringContaining('/var/lib/rancher/k3s/agent/etc/kubelet.conf.d/'),
    })
  })

  test('passes with an argument that only its supervisor shows', async () => {
    expect(await prepared(k3s(['--kubelet-arg=fail-cgroupv1=false']))).toMatchObject(PASSED)
  })

  test('reads the file of K3S_CONFIG_FILE, not that of --config', async () => {
    const machine = k3s(['--config=/etc/unused.yaml'], 'K3S_CONFIG_FILE=/etc/used.yaml\0')
    machine.file('/etc/used.yaml', ARG)
    expect(await prepared(machine)).toMatchObject(PASSED)
  })
})
