/** Writes the proposed Plans. */
import { COMMAND_FIELD_MANAGER, plansPath } from '../../api/names.ts'
import { DroverError, messageOf } from '../../base/errors.ts'
import { ApiError } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { refusalFor } from '../planning/error.ts'
import { storedPlan } from '../planning/inventory.ts'
import { type PlanChange, type UpgradeProposal, writesOf } from '../planning/propose.ts'
import {
  hasTarget,
  missingAnnotations,
  specHasTarget,
  type Target,
  targetField,
} from '../planning/target.ts'
import { manifestOf } from './manifests.ts'

/** Asks the API server and its admission control about every write, without making any. */
export async function dryRunWrites(client: Client, proposal: UpgradeProposal): Promise<void> {
  for (const change of writesOf(proposal))
    await write(client, change, proposal.target, true).catch((error: unknown) => {
      if (!(error instanceof ApiError)) throw error
      throw refusalFor(proposal.target)(
        `the API server refuses to ${change.action} Plan ${change.plan.metadata.name}: ${error.serverMessage}`,
        'Nothing was changed. You need permission to create and patch Plans, and admission policies must allow them',
      )
    })
}

/**
 * Writes the control plane's Plan last. The other nodes wait for the servers, so none gets the new
 * version unless all Plans have been written. A rollback writes it first, which stops the others.
 * @throws DroverError `PartlyWritten`
 */
export async function writePlans(
  client: Client,
  proposal: UpgradeProposal,
  onWritten: (change: PlanChange) => void,
): Promise<void> {
  const { target } = proposal
  const writes = writesOf(proposal)
  for (const change of target.rollback === undefined ? writes.toReversed() : writes) {
    try {
      await write(client, change, target, false)
    } catch (cause) {
      // The response may have been lost, or another run may have made the same change.
      const { name, namespace } = change.plan.metadata
      const now = await client.get(`${plansPath(namespace)}/${name}`).then(
        (raw) => storedPlan(raw)[0]?.view.plan,
        () => undefined,
      )
      if (now === undefined || !hasTarget(now, target)) {
        const isEdited =
          now !== undefined && now.metadata.generation !== change.plan.metadata.generation
        throw new DroverError(
          'PartlyWritten',
          `cannot ${change.action} Plan ${name}: ${isEdited ? 'someone else has just changed it' : messageOf(cause)}`,
          {
            retry: 'never',
            cause,
            hint: 'Run the same command again to write the remaining Plans',
          },
        )
      }
    }
    onWritten(change)
  }
}

function write(
  client: Client,
  change: PlanChange,
  target: Target,
  dryRun: boolean,
): Promise<unknown> {
  const { name, namespace, uid, generation } = change.plan.metadata
  const options = { dryRun, fieldManager: COMMAND_FIELD_MANAGER }
  if (change.action === 'create')
    return client.create(plansPath(namespace), manifestOf(change, target), options)
  return client.jsonPatch(
    `${plansPath(namespace)}/${name}`,
    [
      // Unlike the resource version, these do not change when the controller writes the status.
      { op: 'test', path: '/metadata/uid', value: uid },
      { op: 'test', path: '/metadata/generation', value: generation },
      ...(specHasTarget(change.plan.spec, target) ? [] : specEdits(change, target)),
      ...annotationEdits(change, target),
    ],
    options,
  )
}

function specEdits({ raw }: PlanChange, target: Target) {
  const [field, other] =
    target.channel === undefined ? ['version', 'channel'] : ['channel', 'version']
  const [value] = Object.values(targetField(target))
  const hasOther = raw?.spec?.[other] !== undefined && target.rollback === undefined
  return [
    { op: 'add', path: `/spec/${field}`, value },
    ...(hasOther ? [{ op: 'remove', path: `/spec/${other}` }] : []),
  ]
}

function annotationEdits({ plan, raw }: PlanChange, target: Target) {
  const missing = missingAnnotations(plan, target)
  const edits = Object.entries(missing).map(([key, value]) => {
    const path = `/metadata/annotations/${key.replace('/', '~1')}`
    return value === null ? { op: 'remove', path } : { op: 'add', path, value }
  })
  return raw?.metadata.annotations === undefined && edits.length > 0
    ? [{ op: 'add', path: '/metadata/annotations', value: missing }]
    : edits
}
