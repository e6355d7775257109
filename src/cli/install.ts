/** `drover install`: shows the changes, asks, writes them and waits. See src/commands/install. */
import { messageOf } from '../base/errors.ts'
import { requireSupportedKubernetes } from '../controller/setup/kubernetes-version.ts'
import { buildText } from '../commands/install/build.ts'
import {
  bundlesOfJobs,
  bundlesOfReplicas,
  deleteBundlesExcept,
} from '../commands/install/bundles.ts'
import { objectChangesText, installConsequences } from '../commands/install/describe.ts'
import { cannotInstall } from '../commands/install/manifest.ts'
import { isDeployment } from '../commands/install/objects.ts'
import {
  exportedObjects,
  type InstallProposal,
  proposeInstallation,
} from '../commands/install/propose.ts'
import {
  requireNoDowngrade,
  requireNoOtherOwner,
  requireRemovableBundle,
  requireServedKinds,
} from '../commands/install/refusals.ts'
import { readLabeledNodes, requireSupportedArchitecture } from '../commands/install/architecture.ts'
import type { Shipped } from '../commands/install/shipped.ts'
import { readSurvey, sucBeside, type Survey } from '../commands/install/survey.ts'
import { waitForLeader } from '../commands/install/wait.ts'
import { dryRunChanges, stopSuc, writeChanges } from '../commands/install/write.ts'
import { type Client, createClient } from '../kube/client/client.ts'
import { DEFAULT_NAMESPACE } from '../commands/view/find-namespace.ts'
import { listReplicasCommand } from '../commands/view/leader.ts'
import { capitalize } from '../commands/view/notices.ts'
import { endSentence } from '../commands/view/terminal-format.ts'
import type { CommandLine } from './command-line.ts'
import { namespaceIn, openSession, type Session } from './connect.ts'
import { type InstallFlags, readInstallFlags } from './install-flags.ts'
import { continueWithoutReader, outputFormat, serialize, serializeObjects } from './output.ts'
import { readShipped } from './shipped.ts'
import { bullets, clusterName, ownTerminal, print, type Terminal } from './terminal.ts'

/** The keys are the values of `outcome` in the JSON output. */
const EXIT_CODES = { Installed: 0, Updated: 0, DryRun: 0, Declined: 1 } as const

interface Context {
  readonly session: Session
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

export async function run(line: CommandLine, signal: AbortSignal): Promise<number> {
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
    const result = await install(session, shipped, request, terminal, signal)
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
  session: Session,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<boolean> {
  const values = { name: session.settings.name }
  const request = readInstallFlags({ positionals: [], values, lists: {}, flags: {} })
  const { outcome } = await install(session, readShipped(), request, terminal, signal)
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

async function install(
  session: Session,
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
  if (!request.allowDowngrade) requireNoDowngrade(shipped.build, survey)
  const installation = proposeInstallation(shipped, survey, request)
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
  const { process, settings, kubectl } = session
  const { changes } = installation
  const suc = sucBeside(survey)
  await writeChanges(
    client,
    changes.filter(({ object }) => !isDeployment(object)),
  )
  for (const controller of suc) await stopSuc(client, process.clock, controller, signal)
  await writeChanges(
    client,
    changes.filter(({ object }) => isDeployment(object)),
  )
  say('Waiting for the controller to become the leader.')
  const advice = [
    `Kubernetes keeps trying. Check its pods with: ${listReplicasCommand(kubectl, settings.namespace)}`,
    ...suc.map(() => 'To return to system-upgrade-controller, see docs/suc-and-rancher.md'),
  ].join('. ')
  const leader = await waitForLeader(
    process,
    client,
    settings,
    {
      timeoutMs: request.timeoutMs,
      onObstacle: ({ message, fix }) =>
        say(...bullets([`${endSentence(capitalize(message))} ${fix}.`])),
      advice,
    },
    signal,
  )
  await deleteOldBundles(installation, context)
  say(`Drover is running. Its leader is pod ${leader}.`)
  if (suc.some(({ replicas }) => replicas > 0)) say(...bullets([SUC_PERMISSIONS]))
  return { ...prepared, outcome: survey.deployment === undefined ? 'Installed' : 'Updated', leader }
}

const SUC_PERMISSIONS =
  "The upgrade pods still have system-upgrade-controller's broad permissions. When all Plans are complete, remove them as docs/suc-and-rancher.md shows."

async function deleteOldBundles(
  { runtime: { bundle } }: InstallProposal,
  { session, client, signal, say }: Context,
): Promise<void> {
  const { namespace } = session.settings
  try {
    await deleteBundlesExcept(client, namespace, [
      ...(bundle === undefined ? [] : [bundle]),
      ...(await bundlesOfReplicas(client, namespace)),
      ...(await bundlesOfJobs(client, namespace)),
    ])
  } catch (error) {
    signal.throwIfAborted()
    say(`Warning: old bundles stay until the next update: ${messageOf(error)}`)
  }
}
