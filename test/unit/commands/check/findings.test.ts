/** Each finding of `drover check`, from fixed responses. */
import { afterAll, describe, expect, test } from '@jest/globals'
import { TransportError } from '../../../../src/base/errors.ts'
import type { Request, Response } from '../../../../src/base/process.ts'
import type { CheckResult } from '../../../../src/commands/check/result.ts'
import { parseTarget } from '../../../../src/operate/planning/parse-target.ts'
import { drawCheckScreen } from '../../../../src/commands/check/screen.ts'
import { checkText } from '../../../../src/commands/check/text.ts'
import { createSandbox } from '../../../../src/sandbox/cluster.ts'
import { documentedKeys, keysOf } from '../../../support/docs/json-keys.ts'
import {
  answering,
  check,
  found,
  list,
  type Options,
  PLAIN_INSTALLATION,
} from '../../../support/check/kit.ts'

const sandbox = createSandbox()
afterAll(() => sandbox.stop())

const OLD = 'v1.34.3+k3s1'
const NEW = 'v1.35.6+k3s1'
const hoursAgo = (hours: number): string =>
  new Date(sandbox.clock.wall() - hours * 3_600_000).toISOString()

interface NodeSpec {
  readonly version?: string
  readonly labels?: object
  readonly annotations?: object
  readonly spec?: object
  readonly conditions?: readonly object[]
}

const agent = (
  name: string,
  { version = OLD, labels, annotations, spec, conditions = [] }: NodeSpec = {},
) => ({
  metadata: { name, uid: name, annotations, labels: { 'kubernetes.io/hostname': name, ...labels } },
  spec,
  status: {
    nodeInfo: { kubeletVersion: version },
    conditions: [...conditions, { type: 'Ready', status: 'True' }],
  },
})

const CONTROL_PLANE = { 'node-role.kubernetes.io/control-plane': 'true' }
const server = (name: string, more: NodeSpec = {}) =>
  agent(name, { labels: { ...CONTROL_PLANE, 'node-role.kubernetes.io/etcd': 'true' }, ...more })
const servers = (version = OLD) => ['s1', 's2', 's3'].map((name) => server(name, { version }))
const down = (hours = 1): NodeSpec => ({
  conditions: [{ type: 'Ready', status: 'Unknown', lastTransitionTime: hoursAgo(hours) }],
})

const snapshot = (hours: number, readyToUse = true) => ({
  metadata: { name: `snapshot-${hours}` },
  status: { readyToUse, size: '1Mi', creationTime: hoursAgo(hours) },
})

const policy = (spec: object, name = 'policy') => ({
  metadata: { name, namespace: 'system-upgrade', uid: name },
  spec: { planSelector: {}, ...spec },
})

const text = (body: string): Response => ({ status: 200, body })
const FORBIDDEN = { status: 403, body: { reason: 'Forbidden', message: 'not for you' } }

/** A healthy cluster, except for `changes`, which are by the end of the path. */
function checkFully(
  changes: Readonly<Record<string, Response | readonly object[]>>,
  options: Options = { to: NEW },
): Promise<CheckResult> {
  const responses = Object.entries({
    ...PLAIN_INSTALLATION,
    '/nodes': [...servers(), agent('a1')],
    '/etcdsnapshotfiles': [snapshot(1)],
    '/helmcharts': [],
    '/metrics': text('apiserver_request_total{} 1\n'),
    ...changes,
  }).map(([end, given]) => [end, Array.isArray(given) ? list(...given) : given])
  const answer = (request: Request) =>
    options.answer?.(request) ?? answering(Object.fromEntries(responses))(request)
  return check({ sandbox }, { ...options, answer })
}

/** Leaves out the cgroup version, which no cluster can show for the default target. */
async function checkWith(...args: Parameters<typeof checkFully>): Promise<CheckResult> {
  const result = await checkFully(...args)
  return { ...result, notChecked: result.notChecked.filter(({ check }) => check !== 'cgroups') }
}

const names = (notes: CheckResult['passed']): string => notes.map(({ check }) => check).join()

test('a healthy cluster passes every check', async () => {
  const result = await checkWith({})
  expect(result).toMatchObject({ verdict: 'Ready', findings: [], notChecked: [] })
  expect(result.passed).toHaveLength(13)
  expect(checkText(result).at(-1)).toBe(`Ready for the upgrade to ${NEW}: 0 errors, 0 warnings.`)
})

