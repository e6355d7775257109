/** `drover retry --node`: retries one node, and leaves the Plan's other failed nodes alone. */
import { ANNOTATION_RETRY } from '../../api/names.ts'
import { notFound } from '../../base/errors.ts'
import { type CommandLine, seeHelp, UsageError } from '../../cli/command-line.ts'
import { nameIn } from '../../cli/references.ts'
import type { Client } from '../../kube/client/client.ts'
import { type NodeView, recordOf } from '../../rollout/public/state.ts'
import { type ActionChange, type Input, unchanged } from '../../operate/actions/action.ts'
import { type ChangeResult, plannedChange } from '../../operate/actions/apply-changes.ts'
import type { ActionOperation } from '../../operate/actions/perform.ts'
import { NODES_PATH, readNode } from '../../inspect/cluster/read.ts'
import type { RetryFlag } from './definition.ts'

export function nodeRetry(line: CommandLine<RetryFlag>): ActionOperation {
  if (line.positionals.length > 0)
    throw new UsageError('flag --node cannot be used with Plans', seeHelp('retry'))
  const names = (line.lists['node'] ?? []).map((argument) => nameIn(argument, 'node'))
  return {
    name: 'retry',
    needsConfirmation: true,
    propose: async (client, _settings, input) => ({
      changes: await planNodeRetries(client, names, input),
    }),
  }
}

/** @throws CommandError `NotFound` */
export async function planNodeRetries(
  client: Client,
  names: readonly string[],
  input: Input,
): Promise<ChangeResult[]> {
  const changes: ChangeResult[] = []
  for (const name of new Set(names)) {
    const node = await readNode(client, name)
    if (node === undefined) throw notFound('node', name, '')
    const path = `${NODES_PATH}/${name}`
    changes.push(
      plannedChange({ ...retryOf(node, input), kind: 'Node', name, path, uid: node.uid }),
    )
  }
  return changes
}

/** A needless value would retry a node in progress as soon as that fails. */
function retryOf(node: NodeView, { now }: Input): ActionChange {
  const { work, past, blocked } = recordOf(node)
  const plans = Object.keys({ ...past, ...blocked })
    .filter((key) => key !== work?.plan)
    .map((key) => key.slice(key.indexOf('/') + 1))
  if (plans.length === 0) return unchanged(`Node ${node.name} has not failed. Nothing to retry.`)
  return {
    effect: `Plan ${plans.join(', ')} will retry node ${node.name}, and no other.`,
    result: `Retry requested for node ${node.name}.`,
    annotations: { [ANNOTATION_RETRY]: String(Math.floor(now / 1000)) },
  }
}
