/**
 * Least privilege. With the permissions in `manifests/` no request of the controller is refused,
 * and all of them are used. Without one of the rules exactly that request is refused, and the
 * status or the log says so.
 */
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { systemClock } from '../../../src/base/clock.ts'
import type { Json } from '../../../src/base/json.ts'
import type { Fields, Log } from '../../../src/base/log.ts'
import type { Outside, Process } from '../../../src/base/process.ts'
import { areChartsKept } from '../../../src/controller/gather/applied-charts.ts'
import type { ChartJob } from '../../../src/controller/gather/chart-jobs.ts'
import { neededPermissions } from '../../../src/controller/setup/permissions.ts'
import { covers } from '../../../src/controller/setup/install-crds.ts'
import { runController } from '../../../src/controller/run.ts'
import { missingPermissions } from '../../../src/controller/setup/self-check.ts'
import { parseSettings } from '../../../src/controller/setup/settings.ts'
import { type Client, createClient } from '../../../src/kube/client/client.ts'
import { podReady } from '../../../src/kube/objects/pod-disruption-budget.ts'
import { followAudit, type Asked } from './asked.ts'
import { type Cluster, NAMESPACE, NEW, OLD, type Plan, startCluster } from './cluster.ts'
import { etcdSnapshot, snapshotDefinition } from '../../../src/sandbox/etcd-snapshots.ts'
import { lacking } from './needs.ts'
import { controllerRules, grantsFor, lineOf, type Rule } from './rules.ts'
import { IMAGE } from './workloads.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'

const LEASE = 'system-upgrade-controller'
const LIMIT_MS = 8 * 60_000
const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
const RULES = controllerRules()
const own = lacking('least privilege', ['audit-log', 'kubelet', 'all-nodes'])
  ? { test: test.skip, concurrent: test.skip, describe: describe.skip }
  : { test, concurrent: test.concurrent, describe }
const isCRD = ({ resource }: Rule): boolean => resource === 'customresourcedefinitions'
const locksKured = ({ resource, verb }: Rule): boolean =>
  resource === 'daemonsets' && verb === 'patch'

/** A rollout continues without these, and names the workloads in events. */
const onlyProtects = ({ verb, resource }: Rule): boolean =>
  ['patch pods', 'list services', 'list replicasets'].includes(`${verb} ${resource}`)

/** These only shorten a wait. The check at start reports them, and a rollout continues. */
const WATCH_LEASES = 'watch leases.coordination.k8s.io in kube-node-lease'
const LIST_EVENTS = 'list events in kube-system'

/**
 * Without these permissions the controller cannot write to a Plan's status, or no Plan is affected.
 * The log reports them.
 */
const LOG_ONLY = new Set([
  'list plans.upgrade.cattle.io',
  `patch plans/status.upgrade.cattle.io in ${NAMESPACE}`,
  `create leases.coordination.k8s.io in ${NAMESPACE}`,
  `get leases.coordination.k8s.io ${LEASE} in ${NAMESPACE}`,
  `update leases.coordination.k8s.io ${LEASE} in ${NAMESPACE}`,
  `patch rolloutpolicies/status.drover.io in ${NAMESPACE}`,
  'create events',
  'patch events',
  ...RULES.filter(isCRD).map(lineOf),
])

let cluster: Cluster
let checked = 0
let askedBy: (user: string) => readonly Asked[]
/** Resolves when the test with all permissions is done. It is the first to use the only server. */
let whole: Promise<unknown> = Promise.resolve()

beforeAll(async () => {
  cluster = await startCluster({ agents: 0, serverVersion: 'v1.36.90+rke2r1', heartbeatMs: 5000 })
  askedBy = followAudit(cluster.plane.auditLog)
  const labels = { app: 'kured' }
  const template = {
    metadata: { labels },
    spec: { nodeSelector: { none: 'such' }, containers: [{ name: 'kured', image: IMAGE }] },
  }
  await create({
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'kured', namespace: 'kube-system' },
    spec: { selector: { matchLabels: labels }, template },
  })
  const { name } = snapshotDefinition.metadata
  await cluster.api.create(CRDS, snapshotDefinition)
  const taken = etcdSnapshot('scheduled', new Date().toISOString())
  await cluster.until(`${name} is served`, () =>
    cluster.api.create('/apis/k3s.cattle.io/v1/etcdsnapshotfiles', taken).then(
      () => true,
      () => false,
    ),
  )
}, 180_000)

