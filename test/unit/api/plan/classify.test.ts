import { describe, expect, test } from '@jest/globals'
import { classify } from '../../../../src/api/plan/classify.ts'
import type { ContainerSpec, Plan } from '../../../../src/api/plan/plan.ts'

const VERSION = 'v1.33.4-rke2r1'
const UPSTREAM = 'registry.example.com:5000/rancher/rke2-upgrade'
const OWN = 'example.com/drover-k3s-upgrade'

const plan = (upgrade: ContainerSpec, annotations = {}): Plan =>
  ({ metadata: { annotations }, spec: { upgrade } }) as Plan

describe('what a Plan without a cordon is', () => {
  test.each<readonly [string, ContainerSpec, string, boolean, boolean]>([
    ['the upstream image', { image: UPSTREAM }, VERSION, true, true],
    ['its default argument', { image: UPSTREAM, args: ['upgrade'] }, VERSION, true, true],
    [
      'its entrypoint, spelled out',
      { image: UPSTREAM, command: ['/bin/upgrade.sh', 'upgrade'] },
      VERSION,
      true,
      true,
    ],
    [
      "Drover's image with flags",
      { image: OWN, args: ['upgrade', '--timeout', '5m'] },
      VERSION,
      true,
      true,
    ],
    [
      "Drover's entrypoint",
      { image: OWN, command: ['node', '/drover/dist/main.js', 'payload'], args: ['upgrade'] },
      VERSION,
      true,
      true,
    ],
    ['a version of something else', { image: UPSTREAM }, 'round-2', false, true],
    [
      'a script around the entrypoint',
      { image: UPSTREAM, command: ['sh', '-c', 'backup; /bin/upgrade.sh upgrade'] },
      VERSION,
      false,
      true,
    ],
    [
      'a script that restarts the service',
      { image: UPSTREAM, args: ['sh', '-c', 'systemctl restart rke2-server'] },
      VERSION,
      false,
      true,
    ],
    [
      'a script that reboots',
      { image: UPSTREAM, command: ['chroot', '/host', 'reboot'] },
      VERSION,
      false,
      true,
    ],
    [
      'a reboot by another image, which may repair a failed node',
      { image: 'alpine', command: ['reboot'] },
      VERSION,
      false,
      false,
    ],
    ['a command', { image: UPSTREAM, command: ['sh', '-c', 'patch'] }, VERSION, false, false],
    [
      'a command with the argument upgrade',
      { image: UPSTREAM, command: ['apt-get'], args: ['upgrade'] },
      VERSION,
      false,
      false,
    ],
    [
      'arguments that the entrypoint executes',
      { image: UPSTREAM, args: ['kubectl', 'get', 'nodes'] },
      VERSION,
      false,
      false,
    ],
    ['another image', { image: 'example.com/rke2-upgrade-tools' }, VERSION, false, false],
  ])('%s', (_name, upgrade, version, kubernetesUpgrade, disruptive) => {
    expect(classify(plan(upgrade), version)).toMatchObject({ kubernetesUpgrade, disruptive })
  })
})

describe('how long a node may still reboot after its Job', () => {
  test.each<readonly [string, number | undefined]>([
    ['reboot', 120],
    ['chroot /host /sbin/reboot -f', 120],
    ['(sleep 30; systemctl reboot) &', 120],
    ['nohup sh -c "sleep 300 && reboot" &', 360],
    ['systemd-run --on-active=5m systemctl reboot', 360],
    ['systemd-run --on-active 90 /sbin/reboot', 150],
    ['systemctl reboot --when=+1h', 3660],
    ['reboot\nsleep 600', 120],
    ['sleep 600\nreboot', 120],
    ['systemctl isolate reboot.target', 120],
    ['echo b > /proc/sysrq-trigger', 120],
    ['shutdown -r now', 120],
    ['shutdown -r +1', 120],
    ['shutdown --reboot +10 "patched"', 660],
    ['shutdown -r +9999', 86_400],
    ['transactional-update --continue dup --reboot', 120],
    ['Restart-Computer -Force', 120],
    ['apt-get -y upgrade', undefined],
    ['touch /var/run/reboot-required', undefined],
    ['talosctl upgrade --no-reboot', undefined],
    ['  # reboot by hand later\nzypper patch', undefined],
  ])('%j: %s', (script, seconds) => {
    const upgrade = { image: 'alpine', command: ['sh', '-c'], args: [script] }
    expect(classify(plan(upgrade)).rebootSeconds).toBe(seconds)
    expect(classify(plan({ image: 'alpine' }), 'os-9', [script]).rebootSeconds).toBe(seconds)
  })

  test('the annotation decides', () => {
    const seconds = (value: string, command: string[]) =>
      classify(plan({ image: 'alpine', command }, { 'drover.io/reboots': value })).rebootSeconds
    expect([
      seconds('true', ['patch']),
      seconds('false', ['reboot']),
      seconds('10m', ['patch']),
    ]).toEqual([120, undefined, 660])
  })

  test('a Secret that changes counts, although the Plan is the same object', () => {
    const same = plan({ image: 'alpine' })
    const seconds = (scripts: string[]) => classify(same, 'os-9', scripts).rebootSeconds
    expect([['patch'], ['reboot'], [], ['patch'], ['patch', 'reboot']].map(seconds)).toEqual([
      undefined,
      120,
      undefined,
      undefined,
      120,
    ])
  })

  test('the Secrets of a Kubernetes upgrade are not scripts', () => {
    expect(classify(plan({ image: UPSTREAM }), VERSION, ['reboot']).rebootSeconds).toBeUndefined()
  })
})
