/** Plans that take several servers down at once. */
import { expect, test } from '@jest/globals'
import { IMAGE, plan, policy, validateObjects } from '../../../support/validate/kit.ts'

const selecting = (key: string, operator: string, values?: string[]) => ({
  nodeSelector: { matchExpressions: [{ key, operator, values }] },
})
const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane'
const RESTART = {
  image: 'alpine:3.22',
  command: ['chroot', '/host', 'systemctl', 'restart', 'rke2-server'],
}

const restart = (spec: object = {}, name = 'restart-servers', metadata: object = {}) =>
  plan(
    {
      concurrency: 3,
      version: '2026-12-29',
      ...selecting(CONTROL_PLANE, 'Exists'),
      upgrade: RESTART,
      ...spec,
    },
    name,
    metadata,
  )

const shell = (script: string, more: object = {}) => ({
  upgrade: { image: 'alpine', command: ['sh', '-c'], args: [script], ...more },
})

function warnings(...objects: readonly object[]): string[] {
  const found = validateObjects(...objects)
  expect(found.filter(({ severity }) => severity === 'error')).toEqual([])
  return found.filter(({ code }) => code === 'ServersRestartTogether').map(({ message }) => message)
}

test('restarting three servers at once is a warning that names the remedy', () => {
  expect(validateObjects(restart())).toMatchObject([
    {
      code: 'ServersRestartTogether',
      severity: 'warning',
      message: expect.stringMatching(/can restart 3 servers at once.*"drover restart"/),
    },
  ])
})

test.each([
  'nsenter -t 1 -m -- /usr/bin/systemctl --no-block try-restart k3s.service',
  'systemctl stop rke2-server && rke2 certificate rotate && systemctl start rke2-server',
  'systemctl restart rke2-agent || systemctl restart rke2-server',
  'systemctl \\\n  restart "rke2-*"',
  'systemctl disable --now k3s',
  'systemctl restart rke2-$ROLE',
  'service k3s restart',
  'rc-service k3s restart',
  '/etc/init.d/k3s restart',
  'pkill -f "k3s server"',
  'killall -9 rke2',
  'kill $(pidof rke2)',
  'pgrep rke2 | xargs kill',
  "ps ax | grep '[k]3s' | awk '{print $1}' | xargs kill",
  'pid=$(pgrep k3s)\nkill -TERM "$pid"',
  'for unit in rke2-server rke2-agent; do systemctl restart $unit; done',
  'crictl stop $(crictl ps -q --name etcd)',
  '/usr/local/bin/rke2-killall.sh',
  `chroot /host sh -c 'echo "now"; systemctl restart k3s'`,
  'echo "systemctl restart k3s" | at now',
  '[ -f /run/reboot-required ] && /sbin/reboot',
  'systemd-run --on-active=10 systemctl reboot',
  'shutdown -r +1',
  'init 6',
  'echo b > /proc/sysrq-trigger',
])('warns of: %s', (script) => {
  expect(warnings(restart(shell(script)))).toHaveLength(1)
})

test.each([
  'systemctl status rke2-server',
  'systemctl restart chronyd; systemctl is-active k3s',
  'systemctl restart rke2-agent k3s-agent',
  'pkill -f "k3s agent"',
  'kill -0 $(pidof rke2)',
  'dir=/etc/rancher/rke2; systemctl restart $other',
  '# systemctl restart k3s\ntrue # then reboot',
  'echo "Done; now run systemctl restart k3s, or reboot"',
  'touch /run/reboot-required',
  'last reboot',
  'shutdown -c',
  'rke2 etcd-snapshot save',
])('does not warn of: %s', (script) => {
  expect(warnings(restart(shell(script)))).toEqual([])
})

test.each<[string, number, object]>([
  ['all nodes', 1, { nodeSelector: {} }],
  ['etcd members', 1, selecting('node-role.kubernetes.io/etcd', 'Exists')],
  ['two hosts', 1, selecting('kubernetes.io/hostname', 'In', ['a', 'b'])],
  ['a restart in prepare', 1, { ...shell('true'), prepare: RESTART }],
  [
    'a unit in envs',
    1,
    shell('systemctl restart $(UNIT)', { envs: [{ name: 'UNIT', value: 'k3s' }] }),
  ],
  ['one host', 0, selecting('kubernetes.io/hostname', 'In', ['a'])],
  ['agents', 0, selecting(CONTROL_PLANE, 'DoesNotExist')],
  ['Windows nodes', 0, selecting('kubernetes.io/os', 'In', ['windows'])],
  ['concurrency 1', 0, { concurrency: 1 }],
  ['a cordon', 0, { cordon: true }],
  ['a drain', 0, { drain: { force: true } }],
  ['an upgrade image', 0, { upgrade: { ...RESTART, image: IMAGE } }],
])('a Plan with %s has %i warnings', (_name, count, spec) => {
  expect(warnings(restart(spec))).toHaveLength(count)
})

test('a script in a Secret counts, in the namespace of the Plan', () => {
  const scripted = restart({ ...shell('sh /s/run.sh'), secrets: [{ name: 's', path: '/s' }] })
  const secret = (namespace: string) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 's', namespace },
    stringData: { 'run.sh': 'systemctl restart k3s' },
  })
  expect(warnings(scripted, secret('system-upgrade'))).toHaveLength(1)
  expect(warnings(scripted, secret('other'))).toEqual([])
})

test('the annotation decides whether a Plan reboots', () => {
  const announcing = (value: string, script: string) =>
    restart(shell(script), 'os', { annotations: { 'drover.io/reboots': value } })
  expect(warnings(announcing('true', '/patch'))).toEqual([expect.stringContaining('can reboot 3')])
  expect(warnings(announcing('false', 'reboot'))).toEqual([])
})

test('two Plans restart two servers, unless one waits', () => {
  const both = ['a', 'b'].map((name) => restart({ concurrency: 1 }, name))
  expect(warnings(...both)).toEqual([
    expect.stringContaining('while Plan b restarts another'),
    expect.stringContaining('while Plan a restarts another'),
  ])
  expect(warnings(...both, policy({ planNames: ['b'], after: ['a'] }, 'order'))).toEqual([])
})

test.each([
  ['curl -sfL https://get.k3s.io | sh -', 1],
  ['curl -sfL https://get.k3s.io | INSTALL_K3S_SKIP_START=true sh -', 0],
  ['systemctl mask reboot.target', 0],
  ['stat /run/reboot', 0],
])('%s causes %i warnings', (script, count) => {
  expect(warnings(restart(shell(script)))).toHaveLength(count)
})
