/** `drover install`: shows the changes, asks, writes them and waits. */
import type { CommandLine } from '../../cli/command-line.ts'
import { namespaceIn, openSession, type Session } from '../../cli/connect.ts'
import { DEFAULT_NAMESPACE } from '../../cli/find-namespace.ts'
import {
  continueWithoutReader,
  outputFormat,
  serialize,
  serializeObjects,
} from '../../cli/output.ts'
import { endSentence } from '../../cli/terminal/format.ts'
import {
  bullets,
  clusterName,
  ownTerminal,
  print,
  type Terminal,
} from '../../cli/terminal/terminal.ts'
import { requireSupportedKubernetes } from '../../controller/public/installation.ts'
import { type Client, createClient } from '../../kube/client/client.ts'
import { capitalize } from '../../inspect/view/notices.ts'
import { readLabeledNodes, requireSupportedArchitecture } from './architecture.ts'
import { buildText } from './build.ts'
import type { InstallFlag } from './definition.ts'
import { installConsequences, objectChangesText } from './describe.ts'
import { type InstallFlags, readInstallFlags } from './flags.ts'
import { cannotInstall } from './manifest.ts'
import { performInstallation } from './perform.ts'
import { exportedObjects, type InstallProposal, proposeInstallation } from './propose.ts'
import { readShipped } from './read-shipped.ts'
import {
  requireFreeRoleNames,
  requireNoDowngrade,
  requireNoOtherOwner,
  requireOwnRolesBound,
  requireRemovableBundle,
  requireSamePlans,
  requireServedKinds,
} from './refusals.ts'
import type { Shipped } from './shipped.ts'
import { isSucRunning, readSurvey, type Survey } from './survey.ts'
import { dryRunChanges } from './write.ts'

/** The keys are the values of `outcome` in the JSON output. */
const EXIT_CODES = { Installed: 0, Updated: 0, DryRun: 0, Declined: 1 } as const

interface Context {
  readonly session: Session<InstallFlag>
  readonly shipped: Shipped
  readonly request: InstallFlags
  readonly client: Client
  readonly signal: AbortSignal
  readonly say: (...lines: readonly string[]) => void
}

interface Prepared {
  readonly survey: Survey
  readonly installation: InstallProposal
}

interface Result extends Prepared {
  readonly outcome: keyof typeof EXIT_CODES
  readonly leader?: string
}

export async function run(line: CommandLine<InstallFlag>, signal: AbortSignal): Promise<number> {
  const request = readInstallFlags(line)
  const shipped = readShipped()
  if (line.flags['export']) {
    const objects = exportedObjects(shipped, namespaceIn(line) ?? DEFAULT_NAMESPACE, request)
    const format = outputFormat(line) === 'json' ? 'json' : 'yaml'
    process.stdout.write(await serializeObjects(format, objects))
    return 0
  }
  continueWithoutReader()
  const session = await openSession(line, signal)
  try {
    const terminal = ownTerminal()
    const result = await installController(session, shipped, request, terminal, signal)
    if (session.output !== 'text')
      terminal.stdout.write(await serialize(session.output, dataOf(result, shipped)))
    else if (result.outcome === 'Installed')
      print(terminal.stdout, [`To upgrade the cluster, run: ${session.command} upgrade`])
    return EXIT_CODES[result.outcome]
  } finally {
    session.close()
  }
}

/** For `drover upgrade`. Returns false if the user declines. */
export async function offerInstallation(
  session: Session<InstallFlag>,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<boolean> {
  const values = { name: session.settings.name }
  const request = readInstallFlags({ positionals: [], values, lists: {}, flags: {} })
  const { outcome } = await installController(session, readShipped(), request, terminal, signal)
  return outcome !== 'Declined'
}

const dataOf = ({ outcome, leader, survey, installation }: Result, { build }: Shipped): object => ({
  outcome,
  namespace: survey.namespace,
  build,
  image: installation.runtime.image,
  leader,
  objects: installation.changes.map(({ action, object: { kind, metadata } }) => ({
    action,
    kind,
    namespace: metadata.namespace,
    name: metadata.name,
  })),
  keptFields: installation.keptFields,
})

export async function installController(
  session: Session<InstallFlag>,
  shipped: Shipped,
  request: InstallFlags,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<Result> {
  const { flags, output } = session
  const client = createClient(session.process, { signal })
  const text = output === 'text' ? terminal.stdout : terminal.stderr
  const say: Context['say'] = (...lines) => print(text, lines)
  const context = { session, shipped, request, client, signal, say }
  await requireSupportedKubernetes(client, signal)
  await requireServedKinds(client, shipped, request.addParts)
  const shown = await prepare(context)
  await dryRunChanges(client, shown.installation.changes)
  say(...confirmationOf(shown, context), '')
  if (flags['dry-run']) {
    say('Dry run. Nothing was changed.')
    return { ...shown, outcome: 'DryRun' }
  }
  if (flags['yes']) return carryOut(shown, context)
  // The question may be on the screen for hours, while somebody edits the settings.
  if (await terminal.confirm(signal)) return carryOut(await prepareAgain(shown, context), context)
  say('Nothing was changed.')
  return { ...shown, outcome: 'Declined' }
}

async function prepare({ session, shipped, request, client }: Context): Promise<Prepared> {
  const survey = await readSurvey(client, shipped, session.settings.namespace)
  requireNoOtherOwner(survey)
  requireSamePlans(survey)
  if (!request.allowDowngrade) requireNoDowngrade(shipped.build, survey)
  const installation = proposeInstallation(shipped, survey, request)
  if (!request.forceConflicts) requireFreeRoleNames(installation, survey)
  requireOwnRolesBound(installation)
  requireRemovableBundle(installation, survey, session)
  requireSupportedArchitecture(shipped, installation, await readLabeledNodes(client))
  return { survey, installation }
}

async function prepareAgain(shown: Prepared, context: Context): Promise<Prepared> {
  const current = await prepare(context)
  if (confirmationOf(current, context).join() === confirmationOf(shown, context).join())
    return current
  throw cannotInstall(
    'the cluster has changed since the changes were shown',
    'Nothing was written. Run the command again',
  )
}

function confirmationOf(
  { survey, installation }: Prepared,
  { session, shipped, request }: Context,
): string[] {
  const verb = survey.deployment === undefined ? 'Install' : 'Update to'
  return [
    `${verb} Drover ${buildText(shipped.build)} in ${clusterName(session)}, in namespace ${survey.namespace}:`,
    ...objectChangesText(installation, survey),
    '',
    ...bullets(installConsequences(installation, survey, request)),
  ]
}

async function carryOut(prepared: Prepared, context: Context): Promise<Result> {
  const { survey, installation } = prepared
  const { session, request, client, signal, say } = context
  const leader = await performInstallation(installation, survey, {
    ...session,
    client,
    signal,
    say,
    timeoutMs: request.timeoutMs,
    onObstacle: ({ message, fix }) =>
      say(...bullets([`${endSentence(capitalize(message))} ${fix}.`])),
  })
  say(`Drover is running. Its leader is pod ${leader}.`)
  if (isSucRunning(survey)) say(...bullets([SUC_PERMISSIONS]))
  return { ...prepared, outcome: survey.deployment === undefined ? 'Installed' : 'Updated', leader }
}

const SUC_PERMISSIONS =
  "The upgrade pods still have system-upgrade-controller's broad permissions. When all Plans are complete, remove them as docs/suc-and-rancher.md shows. Do not delete its whole manifest, which includes the namespace and the settings."
