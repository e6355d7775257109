/** `drover version`. */
import { withDeadline } from '../base/abort.ts'
import { systemClock } from '../base/clock.ts'
import { stripControlCharacters } from '../base/plain-text.ts'
import { VERSION } from '../base/version.ts'
import { type Build, buildText } from '../commands/install/build.ts'
import type { CommandLine } from './command-line.ts'
import type { ControllerBuild } from './controller-build.ts'
import { outputFormat, printResult } from './output.ts'
import { readDescription } from './shipped.ts'

const CLUSTER_MS = 2_000

export async function run(line: CommandLine, signal: AbortSignal): Promise<number> {
  const format = outputFormat(line)
  const controller = line.flags['client'] ? undefined : await tryController(line, signal)
  const commit = controller && readDescription()?.build.commit
  const own = { version: VERSION, ...(commit && { commit }) }
  await printResult(format, { ...own, controller }, () => [
    `drover ${VERSION}`,
    ...(controller === undefined ? [] : comparison(own, controller)),
  ])
  return 0
}

/** The command must also work without a cluster, so no error is reported. */
const tryController = (
  line: CommandLine,
  signal: AbortSignal,
): Promise<ControllerBuild | undefined> =>
  withDeadline(systemClock, CLUSTER_MS, signal, async (limited) =>
    (await import('./controller-build.ts')).readControllerBuild(line, CLUSTER_MS, limited),
  ).catch(() => undefined)

const comparison = (own: Build, { build, image }: ControllerBuild): string[] => [
  `Command:    ${buildText(own)}`,
  stripControlCharacters(
    `Controller: ${build === undefined ? `image ${image}` : buildText(build)}`,
  ),
]