afterAll(() => cluster?.stop(), 60_000)

const ENDPOINTS: Readonly<Record<string, string>> = {
  ServiceAccount: 'api/v1 serviceaccounts',
  Secret: 'api/v1 secrets',
  Pod: 'api/v1 pods',
  Deployment: 'apis/apps/v1 deployments',
  ReplicaSet: 'apis/apps/v1 replicasets',
  DaemonSet: 'apis/apps/v1 daemonsets',
  PodDisruptionBudget: 'apis/policy/v1 poddisruptionbudgets',
  RolloutPolicy: 'apis/drover.io/v1alpha1 rolloutpolicies',
  Plan: 'apis/upgrade.cattle.io/v1 plans',
  Role: 'apis/rbac.authorization.k8s.io/v1 roles',
  RoleBinding: 'apis/rbac.authorization.k8s.io/v1 rolebindings',
  ClusterRole: 'apis/rbac.authorization.k8s.io/v1 clusterroles',
  ClusterRoleBinding: 'apis/rbac.authorization.k8s.io/v1 clusterrolebindings',
  Namespace: 'api/v1 namespaces',
}

/** Uses the API, because dozens of parallel `kubectl apply` would take most of the time. */
async function create(...objects: readonly object[]): Promise<void> {
  for (const object of objects) {
    const { kind, metadata } = object as {
      readonly kind: string
      readonly metadata: { readonly namespace?: string }
    }
    const [api = '', plural = ''] = (ENDPOINTS[kind] ?? '').split(' ')
    const where = metadata.namespace === undefined ? '' : `namespaces/${metadata.namespace}/`
    await cluster.api.create(
      `/${api}/${where}${plural}`,
      object as { readonly [key: string]: Json },
    )
  }
}

/** A namespace with a controller of its own, two nodes, and Plans that need every permission. */
interface Scene {
  readonly id: string
  readonly user: string
  readonly client: Client
  /** The controller's warnings and errors. */
  readonly logged: readonly string[]
  start(): void
  /** The rules for the requests that were refused. */
  refused(): readonly string[]
  plans(): Promise<readonly Plan[]>
  /** Advances the controller's time by `ms`, as if the machine had been suspended. */
  jump(ms: number): void
  until(what: string, holds: () => Promise<boolean> | boolean): Promise<void>
  stop(): Promise<void>
}

