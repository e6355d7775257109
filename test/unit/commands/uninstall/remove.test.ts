/** What `drover uninstall --delete` deletes, and when it skips the cleanup. */
import { expect, test } from '@jest/globals'
import { ANNOTATION_PLAN_STATE, ANNOTATION_RECORD, plansPath } from '../../../../src/api/names.ts'
import { OWN_LABELS } from '../../../../src/commands/install/manifest.ts'
import { hasOnlyStoodBy, proposeRemoval } from '../../../../src/commands/uninstall/remove.ts'
import { settings } from '../../../support/rollout/build.ts'
import {
  deploymentsPath,
  exported,
  find,
  shipped,
  SUC_DEPLOYMENT,
  surveyOf,
} from '../install/kit.ts'
import { listingClient } from '../listing-client.ts'

test("the namespace and the CRDs stay, even with Drover's label", () => {
  const live = exported().map((object) => ({
    ...object,
    metadata: { ...object.metadata, labels: OWN_LABELS },
  }))

  const kinds = proposeRemoval(shipped, surveyOf(live), settings).objects.map(({ kind }) => kind)

  expect(kinds).toContain('Deployment')
  expect(kinds).not.toContain('Namespace')
  expect(kinds).not.toContain('CustomResourceDefinition')
})

const annotated = (key: string) => [{ metadata: { annotations: { [key]: '{}' } } }]

test.each<[string, boolean, Record<string, object[]>]>([
  ['SUC runs', true, {}],
  ['only Drover runs', false, { [deploymentsPath()]: [find(exported(), 'Deployment')] }],
  [
    'a Plan has its state',
    false,
    { [plansPath('system-upgrade')]: annotated(ANNOTATION_PLAN_STATE) },
  ],
  ['a node has its record', false, { '/api/v1/nodes': annotated(ANNOTATION_RECORD) }],
])('if %s, Drover has only stood by: %s', async (_, hasStoodBy, lists) => {
  const client = listingClient({ [deploymentsPath()]: [SUC_DEPLOYMENT], ...lists })

  expect(await hasOnlyStoodBy(client, 'system-upgrade')).toBe(hasStoodBy)
})
