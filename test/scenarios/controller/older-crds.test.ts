/** The CRDs and the Plan's state of earlier releases, which know nothing of `release`. */
import { expect } from '@jest/globals'
import { ANNOTATION_PLAN_STATE } from '../../../src/api/names.ts'
import { ADDED_STATUS_FIELDS } from '../../../src/api/plan/status.ts'
import { type ChannelStory, channelStory } from '../../support/controller/channel-story.ts'
import { CONTROLLER } from '../../support/controller/harness.ts'
import { agents, NEW, OLD } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'

const PLAN_CRD = 'plans.upgrade.cattle.io'
const POLICY_CRD = 'rolloutpolicies.drover.io'
const NEW_FIELDS = ['upcoming', 'health', 'qualified']

interface Schema {
  readonly properties: Record<string, Schema>
}

async function removeFromCRD(
  s: ChannelStory,
  name: string,
  part: string,
  fields: readonly string[],
) {
  const { versions } = structuredClone(
    s.sandbox.server.peek('customresourcedefinitions', name)?.['spec'],
  ) as unknown as { versions: { schema: { openAPIV3Schema: Schema } }[] }
  for (const field of fields)
    delete versions[0]?.schema.openAPIV3Schema.properties[part]?.properties[field]
  await s.patch(`/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${name}`, {
    spec: { versions },
  })
}

for (const [whose, fields] of [
  ['an earlier release', NEW_FIELDS],
  ['SUC', ADDED_STATUS_FIELDS],
] as const) {
  const access = { allowed: true, statusWrites: 0 }
  channelStory(
    `the Plan CRD of ${whose} causes no repeated writes, and is replaced once that is allowed`,
    async (s) => {
      await s.lead()
      access.allowed = false
      await removeFromCRD(s, PLAN_CRD, 'status', fields)
      s.answer = NEW
      await s.follow({ minAge: '1h' })
      await s.wait(2 * MINUTE)
      const before = access.statusWrites
      await s.wait(6 * MINUTE)
      expect(before).toBeGreaterThan(0)
      expect([access.statusWrites, s.status().upcoming]).toEqual([before, undefined])
      access.allowed = true
      await s.until('the status is whole', () => s.status().upcoming !== undefined, 3 * MINUTE)
    },
    {
      allow(user, { resource, subresource }) {
        if (user === CONTROLLER && resource === 'plans' && subresource === 'status')
          access.statusWrites++
        return user !== CONTROLLER || resource !== 'customresourcedefinitions' || access.allowed
      },
    },
  )
}

channelStory('the controller adds the new fields to both CRDs when it starts', async (s) => {
  await s.lead()
  s.crash()
  await removeFromCRD(s, PLAN_CRD, 'status', NEW_FIELDS)
  await removeFromCRD(s, POLICY_CRD, 'spec', ['release'])
  await s.lead()
  s.answer = NEW
  await s.follow({ minAge: '1h' })
  expect(s.status().upcoming).toMatchObject([{ version: NEW, reason: 'ReleasePending' }])
})

channelStory("an earlier release's version and unconfirmed candidate are kept", async (s) => {
  await s.lead()
  s.crash()
  const [version, candidate] = [OLD, NEW].map((one) => one.replace('+', '-'))
  const url = 'https://example.com/stable'
  const channel = { url, version, candidate, candidateSince: s.sandbox.clock.wall() - 0.25 }
  const stored = { [ANNOTATION_PLAN_STATE]: JSON.stringify({ v: 1, adopt: [], channel }) }
  await s.apply(agents({ version: undefined, channel: url }, stored))
  s.answer = undefined
  await s.lead()
  const { annotations } = s.sandbox.server.peek(PLAN_CRD, 'agents', 'system-upgrade')!.metadata
  expect(JSON.parse(annotations?.[ANNOTATION_PLAN_STATE] ?? '')).toMatchObject({ channel })
  expect(s.status().latestVersion).toBe(version)
  s.answer = NEW
  await s.until('the node is upgraded', () => s.runs('agent-1') > 0, 10 * MINUTE)
})