async function stage(id: string, without?: Rule): Promise<Scene> {
  const user = `system:serviceaccount:${id}:drover`
  const logged: string[] = []
  const life = new AbortController()
  let ahead = 0
  let running: Promise<void> = Promise.resolve()
  const note = (message: string, fields?: Fields): void =>
    void logged.push(`${message} ${JSON.stringify(fields ?? {})}`)
  const log: Log = { debug() {}, info() {}, warn: note, error: note, with: () => log }
  const answer = {
    status: 302,
    statusLine: 'HTTP/1.1 302 Found',
    headers: { location: `https://example.com/${NEW}` },
    body: '',
  }
  const channel: Outside = { ...noOutsideAccess, get: () => Promise.resolve(answer) }
  const clock = { ...systemClock, mono: () => systemClock.mono() + ahead }
  const process: Process = {
    name: id,
    clock,
    random: Math.random,
    transport: cluster.plane.as(user),
    outside: channel,
    log,
  }

  await create(
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: id } },
    ...grantsFor(id, without),
  )
  const client = createClient(process, { signal: life.signal })
  const missing = async (): Promise<readonly string[]> =>
    (await missingPermissions(client, neededPermissions(id, LEASE), life.signal)).map(
      ({ access }) => access,
    )
  // The API server applies new roles with a short delay.
  // It does not ask for the permission to lock kured, which only some clusters need.
  const expected =
    without === undefined || locksKured(without)
      ? []
      : [lineOf(without).replace(` in ${NAMESPACE}`, ` in ${id}`).replace(' in ', ' in namespace ')]
  let last: readonly string[] = ['not asked']
  await cluster
    .until(
      `${id}: the roles hold`,
      async () => JSON.stringify((last = await missing())) === JSON.stringify(expected),
      30,
    )
    .catch(() => undefined)
  // The controller's self-check reports exactly what is missing.
  expect(last).toEqual(expected)

  const env = {
    SYSTEM_UPGRADE_CONTROLLER_NAME: LEASE,
    SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: id,
    SYSTEM_UPGRADE_CONTROLLER_NODE_NAME: 'server-1',
    SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '0',
    DROVER_SELF_CHECK: 'false',
    DROVER_VERIFY_MIN_READY: '1s',
    DROVER_LEASE_RETRY: '1s',
  }
  return {
    id,
    user,
    client,
    logged,
    start() {
      running = runController(process, parseSettings(env, []).settings, life.signal)
    },
    refused: () => [
      ...new Set(
        askedBy(user).flatMap((asked) => (asked.allowed ? [] : [lineOf(ruleOf(asked, id))])),
      ),
    ],
    plans: async () =>
      (await cluster.api.list<Plan>(`/apis/upgrade.cattle.io/v1/namespaces/${id}/plans`)).items,
    jump(ms) {
      ahead += ms
    },
    until: (what, holds) =>
      cluster.until(
        `${id}: ${what}; warnings: ${logged.slice(-3).join('\n')}`,
        async () => holds(),
        150,
      ),
    async stop() {
      life.abort()
      await running
    },
  }
}

/** The rule that allows a request, as it is named in `manifests/`. */
function ruleOf({ verb, group, resource, name, namespace }: Asked, id: string): Rule {
  const inManifests = namespace === id ? NAMESPACE : namespace
  const candidates = RULES.filter(
    (rule) => rule.verb === verb && rule.group === group && rule.resource === resource,
  )
  return (
    candidates.find(
      (rule) => (rule.namespace ?? inManifests) === inManifests && (rule.name ?? name) === name,
    ) ?? {
      verb,
      group,
      resource,
      name,
      namespace,
    }
  )
}

