/** `drover status` for several clusters. */
import { DroverError } from '../../base/errors.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { EXIT_TROUBLE, outputFormat, printChange, printResult } from '../../cli/output.ts'
import { exitCodeOf } from '../../inspect/fleet/each-cluster.ts'
import { followFleet } from '../../inspect/fleet/follow.ts'
import type { RowWithVerdict } from '../../inspect/fleet/rows.ts'
import { openFleetScreen, tableFormat } from '../../inspect/fleet/screen.ts'
import type { FleetState, FleetView } from '../../inspect/fleet/states.ts'
import { drawFleet, drawSummary } from '../../inspect/fleet/table.ts'
import { VERDICT } from '../../inspect/view/outcome.ts'
import type { StatusFlag } from './definition.ts'
import { createEndCheck } from './watch-end.ts'

const WATCH_MS = 2_000

/** Trouble ends a watch only if the next read shows it too, so that a retry can take effect. */
const SETTLE_MS = 15_000

const TROUBLE: readonly FleetState[] = ['Failed', 'Degraded', 'Stalled', 'NoController']

const codeOf = ({ states, clusters }: FleetView): number =>
  TROUBLE.some((state) => state in states)
    ? EXIT_TROUBLE
    : exitCodeOf(states.Unreachable ?? 0, clusters.length)

function createFleetEndCheck(): (rows: readonly RowWithVerdict[], now: number) => boolean {
  const checks = new Map<string, ReturnType<typeof createEndCheck>>()
  return (rows, now) => {
    const ended = rows.filter(({ cluster, [VERDICT]: verdict }) => {
      const hasEnded = checks.get(cluster) ?? createEndCheck()
      checks.set(cluster, hasEnded)
      return verdict !== undefined && hasEnded(verdict, now)
    })
    return ended.length === rows.length
  }
}

export async function fleetStatus(
  line: CommandLine<StatusFlag>,
  signal: AbortSignal,
): Promise<number> {
  const output = outputFormat(line)
  const { watch, 'exit-code': exitCode } = line.flags
  const { fleet, view } = await followFleet(line, signal, watch !== true)
  if (watch !== true) {
    const [shown, format] = [view(), tableFormat()]
    const text = () => [...drawFleet(shown, format), '', ...drawSummary(shown, format)]
    await printResult(output, shown, text)
    return exitCode ? codeOf(shown) : 0
  }
  const show = openFleetScreen()
  const haveEnded = createFleetEndCheck()
  let [previous, troubleSince] = [undefined as FleetView | undefined, Number.POSITIVE_INFINITY]
  while (!signal.aborted) {
    const shown = view()
    if (output === 'text') show(shown)
    else await printChange(output, shown, previous)
    previous = shown
    const now = fleet.clock.mono()
    troubleSince = codeOf(shown) === EXIT_TROUBLE ? Math.min(troubleSince, now) : Infinity
    if (exitCode && now - troubleSince >= SETTLE_MS) return EXIT_TROUBLE
    if (exitCode && haveEnded(shown.clusters, now) && codeOf(shown) === 0) return 0
    await fleet.clock.sleep(WATCH_MS, signal).catch(() => undefined)
  }
  if (!exitCode) return 0
  throw new DroverError('Aborted', 'stopped watching before the rollouts ended', { retry: 'never' })
}
