/** `drover status -A`: the status of each namespace that has Plans. */
import { PLAN_PATH_PREFIX } from '../../api/names.ts'
import { linkedController } from '../../base/abort.ts'
import { type CommandLine, UsageError } from '../../cli/command-line.ts'
import { isPlugin, prefixesOf } from '../../cli/command-prefix.ts'
import { isFleet, openSession, type Session } from '../../cli/connect.ts'
import { EXIT_TROUBLE, printResult } from '../../cli/output.ts'
import { createClient } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { ObjectMeta } from '../../kube/objects/types.ts'
import { follow } from '../../inspect/view/follow.ts'
import { hasTrouble, type ViewWithVerdict } from '../../inspect/view/outcome.ts'
import { terminalFormatOf } from '../../inspect/view/screen.ts'
import { drawStatus } from '../../inspect/view/status-text.ts'
import type { StatusFlag } from './definition.ts'

export async function statusOfAll(
  line: CommandLine<StatusFlag>,
  signal: AbortSignal,
): Promise<number> {
  const { positionals, flags, values } = line
  const isNarrowed = positionals.length > 0 || values['namespace'] !== undefined
  if (isNarrowed || flags['watch'] || (await isFleet(line)))
    throw new UsageError(
      'flag --all-namespaces cannot be used with Plan names, --namespace, --watch or several clusters',
    )
  const session = await openSession(line, signal, { search: false })
  try {
    const found = await listReduced(
      createClient(session.process, { signal }),
      `${PLAN_PATH_PREFIX}/plans`,
      ({ metadata }: { readonly metadata: ObjectMeta }) => metadata.namespace,
    )
    const namespaces: (ViewWithVerdict & { readonly namespace: string })[] = []
    for (const namespace of new Set(found.toSorted()))
      namespaces.push({ ...(await viewIn(namespace, session, signal)), namespace })
    const format = terminalFormatOf(process.stdout, process.env)
    await printResult(session.output, { namespaces }, () =>
      namespaces.length === 0
        ? ['No Plans found in any namespace.']
        : namespaces.flatMap((view) => [
            `Namespace ${view.namespace}:`,
            ...drawStatus(view, format),
            '',
          ]),
    )
    return flags['exit-code'] && namespaces.some(hasTrouble) ? EXIT_TROUBLE : 0
  } finally {
    session.close()
  }
}

async function viewIn(
  namespace: string,
  session: Session<StatusFlag>,
  signal: AbortSignal,
): Promise<ViewWithVerdict> {
  const { controller: end, unlink } = linkedController(signal)
  const settings = { ...session.settings, namespace }
  const prefixes = prefixesOf(session, settings, isPlugin())
  try {
    const follower = await follow(
      session.process,
      createClient(session.process, { signal: end.signal }),
      { settings, plans: [], cluster: session.cluster, prefixes },
      end.signal,
    )
    return follower.view()
  } finally {
    unlink()
    end.abort()
  }
}