/** Creates two machines with pods that a drain has to handle, and the Plans. */
async function furnish(id: string, server: boolean, kured: boolean): Promise<void> {
  const { machines } = cluster
  for (const part of ['a', 'b'])
    machines.add({
      name: `${id}-${part}`,
      role: 'agent',
      version: OLD,
      labels: { scenario: id, part },
    })
  const failing = machines.all.get(`${id}-b`)
  if (failing !== undefined) failing.trouble.programFailures = 100
  await cluster.until(`${id}: machines are Ready`, async () =>
    ['a', 'b'].every((part) => machines.all.get(`${id}-${part}`)?.ready),
  )
  const pod = (name: string, labels: object, part: string) => ({
    metadata: { name, namespace: id, labels },
    spec: {
      nodeSelector: { scenario: id, part },
      terminationGracePeriodSeconds: 1,
      containers: [{ name: 'main', image: IMAGE }],
    },
  })
  const daemon = pod('daemon', { app: 'daemon' }, 'a')
  const plan = (name: string, spec: object) => ({
    apiVersion: 'upgrade.cattle.io/v1',
    kind: 'Plan',
    metadata: { name, namespace: id },
    spec: {
      concurrency: 1,
      serviceAccountName: 'system-upgrade',
      upgrade: { image: 'rancher/rke2-upgrade' },
      ...spec,
    },
  })
  const select = (part: string) => ({ nodeSelector: { matchLabels: { scenario: id, part } } })
  await create(
    {
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { name: 'system-upgrade', namespace: id },
    },
    {
      apiVersion: 'drover.io/v1alpha1',
      kind: 'RolloutPolicy',
      metadata: { name: 'servers', namespace: id },
      spec: {
        planNames: [`serves-${id}`],
        etcdSnapshot: { policy: 'Require' },
        // Otherwise the only server would be busy for two minutes, in case a reboot follows.
        verify: { reboot: 'Off' },
      },
    },
    {
      apiVersion: 'drover.io/v1alpha1',
      kind: 'RolloutPolicy',
      metadata: { name: 'drains', namespace: id },
      spec: { planNames: ['drains'], drain: { volumeDetachTimeout: '1m' }, coordinate: { kured } },
    },
    {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'script', namespace: id },
      data: { run: 'ZWNobwo=' },
    },
    { apiVersion: 'v1', kind: 'Pod', ...pod('web', { app: 'web' }, 'a') },
    { apiVersion: 'v1', kind: 'Pod', ...pod('lone', { app: 'lone' }, 'b') },
    {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { name: 'daemon', namespace: id },
      spec: {
        selector: { matchLabels: { app: 'daemon' } },
        template: { metadata: { labels: { app: 'daemon' } }, spec: daemon.spec },
      },
    },
    {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata: { name: 'web', namespace: id },
      spec: { minAvailable: 0, selector: { matchLabels: { app: 'web' } } },
    },
  )
  await cluster.until(`${id}: its pods run`, async () => {
    const pods = await cluster.pods(id)
    return pods.length === 3 && pods.every(({ status }) => status?.phase === 'Running')
  })
  await create(
    plan('drains', {
      ...select('a'),
      channel: 'https://channels.example.com/stable',
      prepare: { image: 'busybox', command: ['true'] },
      drain: { force: true },
      secrets: [{ name: 'script', path: '/script' }],
    }),
    plan('fails', { ...select('b'), version: NEW, drain: { force: true, disableEviction: true } }),
    ...(server
      ? [
          // The name is unique because done nodes carry a label with the Plan's name but without
          // its namespace.
          plan(`serves-${id}`, {
            nodeSelector: { matchLabels: { 'node-role.kubernetes.io/control-plane': 'true' } },
            version: 'v1',
            cordon: true,
            upgrade: { image: 'busybox', command: ['true'] },
          }),
        ]
      : []),
  )
}

/** Gives the Plan `drains` workloads to protect. */
async function addProtectedWorkloads(id: string): Promise<void> {
  for (const kind of ['Deployment', 'ReplicaSet']) {
    const labels = { app: kind.toLowerCase() }
    const spec = {
      nodeSelector: { scenario: id, part: 'a' },
      terminationGracePeriodSeconds: 1,
      containers: [{ name: 'main', image: IMAGE }],
    }
    await create({
      apiVersion: 'apps/v1',
      kind,
      metadata: { name: labels.app, namespace: id },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    })
  }
  await cluster.until(
    `${id}: its workloads are Ready`,
    async () => (await cluster.pods(id)).filter(podReady).length === 5,
  )
  const patch = { spec: { workloads: 'Protect', health: { onDegraded: 'Report' } } }
  await cluster.kubectl(
    '--namespace',
    id,
    'patch',
    'rolloutpolicy',
    'drains',
    '--type=merge',
    '--patch',
    JSON.stringify(patch),
  )
}

const says = (plan: Plan | undefined, type: string): string => {
  const found = plan?.status?.conditions?.find((condition) => condition.type === type)
  return `${found?.status} ${found?.reason}`
}

/**
 * Repairs the broken machine and requests a retry, as an operator would. Later, when the
 * controller's events are old, another holder takes the Lease for a moment, and the controller
 * reports again that it leads.
 */
async function play(scene: Scene, over: () => boolean): Promise<void> {
  const { id } = scene
  const named = async (name: string): Promise<Plan | undefined> =>
    (await scene.plans()).find(({ metadata }) => metadata.name === name)
  await scene.until(
    'Plan fails has failed',
    async () => over() || says(await named('fails'), 'Complete') === 'False JobFailed',
  )
  if (over()) return
  const broken = cluster.machines.all.get(`${id}-b`)
  if (broken !== undefined) broken.trouble.programFailures = 0
  await cluster.kubectl('--namespace', id, 'annotate', 'plan', 'fails', 'drover.io/retry=1')
  const complete = async (): Promise<boolean> =>
    (await scene.plans()).every((plan) => says(plan, 'Complete').startsWith('True'))
  await scene.until('all is done', async () => over() || complete())
  if (over()) return
  scene.jump(11 * 60_000)
  const other = { spec: { holderIdentity: 'somebody else', leaseDurationSeconds: 1 } }
  await cluster.kubectl(
    '--namespace',
    id,
    'patch',
    'lease',
    LEASE,
    '--type=merge',
    '--patch',
    JSON.stringify(other),
  )
  await scene.until(
    'it leads again and repeats its event',
    () => over() || used(scene).has('patch events'),
  )
}