test.each([
  ['v1.34.9+k3s1', ''],
  ['v1.35.6+k3s1', 'cgroups'],
])('the cgroup version matters from v1.35, and cannot be read: %s', async (to, unchecked) => {
  expect(names((await checkFully({}, { to })).notChecked)).toBe(unchecked)
})

describe('versions', () => {
  const nodes = [server('s1'), agent('a1')]
  test.each([
    ['v1.34.2+k3s1', ['error Downgrade Node/s1', 'error Downgrade Node/a1']],
    ['v1.35.6+rke2r1', ['error WrongDistribution Node/s1', 'error WrongDistribution Node/a1']],
    ['v1.36.0+k3s1', ['error SkippedMinor Node/s1']],
    ['v1.34.3+k3s2', []],
  ])('to %s', async (to, expected) => {
    expect(found(await checkWith({ '/nodes': nodes }, { to }), 'version')).toEqual(expected)
  })

  test.each([
    ['v1.37.1+k3s1', '(v1.35, v1.36, then v1.37)'],
    ['v2.0.0+k3s1', '(v1.35, …, then v2.0)'],
  ])('the fix lists the path to %s', async (to, path) => {
    expect((await checkWith({}, { to })).findings[0]?.fix).toContain(path)
  })

  test('a policy can step through minors, or allow a step', async () => {
    const to = 'v1.36.0+k3s1'
    const under = async (versionPath: object) =>
      found(
        await checkWith({ '/nodes': nodes, '/rolloutpolicies': [policy({ versionPath })] }, { to }),
        'version',
      )
    expect(await under({ stepThroughMinors: true })).toEqual(['info SkippedMinor Node/s1'])
    expect(await under({ stepThroughMinors: false })).toEqual(['error SkippedMinor Node/s1'])
    expect(await under({ allow: [`${OLD}>${to}`] })).toEqual([])
  })

  test('a node that joined with a newer patch release is no downgrade', async () => {
    const result = await checkWith(
      { '/nodes': [...servers(), agent('a1', { version: 'v1.34.9+k3s1' })] },
      { to: 'v1.34.4+k3s1' },
    )
    expect(result.findings).toEqual([])
  })

  test('other distributions, no version, and an old cluster', async () => {
    const result = await checkWith({
      '/version': { status: 200, body: { gitVersion: 'v1.24.1' } },
      '/nodes': [agent('a1', { version: 'v1.34.1' }), agent('a2', { version: '' })],
    })
    expect(found(result, 'version')).toEqual([
      'error UnsupportedKubernetes',
      'error VersionUnknown Node/a2',
      'warning UnknownDistribution',
    ])
  })

  test.each([
    ['v1.32.0+k3s1', {}, []],
    ['v1.31.0+k3s1', {}, ['error VersionSkew Node/a1']],
    ['v1.31.0+k3s1', down(24 * 8), []],
    ['v1.30.0+k3s1', down(24 * 8), ['warning VersionSkew Node/a1']],
    [NEW, {}, ['warning VersionSkew Node/a1']],
  ])('skew of a kubelet at %s', async (version, more, expected) => {
    const result = await checkWith({ '/nodes': [...servers(), agent('a1', { version, ...more })] })
    expect(found(result, 'skew')).toEqual(expected)
  })

  test('without --to, what needs a version is not checked', async () => {
    expect(names((await checkWith({}, {})).notChecked)).toBe('version,risks,helm,apis')
    const old = await checkWith({ '/nodes': servers('v1.32.1+k3s1') }, {})
    expect([old.findings, names(old.notChecked)]).toEqual([[], 'version,etcd,risks,helm,apis'])
  })
})

