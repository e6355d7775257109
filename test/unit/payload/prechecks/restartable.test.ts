import { describe, expect, test } from '@jest/globals'
import {
  BINARY,
  carry,
  lastingSteps,
  NEW,
  rke2Machine,
  run,
  runAndKill,
  runStandby,
} from '../../../support/payload/kit.ts'
import type { Machine, Program } from '../../../support/payload/machine.ts'
import { A, B, DATA, k3sMachine, type K3sSetup } from '../k3s-machine.ts'

const CONFIG = '/etc/rancher/rke2/config.yaml'
const K3S_CONFIG = '/etc/rancher/k3s/config.yaml'
const REGISTRIES = '/etc/rancher/rke2/registries.yaml'
const DROP_IN = '/var/lib/rancher/rke2/agent/etc/kubelet.conf.d/50-own.conf'
const OVERRIDE = '/etc/systemd/system/rke2-agent.service.d/override.conf'
const ENVIRONMENT = '/etc/default/rke2-agent'
const KUBELET = '/var/lib/rancher/rke2/bin/kubelet'
const CRICTL =
  '/var/lib/rancher/rke2/bin/crictl --config /var/lib/rancher/rke2/agent/etc/crictl.yaml'
const WITH_TAB = 'token: hunter2\ntls-san:\n\t- k8s.example.test\n'
const DAY_MS = 86_400_000

/** A machine whose files were written a minute after its start. */
function edited(
  files: Readonly<Record<string, string>>,
  role: 'agent' | 'server' = 'agent',
  release: Partial<Program> = {},
): Machine {
  const machine = rke2Machine(role)
  carry(machine, { version: NEW, ...release })
  machine.advance(60_000)
  for (const [path, text] of Object.entries(files)) machine.file(path, text)
  return machine
}

function editedK3s(config: string, setup: K3sSetup = {}, version = 'v1.33.5+k3s1'): Machine {
  const machine = k3sMachine(setup)
  carry(machine, { version, carries: B }, 'k3s')
  machine.advance(60_000)
  machine.file(K3S_CONFIG, config)
  return machine
}

const exeOf = (machine: Machine): string => `/proc/${machine.service?.pid}/exe`

const fails = (machine: Machine, command: string, stderr: string, stdout = ''): void =>
  void machine.state.programs.set(command, { code: 1, stdout, stderr })

const prints = (machine: Machine, command: string, stdout: string): void =>
  void machine.state.programs.set(command, { code: 0, stdout })

async function refusalOf(machine: Machine, command: 'prepare' | 'upgrade' = 'prepare') {
  const { code, result, said } = await run(machine, command)
  expect([code, result.result, result.final]).toEqual([37, 'InvalidConfiguration', true])
  expect(said.join()).not.toContain('hunter2')
  expect(lastingSteps(machine)).toEqual([])
  expect(machine.state.ran.join()).not.toContain('etcd-snapshot')
  return result.message
}

const resultOf = async (machine: Machine): Promise<string> =>
  (await run(machine, 'prepare', { snapshot: false })).result.result

