/** Reads the Plans or nodes of an action, with what the action has to know about them. */
import { plansPath } from '../../api/names.ts'
import type { PlanStatus } from '../../api/plan/status.ts'
import { CommandError, notFound } from '../../base/errors.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Settings } from '../../base/settings.ts'
import { planView } from '../../controller/public/reads.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { named, NODES_PATH } from '../../inspect/cluster/read.ts'
import type { Input, OperatorAction, StoredSubject } from './action.ts'

export type Targets =
  | { readonly names: readonly string[] }
  | { readonly selector: string }
  | { readonly all: true }

/** @throws CommandError `NotFound` if a name does not exist, or nothing matches */
export async function readSubjects(
  client: Client,
  settings: Settings,
  action: OperatorAction,
  targets: Targets,
  input: Input,
): Promise<readonly StoredSubject[]> {
  const { namespace } = settings
  const { kind } = action
  const collection = kind === 'node' ? NODES_PATH : plansPath(namespace)
  const list = (query: Record<string, string>) =>
    listReduced(client, collection, (raw) => subjectOf(raw, collection, kind), { query })
  const found =
    'names' in targets
      ? []
      : await list('all' in targets ? {} : { labelSelector: targets.selector })
  for (const name of new Set('names' in targets ? targets.names : [])) {
    const [subject] = await list(named(name))
    if (subject === undefined) {
      const hint = await action.hintForUnknown?.(client, name)
      throw notFound(kind, name, namespace, kind === 'plan' ? await list({}) : [], hint)
    }
    found.push(subject)
  }
  if (found.length === 0) {
    throw new CommandError(
      'NotFound',
      'selector' in targets
        ? `no node matches the selector ${JSON.stringify(targets.selector)}`
        : `no Plans found in namespace ${namespace}`,
    )
  }
  return action.readMore?.(found, client, settings, input) ?? found
}

function subjectOf(raw: JsonObject, collection: string, kind: 'plan' | 'node'): StoredSubject {
  const { metadata, status = {} } = raw as unknown as {
    metadata: { name: string; uid: string; annotations?: Record<string, string> }
    status?: Partial<PlanStatus>
  }
  const { name, uid, annotations = {} } = metadata
  const about = { name, uid, annotations, path: `${collection}/${name}` }
  return kind === 'plan'
    ? { ...about, status, view: planView(raw) }
    : { ...about, status: {}, view: undefined }
}
