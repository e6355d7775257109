import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { LABEL_CONTROLLER } from '../../../src/api/names.ts'
import { neededPermissions } from '../../../src/controller/setup/permissions.ts'
import type {
  ClusterRole,
  ConfigMap,
  Deployment,
  NetworkPolicy,
  PodDisruptionBudget,
  PodSpec,
  Toleration,
} from '../../../src/kube/objects/types.ts'
import { CRD_PERMISSIONS } from '../../support/controller/crd-permissions.ts'
import { parseSettings } from '../../../src/controller/setup/settings.ts'
import { SETTINGS } from '../../../src/controller/setup/settings-table.ts'
import { grantLine, grants, manifestsOf, only } from '../../support/manifests/objects.ts'

const objects = manifestsOf('manifests')
const deployment = only<Deployment>(objects, 'Deployment')
const template = deployment.spec?.template
const pod = template?.spec as PodSpec
const container = pod.containers[0]
const version = (JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }).version

test('the kustomization lists every file, and the CRDs', () => {
  const { resources } = parse(readFileSync('manifests/kustomization.yaml', 'utf8')) as {
    resources: string[]
  }
  const files = readdirSync('manifests').filter(
    (name) => name !== 'kustomization.yaml' && name !== 'components',
  )

  expect(resources.toSorted()).toEqual(['../crds', ...files].toSorted())
})

