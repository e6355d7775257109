import { readdirSync } from 'node:fs'
import { describe, expect, test } from '@jest/globals'
import { decodePlan } from '../../../src/api/plan/decode-plan.ts'
import type { Plan } from '../../../src/api/plan/plan.ts'
import type { JsonObject } from '../../../src/base/json.ts'
import { compileLabelSelector, matchesSelector } from '../../../src/kube/objects/selector.ts'
import { root } from '../../support/root.ts'
import { problemsOf } from './plan-problems.ts'
import { fragmentsIn, objectsIn, read, snippets } from '../../support/docs/snippets.ts'

const files = readdirSync(`${root}examples`, { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.yaml'))
  .toSorted()

const WITHOUT_PLANS = [
  'argocd-cm.yaml',
  'cautious-policy.yaml',
  'longhorn.yaml',
  'removed-apis.yaml',
  'rollout-policy.yaml',
]

const objectsOf = (file: string) => objectsIn(file, read(`examples/${file}`))

function plansOf(file: string): Plan[] {
  return objectsOf(file).flatMap((object) => {
    if (object['kind'] !== 'Plan') return []
    const decoded = decodePlan(object)
    if (decoded.is === 'Failed') throw new Error(`${file}: ${decoded.error}`)
    return [decoded.plan]
  })
}

test('every example is in the list of examples', () => {
  const listed = [...read('examples/README.md').matchAll(/\]\(([\w/.-]+\.yaml)\)/g)].map(
    (match) => match[1]!,
  )
  expect(listed.toSorted()).toEqual(files)
})

test.each(files)('%s: every object validates against the CRD and decodes', (file) => {
  expect(objectsOf(file).length).toBeGreaterThan(0)
  expect(problemsOf(objectsOf(file))).toEqual([])
})

describe.each(files.filter((file) => !WITHOUT_PLANS.includes(file)))('%s', (file) => {
  test('has a Plan that selects nodes and resolves a version', () => {
    const plans = plansOf(file)
    expect(plans.length).toBeGreaterThan(0)
    for (const { spec } of plans) {
      expect(spec.concurrency).toBeGreaterThan(0)
      expect(spec.nodeSelector).toBeDefined()
      expect(spec.version ?? spec.channel).toBeTruthy()
    }
  })

  test('contains the Secrets that its Plans mount', () => {
    const secrets = objectsOf(file).filter((object) => object['kind'] === 'Secret')
    const names = secrets.map((secret) => (secret['metadata'] as JsonObject)['name'])
    for (const { spec } of plansOf(file))
      for (const secret of spec.secrets ?? []) expect(names).toContain(secret.name)
  })

  test('begins with a comment', () => {
    expect(read(`examples/${file}`)).toMatch(/^# \S/)
  })
})

const CONTROL_PLANE = { 'node-role.kubernetes.io/control-plane': 'true' }
const ETCD = { 'node-role.kubernetes.io/etcd': 'true' }

/**
 * The role labels that K3s sets, also as a part of RKE2: `setNodeLabelsAndAnnotations` in
 * pkg/server/server.go, and pkg/etcd/metadata_controller.go. Servers with SQLite or an external
 * datastore are labeled like control-plane-only ones.
 */
const ROLES = {
  server: { ...CONTROL_PLANE, ...ETCD },
  controlPlaneOnly: CONTROL_PLANE,
  etcdOnly: ETCD,
  agent: {},
}

/** The names of the Plans that select each kind of node. */
function plansByRole(file: string): Record<string, string[]> {
  const common = { 'kubernetes.io/os': 'linux', 'upgrade.cattle.io/kubernetes-upgrade': 'true' }
  const namesFor = (labels: object): string[] =>
    plansOf(file).flatMap((plan) =>
      selects(plan, { ...common, ...labels }) ? [plan.metadata.name] : [],
    )
  return Object.fromEntries(Object.entries(ROLES).map(([role, labels]) => [role, namesFor(labels)]))
}

test.each(files.filter((file) => /^(rke2|k3s)\//.test(file)))(
  '%s selects each node once, and no server as an agent',
  (file) => {
    expect(plansByRole(file)).toEqual({
      server: ['server-plan'],
      controlPlaneOnly: ['server-plan'],
      etcdOnly: ['etcd-plan'],
      agent: ['agent-plan'],
    })
  },
)

test.each(['rke2', 'k3s'])(
  "rancher/%s-imported.yaml selects each node once, with Rancher's selectors",
  (distro) => {
    const [master, worker] = [[`${distro}-master-plan`], [`${distro}-worker-plan`]]
    expect(plansByRole(`rancher/${distro}-imported.yaml`)).toEqual({
      server: master,
      controlPlaneOnly: master,
      etcdOnly: worker,
      agent: worker,
    })
  },
)

test.each(['os-patch', 'reboot'])('%s.yaml selects only agents', (name) => {
  expect(plansByRole(`${name}.yaml`)).toEqual({
    server: [],
    controlPlaneOnly: [],
    etcdOnly: [],
    agent: [name],
  })
})

test.each(files.filter((file) => file.includes('/')))(
  'in %s, all other Plans wait for the first one, for the same version',
  (file) => {
    const [servers, ...others] = plansOf(file)
    expect(others.length).toBeGreaterThan(0)
    for (const { spec } of others) {
      expect(spec.prepare?.args).toEqual(['prepare', servers!.metadata.name])
      expect([spec.version, spec.channel]).toEqual([servers!.spec.version, servers!.spec.channel])
    }
  },
)

test.each(['rke2', 'k3s'])(
  '%s/by-channel.yaml differs from by-version.yaml only in the source of the version',
  (distro) => {
    const withoutSource = (file: string) =>
      plansOf(file).map(({ metadata, spec }) => [
        metadata.name,
        { ...spec, version: '', channel: '' },
      ])
    expect(withoutSource(`${distro}/by-channel.yaml`)).toEqual(
      withoutSource(`${distro}/by-version.yaml`),
    )
  },
)

test('the Plan in the guide is the first one of rke2/by-version.yaml', () => {
  const yaml = snippets('docs/plans.md', read('docs/plans.md')).filter(
    ({ language, text }) => language === 'yaml' && text.includes('kind: Plan'),
  )
  expect(yaml.flatMap(({ where, text }) => objectsIn(where, text))).toEqual(
    objectsOf('rke2/by-version.yaml').slice(0, 1),
  )
})

test('the page on automatic upgrades shows all that the example adds to a window and a webhook', () => {
  const [policy] = objectsOf('automatic-upgrades.yaml')
  const { windows: _windows, notify: _notify, ...added } = policy!['spec'] as JsonObject
  expect(fragmentsIn('docs/automatic-upgrades.md')).toEqual([added])
})

test('automatic-upgrades.yaml has the Plans of rke2/by-channel.yaml for servers and agents', () => {
  expect(plansOf('automatic-upgrades.yaml')).toEqual(plansOf('rke2/by-channel.yaml').slice(0, 2))
})

test.each(files.filter((file) => /^(rke2|k3s)\//.test(file)))('every Plan of %s drains', (file) => {
  expect(plansOf(file).map(({ spec }) => spec.drain?.force)).toEqual([true, true, true])
})

test('Renovate, configured as documented, finds each version that users set, and the project that releases it', () => {
  const page = 'examples/README.md'
  const json = snippets(page, read(page)).find(({ language }) => language === 'json')
  const { customManagers } = JSON.parse(json?.text ?? '{}') as {
    customManagers: { matchStrings: string[] }[]
  }
  const pattern = new RegExp(customManagers[0]!.matchStrings[0]!, 'g')
  const found = files.flatMap((file) =>
    [...read(`examples/${file}`).matchAll(pattern)].map(({ groups }) => ({ file, ...groups })),
  )

  const projects = { rke2: 'rancher/rke2', k3s: 'k3s-io/k3s' }
  const expected = Object.entries(projects).flatMap(([folder, depName]) => {
    const file = `${folder}/by-version.yaml`
    return plansOf(file).map(({ spec }) => ({
      file,
      datasource: 'github-releases',
      depName,
      currentValue: spec.version,
    }))
  })
  expect(expected).toHaveLength(6)
  expect(found).toEqual(expect.arrayContaining(expected))
  expect(found).toHaveLength(expected.length)
})

function selects(plan: Plan, labels: Readonly<Record<string, string>>): boolean {
  const compiled = compileLabelSelector(plan.spec.nodeSelector)
  return compiled.is === 'Ok' && matchesSelector(compiled.selector, labels)
}

describe('problemsOf finds', () => {
  const plan = (spec: JsonObject) => ({
    apiVersion: 'upgrade.cattle.io/v1',
    kind: 'Plan',
    metadata: { name: 'a', namespace: 'b' },
    spec: { concurrency: 1, nodeSelector: {}, version: '1', upgrade: { image: 'x' }, ...spec },
  })

  test.each([
    ['nothing in a good Plan', plan({}), /^$/],
    ['a missing image', plan({ upgrade: {} }), /image/],
    ['a field of the wrong type', plan({ concurrency: 'one' }), /concurrency/],
    ['a misspelt field', plan({ nodeSelectr: {} }), /unknown field spec.nodeSelectr/],
    ['an unknown day', plan({ window: { days: ['someday'] } }), /days/],
    [
      'what only the validation knows',
      plan({ postCompleteDelay: '-1s' }),
      /postCompleteDelay is negative/,
    ],
    ['an object without a kind', { apiVersion: 'v1' }, /kind/],
  ])('%s', (_name, object, problem) => {
    expect(problemsOf([object]).join('\n')).toMatch(problem)
  })
})
