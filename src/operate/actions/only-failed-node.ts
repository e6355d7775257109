/** Finds the node that `drover retry` and `drover logs` mean when they are given no name. */
import { DroverError } from '../../base/errors.ts'
import { type CommandLine, seeHelp, UsageError } from '../../cli/command-line.ts'
import { isFleet, openSession } from '../../cli/connect.ts'
import { createClient } from '../../kube/client/client.ts'
import { recordOf } from '../../rollout/public/state.ts'
import { readNodes } from '../../inspect/cluster/read.ts'

interface FailedNode {
  readonly node: string
  readonly plans: readonly string[]
}

const REQUIRED = { retry: 'a Plan name or --node', logs: 'a node name' }
const MAX_CANDIDATES = 10

/** @throws UsageError unless exactly one node is known to have failed, in `plan` if that is set */
export async function onlyFailedNode(
  line: CommandLine,
  {
    command,
    plan,
  }: { readonly command: keyof typeof REQUIRED; readonly plan?: string | undefined },
  signal: AbortSignal,
): Promise<FailedNode> {
  const nameRequired = (why: string): UsageError =>
    new UsageError(`${REQUIRED[command]} is required, because ${why}`, seeHelp(command))
  const all = await readFailedNodes(line, signal).catch((error: unknown) => {
    if (signal.aborted || error instanceof UsageError || !(error instanceof DroverError))
      throw error
    throw nameRequired(`the nodes cannot be read: ${error.message}`)
  })
  const failed = all.filter(({ plans }) => plan === undefined || plans.includes(plan))
  const [first] = failed
  if (first === undefined)
    throw nameRequired(`no node has failed${plan === undefined ? '' : ` in Plan ${plan}`}`)
  if (failed.length === 1) return first
  const candidates = failed
    .slice(0, MAX_CANDIDATES)
    .map(({ node, plans }) => `${node} (Plan ${plans.join(', ')})`)
  if (failed.length > MAX_CANDIDATES) candidates.push('…')
  throw nameRequired(`${failed.length} nodes have failed: ${candidates.join(', ')}`)
}

async function readFailedNodes(line: CommandLine, signal: AbortSignal): Promise<FailedNode[]> {
  if (await isFleet(line)) throw new UsageError('without a name, this command takes one cluster')
  const session = await openSession(line, signal)
  try {
    const prefix = `${session.settings.namespace}/`
    const nodes = await readNodes(createClient(session.process, { signal }))
    return nodes.flatMap((node) => {
      const { past = {}, work } = recordOf(node)
      // The record of a failure stays during the next attempt.
      const plans = Object.keys(past)
        .filter((key) => key.startsWith(prefix) && key !== work?.plan)
        .map((key) => key.slice(prefix.length))
      return plans.length === 0 ? [] : { node: node.name, plans }
    })
  } finally {
    session.close()
  }
}
