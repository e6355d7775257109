/** `drover version`. */
import { join } from 'node:path'
import { withDeadline } from '../../base/abort.ts'
import { systemClock } from '../../base/clock.ts'
import { manualFolders } from '../../base/executable.ts'
import { stripControlCharacters } from '../../base/plain-text.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { findManual, NO_MANUAL } from '../../cli/manual.ts'
import { outputFormat, printResult } from '../../cli/output.ts'
import { type Build, buildText } from '../install/build.ts'
import { readBuild } from '../install/read-shipped.ts'
import type { ControllerBuild } from './controller-build.ts'
import type { VersionFlag } from './definition.ts'

const CLUSTER_MS = 2_000

export async function run(line: CommandLine<VersionFlag>, signal: AbortSignal): Promise<number> {
  const format = outputFormat(line)
  const isOneLine = line.flags['short'] === true
  const controller =
    isOneLine || line.flags['client'] ? undefined : await tryController(line, signal)
  const own = readBuild()
  const folder = findManual(manualFolders())
  const manual = folder && join(folder, 'docs')
  await printResult(format, { ...own, controller, manual }, () => [
    `drover ${own.version}`,
    ...(isOneLine ? [] : details(own, controller, manual)),
  ])
  return 0
}

/** The command must also work without a cluster, so no error is reported. */
const tryController = (
  line: CommandLine<VersionFlag>,
  signal: AbortSignal,
): Promise<ControllerBuild | undefined> =>
  withDeadline(systemClock, CLUSTER_MS, signal, async (limited) =>
    (await import('./controller-build.ts')).readControllerBuild(line, CLUSTER_MS, limited),
  ).catch(() => undefined)

const details = (
  own: Build,
  controller: ControllerBuild | undefined,
  manual: string | undefined,
): string[] => [
  `Command:    ${buildText(own)}${own.commit === undefined ? ' (commit unknown)' : ''}`,
  ...(controller === undefined ? [] : [`Controller: ${controllerText(controller)}`]),
  `Manual:     ${manual ?? NO_MANUAL}`,
]

const controllerText = ({ build, image }: ControllerBuild): string =>
  stripControlCharacters(build === undefined ? `image ${image}` : buildText(build))
