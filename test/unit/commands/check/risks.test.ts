/** The table of known risks, and Helm releases that exclude the target. */
import { describe, expect, test } from '@jest/globals'
import { NEWEST_KNOWN_MINOR } from '../../../../src/api/releases/rejected-options.ts'
import { allowsVersion } from '../../../../src/commands/check/helm-constraint.ts'
import { checkOf, helmRelease, node, policy, server } from './fixed-cluster.ts'
import { found } from '../../../support/check/kit.ts'

const v = (minor: number, patch = 5): string => `v1.${minor}.${patch}+rke2r1`
const KCM = '--kube-controller-manager-arg'
const GATE = 'feature-gates=PodDisruptionConditions=true'

const risksOf = async (from: number, to: number, args: string[], more = {}) =>
  (
    await checkOf({ '/nodes': [server('s1', { version: v(from), args })], ...more }, { to: v(to) })
  ).findings.flatMap(({ check, severity, message }) =>
    check === 'risks' ? `${severity}: ${message}` : [],
  )

describe('options', () => {
  test.each([
    [27, KCM, 'pod-eviction-timeout=1m', '--pod-eviction-timeout for kube-controller-manager'],
    [27, '--kube-controller-arg', '--pod_eviction_timeout=1m', '--pod-eviction-timeout'],
    [27, KCM, 'enable-taint-manager', '--enable-taint-manager'],
    [26, '--kube-scheduler-arg', 'logtostderr=false', '--logtostderr for kube-scheduler'],
    [
      34,
      KCM,
      'feature-gates+=A=true, PodDisruptionConditions=true',
      'gate PodDisruptionConditions for',
    ],
    [
      31,
      '--kubelet-arg',
      'feature-gates=PodDisruptionConditions=F',
      'PodDisruptionConditions=false',
    ],
    [
      30,
      '--kube-apiserver-arg',
      'enable-admission-plugins=A,SecurityContextDeny',
      'SecurityContextDeny',
    ],
    [37, '--kubelet-arg', 'containerd=/run/c.sock', '--containerd for kubelet'],
  ])('v1.%d rejects %s %s', async (minor, flag, value, named) => {
    expect(await risksOf(minor - 1, minor, [flag, value])).toEqual([
      expect.stringMatching(new RegExp(`^error: .*${named}.*node s1`)),
    ])
  })

  test.each<[string, number, number, string[]]>([
    ['an earlier version', 32, 33, [KCM, GATE]],
    ['a locked gate with its own value', 30, 31, [KCM, GATE]],
    ['a later value', 30, 31, [KCM, 'feature-gates=PodDisruptionConditions=false', KCM, GATE]],
    ['a flag of another program', 26, 27, ['--kubelet-arg', 'pod-eviction-timeout=1m']],
    ['a flag that RKE2 implements itself', 25, 26, ['--kubelet-arg', 'logtostderr=false']],
    ['a flag that moved to a constant', 36, 37, ['--kubelet-arg', 'housekeeping-interval=5s']],
    ['a disabled program', 33, 34, [KCM, GATE, '--disable-controller-manager', 'true']],
    ['a pinned image', 33, 34, [KCM, GATE, '--kube-controller-manager-image', 'mine']],
  ])('%s is accepted', async (_what, from, to, args) => {
    expect(await risksOf(from, to, args)).toEqual([])
  })

  test("an agent ignores the servers' options", async () => {
    const nodes = [node('a1', { version: v(33), args: [KCM, GATE] })]
    expect(await risksOf(33, 34, [], { '/nodes': nodes })).toEqual([])
  })

  test('one that the running version rejects already, or an allowed step, only warns', async () => {
    const allowing = [policy({ versionPath: { allow: [`${v(33)}>${v(34)}`] } })]
    expect([
      ...(await risksOf(33, 34, [KCM, 'pod-eviction-timeout=1m'])),
      ...(await risksOf(33, 34, [KCM, GATE], { '/rolloutpolicies': allowing })),
    ]).toEqual([
      expect.stringMatching(/^warning: .*--pod-eviction-timeout/),
      expect.stringMatching(/^warning: .*PodDisruptionConditions/),
    ])
  })
})