test('the kustomization names every optional part, and no part is on by default', () => {
  const text = readFileSync('manifests/kustomization.yaml', 'utf8')
  const named = [...text.matchAll(/^# {3}- (.+)$/gm)].map((match) => match[1])

  expect(named.map(String).toSorted()).toEqual(
    readdirSync('manifests/components').map((name) => `components/${name}`),
  )
  expect(parse(text)).not.toHaveProperty('components')
})

test.each(readdirSync('manifests/components'))(
  'the optional part %s lists all its files',
  (part) => {
    const folder = `manifests/components/${part}`
    const {
      kind,
      resources = [],
      configurations = [],
    } = parse(readFileSync(`${folder}/kustomization.yaml`, 'utf8')) as {
      kind: string
      resources?: string[]
      configurations?: string[]
    }

    expect(kind).toBe('Component')
    expect(['kustomization.yaml', ...resources, ...configurations].toSorted()).toEqual(
      readdirSync(folder).toSorted(),
    )
  },
)

test('the kustomization of the CRDs lists every CRD', () => {
  const { resources } = parse(readFileSync('crds/kustomization.yaml', 'utf8')) as {
    resources: string[]
  }

  expect(resources.toSorted()).toEqual(
    readdirSync('crds')
      .filter((name) => name !== 'kustomization.yaml')
      .toSorted(),
  )
  expect(manifestsOf('crds').map((crd) => crd.metadata.name)).toContain('plans.upgrade.cattle.io')
})

test('nothing is declared twice, and all that has a namespace names it', () => {
  const names = objects.map(
    (object) => `${object.kind} ${object.metadata.namespace ?? ''}/${object.metadata.name}`,
  )

  expect(new Set(names).size).toBe(names.length)
  for (const object of objects) {
    const clusterWide = ['Namespace', 'ClusterRole', 'ClusterRoleBinding'].includes(object.kind)
    expect([object.kind, object.metadata.namespace]).toEqual([
      object.kind,
      clusterWide
        ? undefined
        : expect.stringMatching(/^(system-upgrade|kube-node-lease|kube-system)$/),
    ])
  }
})

test('all but CRDs and the Namespace have the label by which people delete them', () => {
  const parts = readdirSync('manifests/components').flatMap((part) =>
    manifestsOf(`manifests/components/${part}`),
  )
  const kept = [...manifestsOf('crds'), ...objects, ...parts].filter(
    ({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] !== 'drover',
  )

  expect(kept.map(({ kind, metadata }) => `${kind} ${metadata.name}`)).toEqual([
    'CustomResourceDefinition rolloutpolicies.drover.io',
    'CustomResourceDefinition plans.upgrade.cattle.io',
    'Namespace system-upgrade',
  ])
})

describe('permissions', () => {
  // Only `drover uninstall` needs it.
  const STOP = 'patch apps/deployments/scale drover @system-upgrade'

  test('the controller is granted exactly what it needs', () => {
    const needed = [
      ...neededPermissions('system-upgrade', 'system-upgrade-controller'),
      ...CRD_PERMISSIONS,
    ].flatMap(({ group, resource, verbs, names, namespace }) =>
      (names ?? [undefined]).flatMap((name) =>
        verbs.map((verb) => grantLine(verb, group, resource, name, namespace)),
      ),
    )

    expect(grants(objects, 'drover')).toEqual([...needed, STOP].toSorted())
  })

  test("the right to patch kured's DaemonSet, which is root on every node, is granted only by the part for kured", () => {
    const right = 'patch apps/daemonsets kured @kube-system'

    expect(grants(objects, 'drover')).not.toContain(right)
    expect(grants(manifestsOf('manifests/components/kured'), 'drover')).toEqual([right])
  })

  test('upgrade Jobs are granted what `prepare` reads, and no more', () => {
    expect(grants(objects, 'system-upgrade')).toEqual([
      'get upgrade.cattle.io/plans @system-upgrade',
      'list /nodes',
    ])
  })

  test("what is added to people's roles only reads", () => {
    const added = objects.filter(({ metadata }) =>
      Object.keys(metadata.labels ?? {}).some((label) => label.includes('/aggregate-to-')),
    )
    const rules = added.flatMap((role) => (role as ClusterRole).rules ?? [])

    expect(rules.flatMap(({ resources }) => resources)).toEqual(['plans', 'rolloutpolicies'])
    for (const { verbs } of rules) expect(verbs).toEqual(['get', 'list', 'watch'])
  })

  test('nothing is granted by wildcard', () => {
    expect(JSON.stringify(objects)).not.toContain('"*"')
  })
})

describe('the controller is never locked out', () => {
  const tolerates = (taint: { key: string; effect: string }) =>
    pod.tolerations?.some(
      (toleration: Toleration) =>
        toleration.operator === 'Exists' &&
        (toleration.key === undefined || toleration.key === taint.key) &&
        (toleration.effect === undefined || toleration.effect === taint.effect),
    )

  test.each([
    ['CriticalAddonsOnly', 'NoExecute'],
    ['node-role.kubernetes.io/control-plane', 'NoSchedule'],
    ['node-role.kubernetes.io/etcd', 'NoExecute'],
    ['node.kubernetes.io/unschedulable', 'NoSchedule'],
    ['node.kubernetes.io/not-ready', 'NoSchedule'],
    ['node.kubernetes.io/unreachable', 'NoSchedule'],
    ['node.kubernetes.io/unreachable', 'NoExecute'],
  ])('%s:%s is tolerated', (key, effect) => {
    expect(tolerates({ key, effect })).toBe(true)
  })

  test.each(['disk-pressure', 'memory-pressure', 'pid-pressure'])(
    '%s is not: the pod would be evicted again and again',
    (pressure) => {
      for (const effect of ['NoSchedule', 'NoExecute'])
        expect(tolerates({ key: `node.kubernetes.io/${pressure}`, effect })).toBe(false)
    },
  )

  test('a single server takes both replicas', () => {
    expect(pod.affinity?.podAntiAffinity).not.toHaveProperty(
      'requiredDuringSchedulingIgnoredDuringExecution',
    )
  })

  test('drains spare it: by its label, and one of two replicas by its budget', () => {
    const budget = only<PodDisruptionBudget>(objects, 'PodDisruptionBudget')

    expect(template?.metadata?.labels?.[LABEL_CONTROLLER]).toBe(SETTINGS.name.default)
    expect(deployment.spec?.replicas).toBe(2)
    expect(budget.spec?.maxUnavailable).toBe(1)
    for (const selector of [budget.spec?.selector, deployment.spec?.selector])
      expect(template?.metadata?.labels).toMatchObject(selector?.matchLabels ?? { none: '' })
  })
})

test('the NetworkPolicy is for the pods of the controller, and lets their metrics be read', () => {
  const { spec } = only<NetworkPolicy>(
    manifestsOf('manifests/components/network-policy'),
    'NetworkPolicy',
  )
  const ports = spec?.ingress?.flatMap((rule) => rule.ports?.map(({ port }) => port))

  expect(template?.metadata?.labels).toMatchObject(spec?.podSelector?.matchLabels ?? { none: '' })
  expect(ports).toEqual([container?.ports?.find(({ name }) => name === 'http')?.containerPort])
})

test('the controller runs on control-plane nodes only, because root on a worker can read the tokens there', () => {
  const terms =
    pod.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms

  expect(terms).toHaveLength(1)
  expect(terms?.[0]?.matchExpressions).toContainEqual({
    key: 'node-role.kubernetes.io/control-plane',
    operator: 'Exists',
  })
})

test('the controller runs as nobody, with nothing it could write but /tmp', () => {
  expect(pod.securityContext).toMatchObject({
    runAsNonRoot: true,
    runAsUser: 65_534,
    runAsGroup: 65_534,
    seccompProfile: { type: 'RuntimeDefault' },
  })
  expect(container?.securityContext).toEqual({
    allowPrivilegeEscalation: false,
    readOnlyRootFilesystem: true,
    capabilities: { drop: ['ALL'] },
  })
  expect(container?.volumeMounts).toEqual([{ name: 'tmp', mountPath: '/tmp' }])
  expect(pod.volumes).toEqual([{ name: 'tmp', emptyDir: {} }])
  expect(Object.keys(pod)).not.toEqual(expect.arrayContaining(['hostNetwork']))
  expect(container?.resources).toMatchObject({
    requests: { cpu: expect.anything(), memory: expect.anything() },
    limits: { memory: expect.anything() },
  })
})

test("upgrade Jobs have the settings of SUC's manifest (v0.20.1), but can use preloaded images", () => {
  expect(only<ConfigMap>(objects, 'ConfigMap', 'default-controller-env').data).toMatchObject({
    SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS: '900',
    SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '99',
    SYSTEM_UPGRADE_JOB_IMAGE_PULL_POLICY: 'IfNotPresent',
    SYSTEM_UPGRADE_JOB_PRIVILEGED: 'true',
    SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH: '900',
    SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '15m',
  })
})

test('its environment is made of known settings, and they parse', () => {
  const known = Object.values(SETTINGS).map((row) => row.env)
  const config = only<ConfigMap>(objects, 'ConfigMap', 'default-controller-env').data ?? {}
  const fromPod = (container?.env ?? []).map((variable) => variable.name)

  expect(known).toEqual(expect.arrayContaining([...Object.keys(config), ...fromPod]))
  expect(fromPod).toContain(SETTINGS.namespace.env)
  expect(parseSettings(config, [], 'system-upgrade').warnings).toEqual([])
})

test('it is started without arguments, in the version of the package', () => {
  expect(container).not.toHaveProperty('args')
  expect(container).not.toHaveProperty('command')
  expect(container?.image).toBe(`drover:${version}`)
})

test('probes ask where the controller answers', () => {
  const port = container?.ports?.find((candidate) => candidate.name === 'http')?.containerPort

  expect(`:${port}`).toBe(SETTINGS.metricsAddress.default)
  expect(container?.livenessProbe?.httpGet).toEqual({ path: '/healthz', port: 'http' })
  expect(container?.startupProbe?.httpGet).toEqual({ path: '/healthz', port: 'http' })
  expect(container?.readinessProbe?.httpGet).toEqual({ path: '/readyz', port: 'http' })
})