describe('files', () => {
  test.each([
    ['agent', 'prepare'],
    ['server', 'prepare'],
    ['agent', 'upgrade'],
  ] as const)('a tab stops the %s in %s', async (role, command) => {
    expect(await refusalOf(edited({ [CONFIG]: WITH_TAB }, role), command)).toBe(
      `the service would not start again: ${CONFIG}, line 3: invalid YAML (a tab is used for indentation). ` +
        'Correct that and retry, or skip this check with DROVER_PAYLOAD_NO_CONFIG_CHECK=true. ' +
        `Changed since the service started: ${CONFIG}`,
    )
  })

  test.each(['prepare', 'upgrade'] as const)(
    '%s checks when only the restart is left',
    async (command) => {
      const machine = edited({ [CONFIG]: WITH_TAB })
      machine.file(BINARY, carry(machine, { version: NEW }))
      expect(await refusalOf(machine, command)).toContain('line 3')
    },
  )

  test('the override skips the check', async () => {
    const { result } = await run(edited({ [CONFIG]: WITH_TAB }), 'prepare', { configCheck: false })
    expect(result.result).toBe('Prepared')
  })

  test('a binary that others can change is not run, and does not hide the mistake', async () => {
    const machine = edited({ [CONFIG]: WITH_TAB })
    for (const path of [BINARY, exeOf(machine)])
      machine.state.access.set(path, { user: 1000, group: 0, mode: 0o755 })
    expect(await refusalOf(machine)).toContain('line 3')
    expect(machine.state.ran.join()).not.toContain('--help')
  })

  test.each([
    [`${CONFIG}.d/a.YML`, 'token: "hunter2\n', ', line 1: invalid YAML (a quote is not closed)'],
    [CONFIG, 'a: b\r\ntoken: @hunter2\r\n', ', line 2: invalid YAML (this value needs quotes)'],
    [CONFIG, 'token:hunter2\n', ', line 1: invalid YAML (expected a key'],
    [CONFIG, 'tls-san: [a, b\n', ', line 1: invalid YAML (a bracket'],
    [CONFIG, 'kubelet-arg: [config=/etc/none]', ', line 1: config in kubelet-arg names a path'],
    [REGISTRIES, WITH_TAB, ', line 3: invalid YAML'],
    [REGISTRIES, 'mirrors:\n  a:\n    endpoint: hunter2\n', ', line 3: expected a list'],
    [REGISTRIES, 'configs: {a: {auth: {password: [hunter2]}}}', ', line 1: expected a text'],
    [REGISTRIES, 'configs: {a: {tls: {insecure_skip_verify: "true"}}}', ', line 1: expected true'],
    [DROP_IN, WITH_TAB, ', line 3: invalid YAML'],
    [DROP_IN, 'apiVersion: kubelet.config.k8s.io/v1beta1\nkind: Kubelet\n', " needs 'apiVersion"],
    [DROP_IN, 'maxPods: 200\n', " needs 'apiVersion"],
  ])('%s with %j is refused', async (path, text, problem) => {
    expect(await refusalOf(edited({ [path]: text }))).toContain(path + problem)
  })

  test.each([
    [CONFIG, '# nothing\n'],
    [CONFIG, 'token: a\ntoken: b\nno-such-key: c\n'],
    [CONFIG, 'token: "a\nb"\n'],
    [CONFIG, 'token: "a"# comment\n'],
    [CONFIG, 'tls-san: [\n\ta,\nb\n]\n'],
    [CONFIG, '{\n\t"token": "a"\n}}\n'],
    [CONFIG, `token: a\n---\n${WITH_TAB}`],
    [`${CONFIG}.d/a.yaml.bak`, WITH_TAB],
    [REGISTRIES, 'mirrors:\n  "*":\nconfigs: {a: {auth: {password: 1}, other: []}}\n'],
    [REGISTRIES, 'mirrors:\n  a: &all\n    endpoint: [https://mirror.test]\n  b: *all\n'],
    [DROP_IN, '{"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"}'],
  ])('%s with %j is accepted', async (path, text) => {
    expect(await resultOf(edited({ [path]: text }))).toBe('Prepared')
  })

  test('a file that the service has started with is not questioned', async () => {
    const machine = edited({})
    machine.file(CONFIG, WITH_TAB).modifiedAt -= DAY_MS
    expect(await resultOf(machine)).toBe('Prepared')
    expect(machine.state.ran.join()).not.toContain('--help')
  })

  test('the default file does not count when a script selects another', async () => {
    const machine = edited({
      [CONFIG]: WITH_TAB,
      [OVERRIDE]: '[Service]\nExecStart=\nExecStart=/root/start.sh\n',
      '/root/start.sh': 'exec rke2 agent --config /etc/other.yaml\n',
    })
    expect(await resultOf(machine)).toBe('Prepared')
  })

  test("a file among the binary's arguments is not taken for such a script", async () => {
    const machine = edited({
      [CONFIG]: WITH_TAB,
      [OVERRIDE]: `[Service]\nExecStart=\nExecStart=${BINARY} agent --private-registry ${REGISTRIES}\n`,
      [REGISTRIES]: '# Tested with rke2 agent --config /etc/other.yaml\n',
    })
    expect(await refusalOf(machine)).toContain(`${CONFIG}, line 3`)
  })

  test('a mistake that only the program finds is named with its line', async () => {
    const machine = edited({ [CONFIG]: 'debug: true\ntoken: "a\\qb"\n' })
    fails(machine, exeOf(machine), 'level=fatal msg="yaml: line 2: found unknown escape character"')
    expect(await refusalOf(machine)).toContain(`${CONFIG}, line 2: invalid YAML (found unknown`)
  })

  test('of several changed files, the one with the mistake is named', async () => {
    const machine = edited({
      [CONFIG]: 'kubelet-arg:\n- config=/etc/none\n',
      [`${CONFIG}.d/more.yaml`]: 'kubelet-arg+: [v=1]\n',
    })
    expect(await refusalOf(machine)).toContain(`${CONFIG}, line 2: config in kubelet-arg`)
  })

  test("the program's own parser has the last word", async () => {
    const lenient = edited({ [CONFIG]: WITH_TAB })
    prints(lenient, exeOf(lenient), 'NAME:')
    expect(await resultOf(lenient)).toBe('Prepared')

    const strict = edited({ [CONFIG]: 'token: *hunter2\n' })
    fails(strict, exeOf(strict), `level=fatal msg="yaml: unknown anchor 'hunter2' referenced"`)
    expect(await refusalOf(strict)).toContain(`${CONFIG}: invalid YAML`)
  })
})