describe('v1.37', () => {
  const nginx = { '/helmcharts': [{ metadata: { name: 'rke2-ingress-nginx' } }] }
  test.each<[string, string[], object]>([
    ['ingress-nginx only for a migration', [], nginx],
    ['--experimental-* for etcd', ['--etcd-arg', 'experimental-compaction-batch-limit=9'], {}],
    ['SELinuxMount', ['--selinux', 'true'], {}],
  ])('warns of "%s"', async (text, args, more) => {
    const [first, ...others] = await risksOf(36, 37, args, more)
    expect([first?.startsWith('warning: '), first, others]).toEqual([
      true,
      expect.stringContaining(text),
      [],
    ])
  })

  test.each([
    [1, 'NotReady', [expect.stringContaining('includes etcd 3.7, which requires etcd 3.6.11')]],
    [2, 'Ready', []],
  ])('with an etcd member on v1.36.%i, the cluster is %s', async (patch, expected, messages) => {
    const members = [patch, 2, 2].map((own, index) =>
      server(`s${index}`, { version: `v1.36.${own}+k3s1` }),
    )
    const { verdict, findings } = await checkOf({ '/nodes': members }, { to: 'v1.37.1+k3s1' })
    const tooOld = findings.filter(({ code }) => code === 'EtcdTooOld')
    expect([verdict, tooOld.map(({ message }) => message)]).toEqual([expected, messages])
  })

  test('is quiet if nothing applies, and once it runs', async () => {
    expect([await risksOf(36, 37, []), await risksOf(37, 37, [], nginx)]).toEqual([[], []])
  })
})

test('a version that is newer than the table is a warning', async () => {
  expect(await risksOf(NEWEST_KNOWN_MINOR, NEWEST_KNOWN_MINOR + 1, [])).toEqual([
    expect.stringContaining(`warning: this build of Drover knows the risks of Kubernetes up to`),
  ])
})

describe('Helm releases', () => {
  test('only the name and the constraint are shown', async () => {
    const result = await checkOf({
      '/secrets': [
        helmRelease('cattle-system', 'rancher', { kubeVersion: '< 1.34.0-0', name: 'hunter2' }),
        helmRelease('cattle-system', 'backup', {
          annotations: { 'catalog.cattle.io/kube-version': '>= 1.31.0-0 < 1.34.0-0' },
        }),
        helmRelease('shop', 'fine', { kubeVersion: '>=1.19-0' }),
        helmRelease('shop', 'any', {}),
        helmRelease('kube-system', 'rke2-coredns', { kubeVersion: '>= v1.35.0' }),
        helmRelease('shop', 'odd', { kubeVersion: 'hunter2' }),
        {
          metadata: { namespace: 'shop', labels: { name: 'broken' } },
          data: { release: 'aHVudGVyMg==' },
        },
      ],
    })
    expect(found(result, 'helm')).toEqual([
      'warning ChartExcludesVersion HelmRelease/cattle-system/rancher',
      'warning ChartExcludesVersion HelmRelease/cattle-system/backup',
    ])
    expect(result.notChecked).toContainEqual({
      check: 'helm',
      message: expect.stringMatching(/: shop\/odd, shop\/broken$/),
    })
    expect(JSON.stringify(result)).not.toContain('hunter2')
  })

  test('without the permission, they are not checked', async () => {
    const result = await checkOf({
      '/secrets': { status: 403, body: { reason: 'Forbidden', message: 'no' } },
    })
    expect([result.verdict, result.notChecked.find(({ check }) => check === 'helm')]).toEqual([
      'Ready',
      { check: 'helm', message: expect.stringContaining('permission denied') },
    ])
  })

  // The results are those of `helm template --kube-version v1.34.0+rke2r1`.
  test.each([
    ['< 1.34.0-0', false],
    ['< 1.35.0-0', true],
    ['>=1.19-0', true],
    ['>= 1.21.0-0, <= 1.34.x-0', true],
    ['<= 1.34.0-0', false],
    ['> 1.34.0-0', true],
    ['<=1.33', false],
    ['1.20 - 1.34', true],
    ['1.20.0 - 1.33.9', false],
    ['^1.20.0-r0', true],
    ['~1.33', false],
    ['~>1.34', true],
    ['=> v1.35', false],
    ['>=1.20 !=1.34.0', false],
    ['<1.20 || >=1.30, !=1.33', true],
    ['*', true],
    ['soon', undefined],
  ])('%s allows v1.34.0: %s', (constraint, expected) => {
    expect(allowsVersion(constraint, { major: 1, minor: 34, patch: 0 })).toBe(expected)
  })
})
