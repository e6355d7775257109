/** `drover status` and `drover view` for several clusters. */
import { whenAborted } from '../../../base/abort.ts'
import { DroverError } from '../../../base/errors.ts'
import { stripControlCharacters } from '../../../base/plain-text.ts'
import { pollClusters } from './identity.ts'
import { fleetSite } from '../../view/fleet-pages.ts'
import { fleetViewOf, type ClusterReading, rowReader } from './rows.ts'
import type { FleetState, FleetView } from './states.ts'
import { cellsOf, drawFleet, drawSummary } from './table.ts'
import { createClient } from '../../../kube/client/client.ts'
import { follow } from '../view/follow.ts'
import { servePage } from '../../view/page-server.ts'
import { isLive, openFrames, terminalFormatOf } from '../view/screen.ts'
import { type TerminalFormat } from '../../../cli/terminal/format.ts'
import type { CommandLine } from '../../../cli/command-line.ts'
import { portOf } from '../../../cli/flag-values.ts'
import {
  EXIT_TROUBLE,
  outputFormat,
  printChange,
  printLines,
  printResult,
} from '../../../cli/output.ts'
import { openFleet } from './open-fleet.ts'
import { exitCodeOf } from './each-cluster.ts'

const WATCH_MS = 2_000
/** Trouble ends a watch only if the next read shows it too, so that a retry can take effect. */
const SETTLE_MS = 15_000

const TROUBLE: readonly FleetState[] = ['Failed', 'Degraded', 'Stalled', 'NoController']

/** Lines that go to a file or a pipe are not wrapped. */
export const tableFormat = (): TerminalFormat => ({
  ...terminalFormatOf(process.stdout, process.env),
  ...(process.stdout.isTTY ? {} : { width: Number.POSITIVE_INFINITY }),
})

async function followFleet(line: CommandLine, signal: AbortSignal, once: boolean) {
  const fleet = openFleet(line, signal)
  const read = rowReader(fleet, fleet.settings, fleet.prefixesOf)
  const polling = pollClusters<ClusterReading>(fleet, read, signal, { once })
  await polling.tried
  signal.throwIfAborted()
  return { fleet, polling, view: () => fleetViewOf(polling.readings(), fleet.clock.wall()) }
}

const codeOf = ({ states, clusters }: FleetView): number =>
  TROUBLE.some((state) => state in states)
    ? EXIT_TROUBLE
    : exitCodeOf(states.Unreachable ?? 0, clusters.length)

export async function fleetStatus(line: CommandLine, signal: AbortSignal): Promise<number> {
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
  let [previous, troubleSince] = [undefined as FleetView | undefined, Number.POSITIVE_INFINITY]
  while (!signal.aborted) {
    const shown = view()
    if (output === 'text') show(shown)
    else await printChange(output, shown, previous)
    previous = shown
    const now = fleet.clock.mono()
    troubleSince = codeOf(shown) === EXIT_TROUBLE ? Math.min(troubleSince, now) : Infinity
    if (exitCode && now - troubleSince >= SETTLE_MS) return EXIT_TROUBLE
    if (exitCode && codeOf(shown) === 0 && shown.clusters.every(({ complete }) => complete))
      return 0
    await fleet.clock.sleep(WATCH_MS, signal).catch(() => undefined)
  }
  if (!exitCode) return 0
  throw new DroverError('Aborted', 'stopped watching before the rollouts ended', { retry: 'never' })
}

/** A terminal is redrawn in place. Any other output gets a line for each cluster that changes. */
export function openFleetScreen(): (view: FleetView, notes?: readonly string[]) => void {
  const draw = openFrames(process.stdout, process.env)
  let printed = new Set<string>()
  return (view, notes = []) => {
    if (isLive(process.stdout, process.env))
      return draw((format) => [
        ...notes,
        ...drawSummary(view, format),
        '',
        ...drawFleet(view, format),
      ])
    const rows = view.clusters.map((row) => stripControlCharacters(cellsOf(row).join('  ')).trim())
    const lines = [...notes.filter(Boolean), ...rows]
    printLines(lines.filter((row) => !printed.has(row)).map((row) => `${view.now}  ${row}`))
    printed = new Set(lines)
  }
}

export async function fleetView(line: CommandLine, signal: AbortSignal): Promise<number> {
  const [output, port] = [outputFormat(line), portOf(line)]
  const { fleet, polling, view } = await followFleet(line, signal, false)
  const pages = {
    clock: fleet.clock,
    names: fleet.members.map(({ name }) => name),
    view,
    async follow(cluster: string, ended: AbortSignal) {
      const found = polling.readings().find(({ name }) => name === cluster)?.value?.namespace
      const session = await fleet.sessionOf(cluster, found)
      const options = { settings: session.settings, plans: fleet.plans, cluster, prefixes: session }
      const client = createClient(session.process, { signal: ended })
      return follow(session.process, client, options, ended)
    },
  }
  const server = await servePage(fleetSite(pages, signal), port)
  await printResult(output, { url: server.url }, () => [server.url])
  await whenAborted(signal)
  await server.close()
  return 0
}
