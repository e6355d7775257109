/** Warns that no controller is running, because Plans make no progress without one. */
import type { Session } from '../../cli/connect.ts'
import { widthOf, wrapMessage } from '../../cli/terminal/wrap-message.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import { createClient } from '../../kube/client/client.ts'
import { isInstalled } from '../cluster/installed.ts'
import { createLeaderCheck } from './leader.ts'

const TAKEOVER_MS = 2_000

/**
 * Silent when a controller runs or is about to take over, and when the caller may not read its
 * Lease.
 */
export async function warnWithoutController(
  { process: cli, settings, command, kubectl }: Session,
  signal: AbortSignal,
  warn = (text: string): void =>
    writeLines(process.stderr, wrapMessage(text, widthOf(process.stderr))),
): Promise<void> {
  const client = createClient(cli, { signal })
  // SUC uses the same Lease, so a leader is no evidence of Drover.
  if (!(await isInstalled(client, settings.namespace)))
    return warn(`Drover is not installed in this cluster. To install it, run: ${command} install`)
  const checkLeader = createLeaderCheck(client, cli.clock, settings, {
    distrustClock: false,
    kubectl,
    signal,
  })
  const findNotice = async () => {
    const notice = await checkLeader().catch(() => undefined)
    return notice?.situation === 'NoController' ? notice : undefined
  }
  // The Lease is briefly free during a handover. A Lease that was never renewed has
  // had no leader.
  if ((await findNotice())?.since !== undefined) await cli.clock.sleep(TAKEOVER_MS, signal)
  const missing = await findNotice()
  if (missing === undefined) return
  const [what, remedy] = missing.run?.[0] ?? []
  warn(`${missing.text}. ${what}: ${remedy}`)
}
