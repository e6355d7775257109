/** `drover rehearse`: simulates rollouts and prints the result. It only reads from the cluster. */
import { formatTime } from '../../base/clock.ts'
import { notFound } from '../../base/errors.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { openSession } from '../../cli/connect.ts'
import { withDefaultSignals } from '../../cli/default-signals.ts'
import { EXIT_TROUBLE, printResult } from '../../cli/output.ts'
import { createClient } from '../../kube/client/client.ts'
import { readAssumedSettings } from '../../inspect/cluster/assumed-settings.ts'
import { isIncomplete, rehearse } from '../../inspect/rehearsal/rehearse.ts'
import { readSnapshot } from '../../inspect/rehearsal/snapshot.ts'
import { rehearsalText } from '../../inspect/rehearsal/text.ts'
import { withManifests } from '../../inspect/rehearsal/unapplied-manifests.ts'
import { warnWithoutController } from '../../inspect/view/no-controller.ts'
import { requireManifests } from '../validate/read-files.ts'
import type { RehearseFlag } from './definition.ts'
import { printWarnings } from './plan-warnings.ts'

export async function run(line: CommandLine<RehearseFlag>, signal: AbortSignal): Promise<number> {
  const planned = await requireManifests(line, signal)
  const session = await openSession(line, signal)
  try {
    const { positionals } = session
    const client = createClient(session.process, { signal })
    const { settings } = await readAssumedSettings(client, session.settings)
    const snapshot = await readSnapshot(
      session.process,
      settings,
      (cluster) => withManifests(cluster, planned.objects, planned.places),
      signal,
    )
    const keyOf = (name: string) => `${settings.namespace}/${name}`
    const existing = new Set(snapshot.state.plans.map(({ key }) => key))
    const missing = positionals.find((name) => !existing.has(keyOf(name)))
    const own = snapshot.state.plans.filter(({ namespace }) => namespace === settings.namespace)
    if (missing !== undefined) throw notFound('plan', missing, settings.namespace, own)
    printWarnings(snapshot.state, positionals)
    const found = await withDefaultSignals(() => rehearse(snapshot, positionals.map(keyOf)))
    await printResult(session.output, toJsonOutput(found), () => rehearsalText(found))
    await warnWithoutController(session, signal)
    return line.flags['exit-code'] === true && isIncomplete(found) ? EXIT_TROUBLE : 0
  } finally {
    session.close()
  }
}

/**
 * Formats times as Kubernetes does, and drops the suffix of their keys: `untilMs` becomes `until`.
 */
export function toJsonOutput(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(toJsonOutput)
  if (typeof value !== 'object' || value === null) return value
  const isTime = (key: string, of: unknown): of is number =>
    typeof of === 'number' && /(At|Ms)$/.test(key)
  return Object.fromEntries(
    Object.entries(value).map(([key, of]) => [
      key.replace(/Ms$/, ''),
      isTime(key, of) ? formatTime(of) : toJsonOutput(of),
    ]),
  )
}