describe('etcd', () => {
  test('two members have no redundancy, and need each other', async () => {
    const notVoter = { conditions: [{ type: 'EtcdIsVoter', status: 'False' }] }
    expect(
      found(await checkWith({ '/nodes': [server('s1'), server('s2', notVoter)] }), 'etcd'),
    ).toEqual([
      'error EtcdQuorum Node/s1',
      'warning EtcdMemberUnhealthy Node/s2',
      'warning EtcdNotRedundant',
    ])
  })

  test('five members can spare one', async () => {
    const result = await checkWith({ '/nodes': [...servers(), server('s4'), server('s5', down())] })
    expect(found(result, 'etcd')).toEqual(['warning EtcdMemberUnhealthy Node/s5'])
  })

  test('3.6 needs 3.5.26 on every member', async () => {
    const nodes = [
      ...servers('v1.33.8+k3s1').slice(0, 2),
      server('s3', { version: 'v1.33.4+k3s1' }),
    ]
    const to = async (to: string) => found(await checkWith({ '/nodes': nodes }, { to }), 'etcd')
    expect(await to('v1.33.11+k3s1')).toEqual(['error EtcdTooOld Node/s3'])
    expect(await to('v1.33.10+k3s1')).toEqual([])
  })

  test.each(['v1.32.1+k3s1', 'v1.33.3+k3s1'])(
    'stepping from %s passes through 3.5.26',
    async (version) => {
      const stepping = policy({ versionPath: { stepThroughMinors: true } })
      const result = await checkWith({ '/nodes': servers(version), '/rolloutpolicies': [stepping] })
      expect(result.findings.filter(({ code }) => code === 'EtcdTooOld')).toEqual([])
    },
  )

  test('the static pods of RKE2 count, unless they cannot be read', async () => {
    const nodes = servers('v1.34.3+rke2r1')
    const options = { to: 'v1.34.4+rke2r1' }
    expect(found(await checkWith({ '/nodes': nodes }, options), 'etcd')).toContain(
      'error ControlPlaneAway Node/s1',
    )
    const unread = await checkWith({ '/nodes': nodes, '/kube-system/pods': FORBIDDEN }, options)
    expect([unread.findings, names(unread.notChecked)]).toEqual([[], 'etcd'])
  })

  test('SQLite gets a warning, and its health is not checked', async () => {
    const result = await checkWith({ '/nodes': [agent('s1', { labels: CONTROL_PLANE })] })
    expect([result.findings.map(({ code }) => code), names(result.notChecked)]).toEqual([
      ['NoSQLiteBackup'],
      'etcd',
    ])
  })

  test.each([
    ['none', [], {}, ['warning NoRecentEtcdSnapshot']],
    [
      'an old one and a failed one',
      [snapshot(25), snapshot(1, false)],
      {},
      ['warning NoRecentEtcdSnapshot'],
    ],
    ['a recent one', [snapshot(48), snapshot(23)], {}, []],
    [
      'too old for the policy',
      [snapshot(3)],
      { policy: 'Require', maxAge: '2h' },
      ['error NoRecentEtcdSnapshot'],
    ],
    [
      'no such resource',
      { status: 404, body: '' },
      { policy: 'Require' },
      ['error NoRecentEtcdSnapshot'],
    ],
  ])('snapshots: %s', async (_, snapshots, etcdSnapshot, expected) => {
    const result = await checkWith({
      '/etcdsnapshotfiles': snapshots,
      '/rolloutpolicies': [policy({ etcdSnapshot })],
    })
    expect(found(result, 'snapshot')).toEqual(expected)
  })
})

describe('nodes', () => {
  const pressure = { conditions: [{ type: 'DiskPressure', status: 'True' }] }
  const taints = [{ key: 'node.kubernetes.io/disk-pressure', effect: 'NoSchedule' }]
  const cordoned = { spec: { unschedulable: true } }
  test.each([
    ['error NodeNotReady', agent('x', down())],
    ['warning NodeNotReady', agent('x', down(24 * 8))],
    ['warning NodeNotReady', agent('x', { ...down(), version: NEW })],
    ['error NodePressure', agent('x', { ...pressure, spec: { taints } })],
    ['warning NodePressure', agent('x', pressure)],
    ['error CordonedByOthers', server('x', cordoned)],
    ['warning CordonedByOthers', agent('x', cordoned)],
    ['warning NodeHeld', agent('x', { annotations: { 'drover.io/hold': 'true' } })],
    ['error ManagedElsewhere', agent('x', { labels: { 'rke.cattle.io/machine': 'm' } })],
    ['error HostnameInvalid', agent('x', { labels: { 'kubernetes.io/hostname': 's1' } })],
    ['warning WindowsNode', agent('x', { labels: { 'kubernetes.io/os': 'windows' } })],
  ])('%s (%#)', async (expected, node) => {
    const result = await checkWith({ '/nodes': [...servers(), node] })
    expect(found(result, 'nodes')).toEqual([`${expected} Node/x`])
    expect(names(result.passed)).not.toContain('nodes')
  })

  test('a thousand bad nodes fit on a screen, and are all in the result', async () => {
    const bad = Array.from({ length: 1000 }, (_, i) => agent(`a${i}`, down()))
    const result = await checkWith({ '/nodes': [...servers(), ...bad] })
    const screen = drawCheckScreen(
      {
        result,
        nodes: [],
        isBeforeInstall: false,
        isUpToDate: false,
        cluster: 'prod',
        command: 'drover',
        offers: [],
      },
      { width: 80, color: false },
    )
    expect(result.findings).toHaveLength(1000)
    expect(checkText(result)).toContain('  - and 995 more; use -o json to list all')
    expect(screen.join('\n')).toContain('(and 997 more)')
    expect(screen.length).toBeLessThan(24)
  })

  test('text from the cluster cannot control the terminal', async () => {
    const held = agent('x', { annotations: { 'drover.io/hold': '\u001b[2J\nReady' } })
    const lines = checkText(await checkWith({ '/nodes': [...servers(), held] }))
    expect(lines).toContain('  - node x is on hold ( [2J Ready)')
  })
})