describe("the service's own settings", () => {
  const unitWith = (args: string) => `[Service]\nExecStart=\nExecStart=${BINARY} agent ${args}\n`

  test.each([
    [
      CONFIG,
      '# selinux\nselinux: hunter2',
      'invalid boolean value "hunter2" for -selinux: parse error',
      'line 2: RKE2 rejects the value of selinux',
    ],
    [
      OVERRIDE,
      unitWith('--node-nam a'),
      'flag provided but not defined: -node-nam',
      'line 3: RKE2 does not know the option node-nam',
    ],
    [
      ENVIRONMENT,
      'RKE2_DEBUG=hunter2',
      'could not parse "hunter2" as bool value from environment variable "RKE2_DEBUG" for flag debug: invalid syntax',
      'line 1: RKE2 rejects the value of RKE2_DEBUG',
    ],
  ])('a mistake in %s is named', async (path, text, error, problem) => {
    const machine = edited({ [path]: text })
    fails(machine, 'env ', '', `Incorrect Usage: ${error}\n`)
    expect(await refusalOf(machine)).toContain(`${path}, ${problem}`)
  })

  test('the program gets no secrets, and nothing that would start it', async () => {
    const machine = edited({
      [OVERRIDE]: unitWith('-t hunter2 --help=false $MORE'),
      [ENVIRONMENT]: 'RKE2_TOKEN=hunter2\nMORE="--token=hunter2 --debug --node-name=a"\n',
    })
    await resultOf(machine)
    expect(machine.state.ran).toContain(
      `env RKE2_CONFIG_FILE=${CONFIG} ${exeOf(machine)} agent --help -t hidden --token=hidden --debug --node-name=a`,
    )
  })

  test('an edited unit counts only once systemd has loaded it', async () => {
    const machine = edited({ [OVERRIDE]: unitWith('--kubelet-arg max-pod=1') })
    expect(await refusalOf(machine)).toContain(`${OVERRIDE}, line 3`)
    prints(machine, 'systemctl show --property=NeedDaemonReload', 'yes\n')
    expect(await resultOf(machine)).toBe('Prepared')
  })
})

