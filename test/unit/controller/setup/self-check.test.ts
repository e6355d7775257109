import { expect, test } from '@jest/globals'
import { systemClock } from '../../../../src/base/clock.ts'
import type { Json } from '../../../../src/base/json.ts'
import { silentLog } from '../../../../src/base/log.ts'
import type { Process, Request } from '../../../../src/base/process.ts'
import { neededPermissions } from '../../../../src/controller/setup/permissions.ts'
import { missingPermissions } from '../../../../src/controller/setup/self-check.ts'
import { createClient } from '../../../../src/kube/client/client.ts'
import { noOutsideAccess } from '../../../../src/base/no-outside-access.ts'

const signal = new AbortController().signal

function clientOf(answer: (attributes: Record<string, unknown>) => { status: number; body: Json }) {
  let open = 0
  let most = 0
  const asked: Record<string, unknown>[] = []
  const process: Process = {
    name: 'test',
    clock: systemClock,
    random: () => 0.5,
    log: silentLog,
    outside: noOutsideAccess,
    transport: {
      async send(request: Request) {
        most = Math.max(most, ++open)
        await new Promise((resolve) => setImmediate(resolve))
        open--
        const { spec } = JSON.parse(JSON.stringify(request.body)) as {
          spec: { resourceAttributes: Record<string, unknown> }
        }
        asked.push(spec.resourceAttributes)
        return answer(spec.resourceAttributes)
      },
      watch: () => Promise.reject(new Error('not used')),
    },
  }
  return { client: createClient(process), asked, most: () => most }
}

const allowed = (yes: boolean) => ({
  status: 201,
  body: { kind: 'SelfSubjectAccessReview', status: { allowed: yes } },
})

test('no permission is missing if all are granted, and each verb is checked once, at most 8 at a time', async () => {
  const { client, asked, most } = clientOf(() => allowed(true))
  const permissions = neededPermissions('ns', 'lease')

  expect(await missingPermissions(client, permissions, signal)).toEqual([])
  expect(asked).toHaveLength(
    permissions.reduce(
      (sum, permission) => sum + permission.verbs.length * (permission.names?.length ?? 1),
      0,
    ),
  )
  expect(asked).toContainEqual({
    group: '',
    resource: 'pods',
    subresource: 'eviction',
    verb: 'create',
  })
  expect(asked).toContainEqual({
    group: 'coordination.k8s.io',
    resource: 'leases',
    verb: 'update',
    namespace: 'ns',
    name: 'lease',
  })
  expect(most()).toBeGreaterThan(1)
  expect(most()).toBeLessThanOrEqual(8)
})

test('a missing permission is reported with what it is needed for', async () => {
  const { client } = clientOf(({ verb, resource, subresource }) =>
    allowed(!(resource === 'nodes' && verb === 'patch') && subresource !== 'status'),
  )

  expect(await missingPermissions(client, neededPermissions('ns', 'lease'), signal)).toEqual([
    {
      access: 'patch plans/status.upgrade.cattle.io in namespace ns',
      why: "needed to record the selected nodes and the progress in a Plan's status",
    },
    {
      access: 'patch rolloutpolicies/status.drover.io in namespace ns',
      why: 'needed to report which Plans a RolloutPolicy applies to',
    },
    { access: 'patch nodes', why: 'needed to select, cordon and label nodes' },
  ])
})

test('a review without a result counts as missing, and a failed one is an error', async () => {
  const [one] = neededPermissions('ns', 'lease')

  expect(
    await missingPermissions(
      clientOf(() => ({ status: 201, body: {} })).client,
      one === undefined ? [] : [one],
      signal,
    ),
  ).toHaveLength(2)
  await expect(
    missingPermissions(
      clientOf(() => ({ status: 404, body: { kind: 'Status', code: 404, reason: 'NotFound' } }))
        .client,
      one === undefined ? [] : [one],
      signal,
    ),
  ).rejects.toMatchObject({
    code: expect.any(String),
  })
})