describe('drains', () => {
  const owned = (kind: string) => ({
    ownerReferences: [{ apiVersion: 'apps/v1', kind, name: 'web', controller: true }],
  })
  const pod = (name: string, metadata: object = owned('ReplicaSet'), spec: object = {}) => ({
    metadata: { name, namespace: 'shop', labels: { app: 'web' }, ...metadata },
    spec: { nodeName: 'a1', ...spec },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
  })
  const budget = (name: string, desiredHealthy: number, disruptionsAllowed = 0) => ({
    metadata: { name, namespace: 'shop' },
    spec: { selector: { matchLabels: { app: 'web' } } },
    status: { expectedPods: 3, desiredHealthy, currentHealthy: 2, disruptionsAllowed },
  })
  const web = [pod('web-1'), pod('web-2')]
  const drain = async (changes: Parameters<typeof checkWith>[0], options: Options = {}) =>
    found(await checkWith(changes, { to: NEW, ...options }), 'drain')

  test.each([
    [[budget('b', 1, 1)], []],
    [[budget('b', 2)], ['warning BudgetExhausted PodDisruptionBudget/shop/b']],
    [[budget('b', 3)], ['error BudgetNeverAllows PodDisruptionBudget/shop/b']],
    [[budget('b', 1, 1), budget('c', 1, 1)], ['error BudgetsOverlap PodDisruptionBudget/shop/b']],
  ])('budgets (%#)', async (budgets, expected) => {
    expect(await drain({ '/v1/pods': web, '/poddisruptionbudgets': budgets })).toEqual(expected)
  })

  test("Longhorn's budgets block nothing, and a policy can overrule a budget", async () => {
    const never = { '/v1/pods': web, '/poddisruptionbudgets': [budget('b', 3)] }
    const owner = {
      apiVersion: 'longhorn.io/v1beta2',
      kind: 'InstanceManager',
      name: 'm',
      controller: true,
    }
    expect(await drain({ ...never, '/v1/pods': [pod('m', { ownerReferences: [owner] })] })).toEqual(
      ['info BudgetOfOperator PodDisruptionBudget/shop/b'],
    )
    const under = (spec: object) =>
      drain({ ...never, '/rolloutpolicies': [policy({ drain: spec })] })
    expect(await under({ rules: [{ podSelector: {}, behavior: 'Skip' }] })).toEqual([])
    expect(await under({ onTimeout: 'Proceed', timeout: '5m' })).toEqual([
      'warning BudgetNeverAllows PodDisruptionBudget/shop/b',
    ])
  })

  test("the severity for bare pods and emptyDir follows the Plan's options", async () => {
    const cache = { volumes: [{ name: 'cache', emptyDir: {} }] }
    const pods = {
      '/v1/pods': [pod('bare', {}), pod('web-1', undefined, cache), pod('web-2', undefined, cache)],
    }
    expect(await drain(pods)).toEqual([
      'warning PodWithoutController Pod/shop/bare',
      'info EmptyDirData ReplicaSet/shop/web',
    ])
    expect(await drain(pods, { drain: { deleteEmptydirData: false } })).toEqual(
      ['bare', 'web-1', 'web-2'].map((name) => `error DrainImpossible Pod/shop/${name}`),
    )
    expect(await drain(pods, { drain: false })).toEqual(['warning MinorWithoutDrain'])
  })

  test('the pod of a deleted DaemonSet needs force', async () => {
    const pods = { '/v1/pods': [pod('d', owned('DaemonSet'))] }
    expect(await drain(pods)).toEqual([])
    expect(await drain(pods, { drain: {} })).toEqual(['error DrainImpossible Pod/shop/d'])
    const unread = await checkWith(
      { ...pods, '/daemonsets/web': FORBIDDEN },
      { to: NEW, drain: {} },
    )
    expect([unread.findings, names(unread.notChecked)]).toEqual([[], 'drain'])
  })

  test('every page is read, and a list that starts over forgets the earlier pages', async () => {
    const page = (name: string, token = '') => ({
      status: 200,
      body: { metadata: { continue: token }, items: [pod(name, {})] },
    })
    const pages = [page('gone', '1'), { status: 410, body: {} }, page('a', '1'), page('b')]
    const answer = ({ path }: Request) => (path === '/api/v1/pods' ? pages.shift() : undefined)
    expect(await drain({}, { answer })).toEqual(
      ['a', 'b'].map((name) => `warning PodWithoutController Pod/shop/${name}`),
    )
  })
})

