/** Writes the Plan of a restart, in one request. */
import { ANNOTATION_RESTART, COMMAND_FIELD_MANAGER, plansPath } from '../../api/names.ts'
import { messageOf } from '../../base/errors.ts'
import { ApiError } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { cannotRestart } from '../../operate/planning/error.ts'
import { storedPlan } from '../../operate/planning/inventory.ts'
import { restartManifest, type RestartProposal } from './propose.ts'

const pathOf = ({ plan: { metadata } }: RestartProposal): string =>
  `${plansPath(metadata.namespace)}/${metadata.name}`

/** Asks the API server and its admission control, without writing. */
export async function dryRunRestart(client: Client, proposal: RestartProposal): Promise<void> {
  await write(client, proposal, true).catch((error: unknown) => {
    if (!(error instanceof ApiError)) throw error
    throw cannotRestart(
      `the API server refuses Plan ${proposal.plan.metadata.name}: ${error.serverMessage}`,
      'Nothing was changed. You need permission to create and patch Plans, and admission policies must allow them',
    )
  })
}

/** @throws DroverError `CannotRestart` */
export async function writeRestart(client: Client, proposal: RestartProposal): Promise<void> {
  try {
    await write(client, proposal, false)
  } catch (error) {
    // The response may have been lost.
    const [stored] = await client.get(pathOf(proposal)).then(storedPlan, () => [])
    if (stored?.view.plan?.spec.version === proposal.plan.spec.version) return
    throw cannotRestart(
      `cannot write Plan ${proposal.plan.metadata.name}: ${messageOf(error)}`,
      'Check with "drover status" that no restart has begun, and run the command again',
    )
  }
}

function write(client: Client, proposal: RestartProposal, dryRun: boolean): Promise<unknown> {
  const { plan, previous } = proposal
  const { namespace, annotations } = plan.metadata
  const options = { dryRun, fieldManager: COMMAND_FIELD_MANAGER }
  if (previous === undefined)
    return client.create(plansPath(namespace), restartManifest(proposal), options)
  const hasAnnotations = Object.keys(previous.metadata.annotations).length > 0
  const requestPath = `/metadata/annotations/${ANNOTATION_RESTART.replace('/', '~1')}`
  const edits = [
    { op: 'test', path: '/metadata/uid', value: previous.metadata.uid },
    { op: 'test', path: '/metadata/generation', value: previous.metadata.generation },
    { op: 'replace', path: '/spec', value: plan.spec },
    hasAnnotations
      ? { op: 'add', path: requestPath, value: annotations[ANNOTATION_RESTART] }
      : { op: 'add', path: '/metadata/annotations', value: annotations },
  ]
  return client.jsonPatch(pathOf(proposal), edits, options)
}
