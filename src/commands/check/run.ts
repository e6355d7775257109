/** `drover check`: prints whether the cluster is ready for an upgrade. It only reads. */
import type { Version } from '../../api/releases/version.ts'
import { type CommandLine, UsageError } from '../../cli/command-line.ts'
import { isFleet, openSession, type Session } from '../../cli/connect.ts'
import { EXIT_TROUBLE, outputFormat, serialize } from '../../cli/output.ts'
import { ownTerminal, print, type Terminal } from '../../cli/terminal/terminal.ts'
import { writeStyledLines } from '../../cli/terminal/write-lines.ts'
import { createClient } from '../../kube/client/client.ts'
import { readDescription } from '../install/read-shipped.ts'
import { availableText } from '../../operate/planning/available.ts'
import { readReleaseSource, type ReleaseSource } from '../../operate/planning/release-source.ts'
import { parseWanted, resolveWanted, type Wanted } from '../../operate/planning/wanted.ts'
import { inspectCluster, type Inspection } from './check.ts'
import type { CheckFlag } from './definition.ts'
import { concernFormat } from './draw-concerns.ts'
import { withStepsSaidOnce } from './needs-steps.ts'
import type { CheckResult } from './result.ts'
import { drawCheckScreen } from './screen.ts'
import { checkText } from './text.ts'

const EXIT_CODES = { Ready: 0, Unknown: 1, NotReady: EXIT_TROUBLE } as const

export async function run(line: CommandLine<CheckFlag>, signal: AbortSignal): Promise<number> {
  const given = line.values['to']
  const wanted = given === undefined ? undefined : parseWanted(given)
  if (line.flags['list-images']) return runListImages(line, wanted, signal)
  if (await isFleet(line)) {
    if (line.flags['verbose']) throw new UsageError('flag --verbose works on one cluster at a time')
    const { checkFleet } = await import('./fleet.ts')
    const checkMember = async (member: Session<CheckFlag>): Promise<CheckResult> => {
      const { result } = await checkFor(wanted, member, signal)
      return outputFormat(line) === 'text' ? withStepsSaidOnce(result, member.command) : result
    }
    return checkFleet(line, checkMember, signal)
  }
  const session = await openSession(line, signal)
  try {
    return await check(session, wanted, ownTerminal(), signal)
  } finally {
    session.close()
  }
}

async function runListImages(
  line: CommandLine<CheckFlag>,
  wanted: Wanted | undefined,
  signal: AbortSignal,
): Promise<number> {
  if (wanted === undefined) throw new UsageError('flag --list-images needs --to')
  if (await isFleet(line)) throw new UsageError('flag --list-images works on one cluster at a time')
  const { listImages } = await import('./list-images.ts')
  // A pod has no description of an installation, but then Drover is installed.
  const nodeImage = readDescription()?.baseImage ?? 'node'
  const session = await openSession(line, signal)
  try {
    return await listImages(session, { wanted, nodeImage }, ownTerminal(), signal)
  } finally {
    session.close()
  }
}

export async function check(
  session: Session<CheckFlag>,
  wanted: Wanted | undefined,
  { stdout, env, isInteractive }: Terminal,
  signal: AbortSignal,
): Promise<number> {
  const { output, cluster, command, flags } = session
  const listsVersions = wanted === undefined && output === 'text' && isInteractive
  const [inspection, offers] = await Promise.all([
    checkFor(wanted, session, signal),
    listsVersions ? nextVersions(session, signal) : [],
  ])
  const { result } = inspection
  if (output !== 'text') stdout.write(await serialize(output, result))
  else if (flags['verbose']) print(stdout, checkText(withStepsSaidOnce(result, command), offers))
  else {
    const screen = { ...inspection, cluster, command, offers }
    writeStyledLines(stdout, drawCheckScreen(screen, concernFormat(stdout, env)))
  }
  return EXIT_CODES[result.verdict]
}

const sourceOf = (
  { process, settings }: Session<CheckFlag>,
  signal: AbortSignal,
): Promise<ReleaseSource> => readReleaseSource(createClient(process, { signal }), settings)

async function versionFor(
  wanted: Wanted,
  session: Session<CheckFlag>,
  signal: AbortSignal,
): Promise<Version> {
  if (wanted.is === 'Release') return wanted.version
  const source = await sourceOf(session, signal)
  return (await resolveWanted(wanted, source, session.process, signal)).version
}

async function checkFor(
  wanted: Wanted | undefined,
  session: Session<CheckFlag>,
  signal: AbortSignal,
): Promise<Inspection> {
  const { process, settings, kubectl } = session
  const to = wanted && (await versionFor(wanted, session, signal))
  return inspectCluster(process, settings, { to, kubectl }, signal)
}

async function nextVersions(
  session: Session<CheckFlag>,
  signal: AbortSignal,
): Promise<readonly string[]> {
  // The check itself reports nodes that cannot be read.
  const source = await sourceOf(session, signal).catch(() => undefined)
  if (source === undefined) return []
  const listing = { command: `${session.command} check`, takesSteps: false }
  return availableText(source, listing, session.process, signal)
}