test('charts, and workloads in kube-system', async () => {
  const chart = (name: string, conditions: readonly object[] = []) => ({
    metadata: { name },
    status: { jobName: `helm-install-${name}`, conditions },
  })
  const job = (name: string, type: string) => ({
    metadata: { name: `helm-install-${name}`, uid: name, creationTimestamp: hoursAgo(2) },
    status: { conditions: [{ type, status: 'True' }] },
  })
  const result = await checkWith({
    '/helmcharts': [
      chart('good', [{ type: 'Failed', status: 'False' }]),
      chart('invalid', [{ type: 'Failed', status: 'True' }]),
      chart('failed'),
      chart('retrying'),
    ],
    '/jobs': [job('good', 'Complete'), job('failed', 'Failed'), job('retrying', 'Other')],
    '/deployments': [
      { metadata: { name: 'dns' }, spec: { replicas: 2 }, status: {} },
      { metadata: { name: 'off' }, spec: { replicas: 0 }, status: {} },
    ],
    '/daemonsets': [
      { metadata: { name: 'cni' }, status: { desiredNumberScheduled: 4, numberAvailable: 3 } },
    ],
  })
  expect([...found(result, 'charts'), ...found(result, 'workloads')]).toEqual([
    'warning ChartFailed HelmChart/kube-system/invalid',
    'warning ChartFailed HelmChart/kube-system/failed',
    'warning ChartNotInstalled HelmChart/kube-system/retrying',
    'warning WorkloadUnavailable Deployment/kube-system/dns',
    'warning WorkloadUnavailable DaemonSet/kube-system/cni',
  ])
})

test("Calico, static pods and the controller's verdict count, but no application", async () => {
  const broken = (namespace: string) => ({
    metadata: { name: 'x', namespace },
    spec: { replicas: 1 },
  })
  const proxy = {
    metadata: { name: 'kube-proxy-a1', labels: { component: 'kube-proxy' } },
    spec: { nodeName: 'a1', containers: [] },
  }
  const plan = {
    metadata: { name: 'p', namespace: 'system-upgrade', uid: 'p' },
    spec: { version: OLD, upgrade: { image: 'rancher/k3s-upgrade' } },
    status: { health: { state: 'Degraded', since: hoursAgo(1), message: 'DNS is gone' } },
  }
  const result = await checkWith({
    '/deployments': ['calico-system', 'storage', 'shop'].map(broken),
    '/rolloutpolicies': [policy({ health: { namespaces: ['storage'] } })],
    '/kube-system/pods': [proxy],
    '/plans': [plan],
  })
  expect(found(result, 'workloads')).toEqual([
    'warning ClusterDegraded',
    'warning StaticPodDown Pod/kube-system/kube-proxy-a1',
    'warning WorkloadUnavailable Deployment/calico-system/x',
    'warning WorkloadUnavailable Deployment/storage/x',
  ])
})