/** The rules that allowed requests of the controller. */
const used = ({ user, id }: Scene): ReadonlySet<string> =>
  new Set(askedBy(user).flatMap((asked) => (asked.allowed ? [lineOf(ruleOf(asked, id))] : [])))

/** The controller does this after a server's new version, which the shared server never gets. */
async function readChartEvents({ client }: Scene): Promise<void> {
  const jobs = [{ chart: 'rke2-example', createdAt: 0 } as ChartJob]
  expect(await areChartsKept(client, jobs, 0)).toBe(false)
}

own.concurrent(
  'with what is granted nothing is refused, and all of it is used',
  async () => {
    const run = async (): Promise<void> => {
      const scene = await stage('whole')
      try {
        await furnish(scene.id, true, true)
        await addProtectedWorkloads(scene.id)
        scene.start()
        await play(scene, () => false)
        await readChartEvents(scene)
        await scene.until('events are listed', () => used(scene).has(LIST_EVENTS))
        expect(scene.refused()).toEqual([])
        // CRDs are shared by all scenarios and have tests of their own.
        expect(
          RULES.filter((rule) => !isCRD(rule))
            .map(lineOf)
            .filter((line) => !used(scene).has(line)),
        ).toEqual([])
      } finally {
        await scene.stop()
      }
    }
    whole = run()
    await whole
  },
  LIMIT_MS,
)

for (const [index, rule] of RULES.filter((one) => !isCRD(one) || one.verb === 'get').entries()) {
  const line = lineOf(rule)
  if (onlyProtects(rule) || line === WATCH_LEASES || line === LIST_EVENTS) continue
  own.concurrent(
    `without: ${line}`,
    async () => {
      const starts = rule.resource === 'plans' && rule.verb === 'get'
      // If the snapshots cannot be listed, no server is claimed. A busy server would hide why.
      const needsServer = starts || rule.resource === 'etcdsnapshotfiles'
      // All scenarios share kured's only lock.
      const kured = locksKured(rule)
      if (needsServer || kured) await whole
      const scene = await stage(`without-${index + 1}`, rule)
      try {
        await furnish(scene.id, needsServer, kured)
        scene.start()
        await play(scene, () => scene.refused().length > 0)
        await told(scene, rule)
      } finally {
        await scene.stop()
      }
    },
    LIMIT_MS,
  )
}

for (const [id, line] of [
  ['no-lease-watch', WATCH_LEASES],
  ['no-event-list', LIST_EVENTS],
] as const)
  own.concurrent(
    `a rollout ends without: ${line}`,
    async () => {
      const scene = await stage(
        id,
        RULES.find((rule) => lineOf(rule) === line),
      )
      try {
        await furnish(id, false, false)
        scene.start()
        await readChartEvents(scene)
        await play(scene, () => false)
        expect(scene.refused()).toEqual([line])
      } finally {
        await scene.stop()
      }
    },
    LIMIT_MS,
  )

/**
 * Checks that exactly this rule's request is refused, and that a Plan's status says so, or the log
 * where that is impossible.
 */
async function told(scene: Scene, rule: Rule): Promise<void> {
  const words = `cannot ${rule.verb} resource "${rule.resource}"`
  const text = async (): Promise<string> =>
    LOG_ONLY.has(lineOf(rule))
      ? scene.logged.join('\n').replaceAll('\\"', '"')
      : (await scene.plans())
          .map(({ status }) => JSON.stringify(status).replaceAll('\\"', '"'))
          .join('\n')
  await scene.until(`told: ${words}`, async () => (await text()).includes(words))
  expect(scene.refused()).toEqual([lineOf(rule)])
}