describe("the components' options", () => {
  test("RKE2's kubelet is asked about the flags that it would get", async () => {
    const machine = edited({
      [CONFIG]: 'kubelet-arg: [log_file=/a, --own_flag+=b=c, bare, lost=1]',
    })
    fails(
      machine,
      KUBELET,
      'err="failed to parse kubelet flag: unknown flag: --drover-end-of-check"',
    )
    expect(await resultOf(machine)).toBe('Prepared')
    expect(machine.state.ran).toContain(
      `${KUBELET} --own-flag=b=c --bare=true --drover-end-of-check`,
    )
  })

  test('a value that the kubelet rejects is not quoted', async () => {
    const machine = edited({ [CONFIG]: 'kubelet-arg: max-pods=hunter2' })
    fails(
      machine,
      KUBELET,
      'err="invalid argument \\"hunter2\\" for \\"--max-pods\\" flag: syntax"',
    )
    expect(await refusalOf(machine)).toContain('rejects the value of max-pods in kubelet-arg')
  })

  test('a kubelet that others can change is not run', async () => {
    const machine = edited({ [CONFIG]: 'kubelet-arg: max-pod=1' })
    machine.file(KUBELET, 'program')
    machine.state.access.set(KUBELET, { user: 1000, group: 0, mode: 0o755 })
    expect(await refusalOf(machine)).toContain('does not know the flag max-pod')
    expect(machine.state.ran.join()).not.toContain(KUBELET)
  })

  test('a static pod is asked inside its container', async () => {
    const machine = edited({ [CONFIG]: 'kubelet-arg: v=1\nkube-apiserver-arg:\n- v=1' }, 'server')
    prints(machine, `${CRICTL} ps`, `${A}\n`)
    fails(machine, `${CRICTL} exec ${A} kube-apiserver --v=1`, 'Error: unknown flag: --v\n')
    expect(await refusalOf(machine)).toContain('line 3: the kube-apiserver of v1.33.4+rke2r1')
  })

  test('going back is not refused for what only the installed release rejects', async () => {
    const machine = edited({ [CONFIG]: 'kubelet-arg: v=1' }, 'agent', { version: 'v1.33.3+rke2r1' })
    fails(machine, KUBELET, 'unknown flag: --v\n')
    expect((await run(machine, 'prepare', { allowDowngrade: true })).code).toBe(0)
  })

  test.each(['kube-apiserver-arg: own=1', 'kubelet-path: /opt/kubelet\nkubelet-arg: own=1'])(
    'an agent with %j is accepted',
    async (config) => {
      expect(await resultOf(edited({ [CONFIG]: config }))).toBe('Prepared')
    },
  )

  test.each([
    [
      'kubelet-arg:\n- max-pods=1\n- max-pod=1',
      'line 3: the kubelet of v1.33.4+k3s1 does not know',
    ],
    ['kubelet-arg:\n- max-pods: hunter2', 'line 2: the entry max-pods in kubelet-arg must have'],
    ['kube-proxy-arg: proxy-mode hunter2', 'must have the form NAME=VALUE'],
    ['kube-scheduler-arg+: -v=2', 'must have the form NAME=VALUE'],
    ['kube-controller-manager-arg: pod-eviction-timeout=1m', 'flag pod-eviction-timeout'],
  ])('K3s with %j is refused', async (config, problem) => {
    expect(await refusalOf(editedK3s(config))).toContain(problem)
  })

  test.each([
    'kubelet-arg: [--max_pods=1, node-labels+=a=b, housekeeping-interval=5s]',
    'kube-apiserver-arg: [audit-log-mode=batch, oidc-client-id=a, advertise-port=1]',
    'kube-proxy-arg: conntrack-tcp-timeout-close-wait=0s',
    'disable-scheduler: true\nkube-scheduler-arg: own=1',
    'etcd-arg: own=1',
  ])('K3s with %j is accepted', async (config) => {
    expect(await resultOf(editedK3s(config))).toBe('Prepared')
  })

  test('the table says nothing about a later version', async () => {
    const about = { version: 'v1.99.0+k3s1' }
    expect(await resultOf(editedK3s('kubelet-arg: new=1', { about }, 'v1.99.1+k3s1'))).toBe(
      'Prepared',
    )
  })

  test.each([
    ['feature-gates=NodeSwap=true', 'Prepared'],
    ['feature-gates=NodeSwap=true,NodeSwop=true', 'InvalidConfiguration'],
    ['fail-cgroupv1=false', 'InvalidConfiguration'],
  ])("K3s' binary is searched for %s", async (option, result) => {
    const machine = editedK3s(`kubelet-arg: ${option}`)
    const binary = machine.inodeAt(`${DATA}/${A}/bin/k3s`)
    if (binary !== undefined) binary.data += 'AllAlphaNodeSwapfeature-gates'
    expect(await resultOf(machine)).toBe(result)
  })
})

describe('changed files', () => {
  const files = { [CONFIG]: 'debug: true', [ENVIRONMENT]: 'A=b', [OVERRIDE]: '[Service]' }
  const names = Object.keys(files).join(', ')

  test('prepare warns of them', async () => {
    expect((await run(edited(files), 'prepare')).result.configWarning).toContain(names)
    expect((await run(edited({}), 'prepare')).result.configWarning).toBeUndefined()
  })

  test('none are named if the time of the start is unknown', async () => {
    const { result } = await run(edited({ ...files, '/proc/stat': '' }), 'prepare')
    expect([result.result, result.configWarning]).toEqual(['Prepared', undefined])
  })

  test.each([
    ['RolledBack', true],
    ['NotProven', false],
  ])('%s names them', async (reason, rollback) => {
    const { result } = await run(edited(files, 'agent', { behaviour: 'crash' }), 'upgrade', {
      rollback,
    })
    expect(result.result).toBe(reason)
    expect(result.message).toContain(`the restart also applied changes to ${names}`)
  })

  test('the standby names them, and the next attempt does not', async () => {
    const machine = edited(files, 'agent', { behaviour: 'crash' })
    await runAndKill(machine, () => machine.state.steps.includes('systemctl restart'))
    expect((await runStandby(machine)).at(-1)).toContain(names)
    const { result } = await run(machine, 'upgrade', { force: true })
    expect(result.result).toBe('RolledBack')
    expect(result.message).not.toContain(CONFIG)
  })
})