test('removed APIs are compared with the target by number', async () => {
  const sample = (resource: string, release: string, subresource = '') =>
    `apiserver_requested_deprecated_apis{group="x.k8s.io",removed_release="${release}",resource="${resource}",subresource="${subresource}",version="v1beta1"} 1\n`
  const metrics =
    sample('as', '1.35') + sample('as', '1.35', 'status') + sample('bs', '1.100') + sample('cs', '')
  const { findings } = await checkWith({ '/metrics': text(metrics) })
  expect(findings.map(({ severity, message }) => `${severity}: ${message}`)).toEqual([
    'error: a client has requested x.k8s.io/v1beta1 as, which v1.35 removes',
    'info: a client has requested x.k8s.io/v1beta1 bs, which v1.100 removes',
  ])
  expect(names((await checkWith({ '/metrics': text('<html>Log in</html>') })).notChecked)).toBe(
    'apis',
  )
})

test('policies in conflict are an error', async () => {
  const result = await checkWith({ '/rolloutpolicies': [policy({}, 'a'), policy({}, 'b')] })
  expect(found(result, 'plans')).toEqual(['error PolicyUnusable'])
})

describe('reads that fail', () => {
  const throwing =
    (end: string, error: Error) =>
    ({ path }: Request): undefined => {
      if (path.endsWith(end)) throw error
    }

  test.each([
    ['/v1/pods', 'drain'],
    ['/poddisruptionbudgets', 'drain'],
    ['/etcdsnapshotfiles', 'snapshot'],
    ['/helmcharts', 'charts'],
    ['/jobs', 'charts'],
    ['/statefulsets', 'workloads'],
    ['/metrics', 'apis'],
    ['/plans', 'plans'],
    ['/rolloutpolicies', 'plans'],
  ])('%s leaves only %s incomplete', async (end, name) => {
    const forbidden = await checkWith({ [end]: FORBIDDEN })
    expect(forbidden.notChecked).toEqual([
      { check: name, message: expect.stringMatching(/permission denied \(not for you\)$/) },
    ])
    expect(forbidden.passed).toHaveLength(12)
    expect(checkText(forbidden).at(-1)).toMatch(/as far as checked: .* 1 check incomplete\.$/)
    const answer = throwing(end, new TransportError('Timeout', 'too slow'))
    expect((await checkWith({}, { to: NEW, answer })).notChecked).toEqual([
      { check: name, message: expect.stringMatching(/too slow$/) },
    ])
  })

  test('without the nodes, the verdict is unknown', async () => {
    const result = await checkWith({ '/nodes': FORBIDDEN, '/version': FORBIDDEN })
    expect([result.verdict, names(result.passed)]).toEqual([
      'Unknown',
      'charts,helm,workloads,apis',
    ])
  })

  test('an unreachable server, rejected credentials and Ctrl-C are errors', async () => {
    const answer = throwing('', new TransportError('ConnectionFailed', 'refused'))
    await expect(checkWith({}, { answer })).rejects.toThrow('refused')
    await expect(checkWith({ '/version': { status: 401, body: {} } })).rejects.toThrow('401')
    const stop = new AbortController()
    const interrupt = ({ path }: Request): undefined => {
      if (path === '/api/v1/pods') stop.abort(new Error('SIGINT received'))
    }
    await expect(checkWith({}, { answer: interrupt, signal: stop.signal })).rejects.toThrow(
      'SIGINT',
    )
  })
})

describe('--to', () => {
  test.each([
    ['1.35.6+rke2r1', 'v1.35.6+rke2r1'],
    [' V1.35.6-RKE2R1 ', 'v1.35.6+rke2r1'],
    ['v1.35.0-rc1-k3s1', 'v1.35.0-rc1+k3s1'],
  ])('accepts %s', (given, expected) => {
    expect(parseTarget(given).text).toBe(expected)
  })

  test.each([
    ['v1.34.6', 'v1.34.6'],
    ['1.34.6+rke2', 'v1.34.6'],
    ['1.34', 'v1.34.PATCH'],
    ['stable', 'v1.35.PATCH'],
    ['', 'v1.35.PATCH'],
  ])('prints the form to use for "%s"', (given, core) => {
    expect(() => parseTarget(given)).toThrow(
      expect.objectContaining({
        code: 'Usage',
        hint: `Use the form ${core}+rke2r1 or ${core}+k3s1`,
      }),
    )
  })
})

test('the manual lists every JSON key', async () => {
  const result = await checkWith({
    '/nodes': [...servers(), agent('a1', down())],
    '/jobs': FORBIDDEN,
  })
  expect(documentedKeys('check')).toEqual(keysOf(result))
})