/**
 * Lets the controller restore a CRD. All scenarios share the CRDs, so no other test may run
 * meanwhile.
 */
async function withDefinition(
  rule: Rule,
  name: string,
  prepare: () => Promise<unknown>,
): Promise<void> {
  const id = `${rule.verb}-${name.split('.')[0]}`
  const before = await cluster.api.get(`${CRDS}/${name}`)
  await prepare()
  const scene = await stage(`without-${id}`, rule)
  scene.start()
  try {
    await scene.until('refused', () => scene.refused().length > 0)
    await told(scene, rule)
  } finally {
    await scene.stop()
  }
  const allowed = await stage(`with-${id}`)
  allowed.start()
  try {
    await allowed.until(`used: ${lineOf(rule)}`, () => used(allowed).has(lineOf(rule)))
    await allowed.until('as it was', async () =>
      covers((await cluster.api.get(`${CRDS}/${name}`))['spec'], before['spec']),
    )
    expect(allowed.refused()).toEqual([])
  } finally {
    await allowed.stop()
  }
}

const path = '/spec/versions/0/additionalPrinterColumns'
for (const rule of RULES.filter(
  (one) => isCRD(one) && one.name !== undefined && one.verb !== 'get',
)) {
  const name = rule.name ?? ''
  own.test(
    `without: ${lineOf(rule)}`,
    () =>
      withDefinition(rule, name, () =>
        cluster.kubectl(
          'patch',
          'crd',
          name,
          '--type=json',
          '--patch',
          JSON.stringify([{ op: 'replace', path, value: [] }]),
        ),
      ),
    LIMIT_MS,
  )
}

own.test(
  'the controller may not create a CRD that was deleted: the log says what to apply, and then it works again',
  async () => {
    await cluster.api.delete(`${CRDS}/plans.upgrade.cattle.io`)
    const scene = await stage('deleted')
    scene.start()
    try {
      const remedy = 'kubectl apply -k crds'
      await scene.until('the log says what to apply', () =>
        scene.logged.some((line) => line.includes(remedy)),
      )
      await cluster.kubectl(...remedy.split(' ').slice(1))
      await scene.until('it watches Plans', () => used(scene).has('watch plans.upgrade.cattle.io'))
    } finally {
      await scene.stop()
    }
  },
  LIMIT_MS,
)

own.describe('the check at start', () => {
  const find = (
    output: string,
    message: string,
  ): readonly { readonly missing?: readonly { readonly access: string }[] }[] =>
    output
      .split('\n')
      .filter((line) => line.includes(message))
      .map((line) => JSON.parse(line) as object)

  test('says that nothing is missing', async () => {
    const controller = await cluster.controller()
    await cluster.until(
      'checked',
      async () => controller.output().includes('has all required permissions'),
      60,
    )
    expect(find(controller.output(), 'permissions are missing')).toEqual([])
    await controller.stop()
  }, 120_000)

  test.each([
    ['patch nodes', 'patch nodes'],
    [
      'get customresourcedefinitions.apiextensions.k8s.io plans.upgrade.cattle.io',
      'get customresourcedefinitions.apiextensions.k8s.io plans.upgrade.cattle.io',
    ],
    [`create jobs.batch in ${NAMESPACE}`, 'create jobs.batch in namespace checked-2'],
  ])(
    'names what is missing, in one message: %s',
    async (line, access) => {
      const id = `checked-${checked++}`
      const scene = await stage(
        id,
        RULES.find((rule) => lineOf(rule) === line),
      )
      const controller = await cluster.controller({
        user: scene.user,
        env: { SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: id },
      })
      await cluster.until(
        'told',
        async () => controller.output().includes('permissions are missing'),
        60,
      )
      const messages = find(controller.output(), 'permissions are missing')
      expect(messages.map(({ missing }) => missing?.map((one) => one.access))).toEqual([[access]])
      await controller.stop()
      await scene.stop()
    },
    120_000,
  )
})
