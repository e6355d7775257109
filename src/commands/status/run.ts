/** `drover status`: shows the progress of rollouts. It only reads. */
import { linkedController } from '../../base/abort.ts'
import { DroverError } from '../../base/errors.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { isFleet, openSession } from '../../cli/connect.ts'
import { EXIT_TROUBLE, printChange, printResult } from '../../cli/output.ts'
import { timeFormatAt } from '../../cli/terminal/time-format.ts'
import { createClient } from '../../kube/client/client.ts'
import { follow } from '../../inspect/view/follow.ts'
import { hasTrouble, outcomeOf, VERDICT } from '../../inspect/view/outcome.ts'
import { openScreen, terminalFormatOf } from '../../inspect/view/screen.ts'
import { drawStatus } from '../../inspect/view/status-text.ts'
import type { View } from '../../inspect/view/view.ts'
import { statusOfAll } from './all-namespaces.ts'
import type { StatusFlag } from './definition.ts'
import { createEndCheck } from './watch-end.ts'
import { startWatchdog } from './watchdog.ts'

const WATCH_MS = 2_000
/** Trouble ends a watch after this long, so that the controller can first react to a retry. */
const SETTLE_MS = 5_000
/** In the controller's pod, an abandoned watch would keep using the controller's memory. */
const MAX_WATCH_IN_POD_MS = 3_600_000
const MAX_HANG_IN_POD_MS = 60_000

/** @throws when a Plan does not exist, or a watch with `--exit-code` ends without a result */
export async function run(line: CommandLine<StatusFlag>, signal: AbortSignal): Promise<number> {
  if (line.flags['all-namespaces']) return statusOfAll(line, signal)
  if (await isFleet(line)) return (await import('./fleet.ts')).fleetStatus(line, signal)
  const session = await openSession(line, signal)
  // Ends the watches.
  const { controller: end, unlink } = linkedController(signal)
  try {
    const { positionals, settings, cluster, output } = session
    const { clock } = session.process
    const client = createClient(session.process, { signal: end.signal })
    const follower = await follow(
      session.process,
      client,
      { settings, plans: positionals, cluster, prefixes: session },
      end.signal,
    )
    const exitCode = line.flags['exit-code'] === true
    if (line.flags['watch'] !== true) {
      const view = follower.view()
      await printResult(output, view, () =>
        drawStatus(view, terminalFormatOf(process.stdout, process.env)),
      )
      return exitCode && hasTrouble(view) ? EXIT_TROUBLE : 0
    }
    const show = openScreen(process.stdout, process.env)
    const hasEnded = createEndCheck()
    let previous: View | undefined
    let troubleSince: number | undefined
    // Not just any pod: a CI job may watch a rollout for hours.
    const inPod = settings.nodeName !== undefined
    const deadline = clock.mono() + (inPod ? MAX_WATCH_IN_POD_MS : Number.POSITIVE_INFINITY)
    const alive = inPod ? startWatchdog(MAX_HANG_IN_POD_MS) : undefined
    while (!signal.aborted && clock.mono() < deadline) {
      alive?.()
      const view = follower.view()
      const isFinal = hasEnded(view[VERDICT], clock.mono())
      if (output === 'text') show(view, staleWarning(follower.silentMs(), clock.wall()))
      else await printChange(output, view, previous)
      previous = view
      troubleSince = hasTrouble(view) ? (troubleSince ?? clock.mono()) : undefined
      if (exitCode && isFinal && outcomeOf(view) === 'complete') return 0
      if (exitCode && clock.mono() - (troubleSince ?? Infinity) >= SETTLE_MS) return EXIT_TROUBLE
      await clock.sleep(WATCH_MS, signal).catch(() => undefined)
    }
    // Exit code 0 would tell a script that the rollouts are complete.
    if (exitCode)
      throw new DroverError('Aborted', 'stopped watching before the rollouts ended', {
        retry: 'never',
      })
    return 0
  } finally {
    unlink()
    end.abort()
    session.close()
  }
}

/** Shown below the rows, which keep showing the last known state. */
const staleWarning = (ms: number, now: number): readonly string[] =>
  ms === 0
    ? []
    : [`No updates since ${timeFormatAt(now).clock(now - ms)}: the API server is not responding`]
