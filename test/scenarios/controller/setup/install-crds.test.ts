import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import type { JsonObject } from '../../../../src/base/json.ts'
import { policyCRD } from '../../../../src/api/policy/crd-policy.ts'
import { planCRD } from '../../../../src/api/plan/crd.ts'
import { silentLog } from '../../../../src/base/log.ts'
import type { Client } from '../../../../src/kube/client/client.ts'
import { covers, installCRDs } from '../../../../src/controller/setup/install-crds.ts'
import { agentPlan, createWorld, NEW, OLD } from '../../../support/controller/harness.ts'

test('fields that the server adds are no difference, missing or changed ones are', () => {
  expect(covers({ a: 1, b: { c: [1, { d: 2, extra: 3 }] } }, { b: { c: [1, { d: 2 }] } })).toBe(
    true,
  )
  expect(covers({ b: { c: [1] } }, { b: { c: [1, 2] } })).toBe(false)
  expect(covers({ b: 'x' }, { b: 'y' })).toBe(false)
  expect(covers(undefined, { b: 'y' })).toBe(false)
})

test('a CRD that another tool installed is updated once', async () => {
  const world = await createWorld({ cluster: { servers: 1, agents: 0 } })
  try {
    world.controller()
    const crd = () =>
      world.sandbox.server.peek('customresourcedefinitions', 'plans.upgrade.cattle.io') as
        | { spec: { versions: { additionalPrinterColumns?: unknown[] }[] } }
        | undefined
    expect(await world.sandbox.run(() => crd() !== undefined, 60_000)).toBe(true)
    await world.patch(
      '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/plans.upgrade.cattle.io',
      {
        spec: { versions: [{ ...crd()?.spec.versions[0], additionalPrinterColumns: [] }] },
      },
    )
    world.controller('drover-2')
    expect(
      await world.sandbox.run(
        () => (crd()?.spec.versions[0]?.additionalPrinterColumns?.length ?? 0) > 0,
        60_000,
      ),
    ).toBe(true)
    world.controller('drover-3')
    await world.sandbox.run(() => false, 30_000)
    const crdWrites = world.sandbox.history.filter(
      (write) =>
        write.ref.resource === 'customresourcedefinitions' &&
        write.ref.name?.startsWith('plans.') &&
        write.user !== 'admin',
    ).length
    expect(crdWrites).toBe(2)
  } finally {
    await world.stop()
  }
})

test('without permission to read CRDs the controller runs, and installs them once it is permitted', async () => {
  let allowed = false
  const world = await createWorld({
    cluster: { servers: 1, agents: 0 },
    sandbox: {
      allow: (user, { resource }) =>
        user === 'admin' || resource !== 'customresourcedefinitions' || allowed,
    },
  })
  const { sandbox } = world
  const lease = () =>
    sandbox.server.peek('leases.coordination.k8s.io', 'system-upgrade-controller', 'system-upgrade')
  const crds = () => sandbox.server.peekAll('customresourcedefinitions').length
  try {
    world.controller()
    expect(await sandbox.run(() => lease() !== undefined, 60_000)).toBe(true)
    expect(crds()).toBe(0)
    allowed = true
    expect(await sandbox.run(() => crds() === 2, 120_000)).toBe(true)
  } finally {
    await world.stop()
  }
})

test("a CRD of SUC that replaces Drover's during a rollout is noticed by the fields that it drops, and replaced", async () => {
  const world = await createWorld({
    cluster: {
      servers: 1,
      agents: 3,
      version: NEW,
      machine: (spec) => (spec.role === 'server' ? spec : { ...spec, version: OLD }),
    },
  })
  const { sandbox } = world
  const path = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/plans.upgrade.cattle.io'
  const crd = () =>
    sandbox.server.peek('customresourcedefinitions', 'plans.upgrade.cattle.io') as
      | { spec: JsonObject }
      | undefined
  const counts = () =>
    (world.plan('agent-plan')?.status as { nodeCounts?: { done: number } } | undefined)?.nodeCounts
  try {
    world.controller()
    expect(await sandbox.run(() => crd() !== undefined, 60_000)).toBe(true)
    await world.apply(agentPlan({ prepare: undefined, concurrency: 1 }))
    expect(await sandbox.run(() => counts()?.done === 1, 600_000)).toBe(true)
    const suc = JSON.parse(readFileSync('test/compatibility/vectors/suc/suc-crd.json', 'utf8')) as {
      spec: JsonObject
    }
    await world.patch(path, { spec: suc.spec })
    expect(covers(crd()?.spec, planCRD.spec)).toBe(false)
    expect(await sandbox.run(() => covers(crd()?.spec, planCRD.spec), 600_000)).toBe(true)
    expect(
      await sandbox.run(() => world.complete('agent-plan') && counts()?.done === 3, 600_000),
    ).toBe(true)
    const replaced = [...sandbox.machines.values()].map(
      (machine) => machine.timeline.filter((event) => event.what === 'replaced').length,
    )
    expect(replaced).toEqual([0, 1, 1, 1])
  } finally {
    await world.stop()
  }
})

/**
 * Installs the CRDs on an API server that accepts every patch but stores the CRDs without their
 * validation rules, for five minutes.
 */
async function installWithoutRules(gitVersion: string) {
  const stop = new AbortController()
  const seen = { patches: 0, continued: false, warnings: new Set<string>() }
  const stored = (path: string) => {
    const { spec } = path.endsWith(planCRD.metadata.name) ? planCRD : policyCRD
    const withoutRules = JSON.stringify(spec, (key, value) =>
      key === 'x-kubernetes-validations' ? undefined : value,
    )
    const status = { conditions: [{ type: 'Established', status: 'True' }] }
    return { metadata: { resourceVersion: '1' }, spec: JSON.parse(withoutRules), status }
  }
  const client = {
    get: async (path: string) => (path === '/version' ? { gitVersion } : stored(path)),
    async mergePatch(path: string) {
      seen.patches++
      return stored(path)
    },
  } as unknown as Client
  let sleptMs = 0
  const sleep = async (ms: number) => {
    sleptMs += ms
    if (sleptMs >= 300_000) stop.abort()
  }
  const process = {
    clock: { sleep },
    log: { ...silentLog, warn: (message: string) => seen.warnings.add(message) },
  }
  const error = await installCRDs(
    process as never,
    client,
    stop.signal,
    () => (seen.continued = true),
  ).catch((thrown: unknown) => thrown)
  return { ...seen, error }
}

test.each(['v1.24.3', 'v1.24.17+rke2r1', 'v1.21.14+k3s1'])(
  'on Kubernetes %s the installation fails with the minimum version',
  async (version) => {
    const { error, patches } = await installWithoutRules(version)
    expect(error).toMatchObject({
      code: 'UnsupportedKubernetes',
      message: expect.stringContaining(
        `Kubernetes ${version} is not supported: Drover needs 1.25 or newer`,
      ),
    })
    expect(patches).toBe(1)
  },
)

test('when a supported API server drops parts of a CRD, the controller warns, continues, and patches once a minute', async () => {
  const { error, continued, patches, warnings } = await installWithoutRules('v1.25.0+k3s1')
  expect([error, continued]).toEqual([undefined, true])
  expect(patches).toBe(5)
  expect([...warnings]).toEqual([expect.stringContaining('dropped parts of the CRD')])
})
