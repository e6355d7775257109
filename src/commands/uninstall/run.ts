/**
 * `drover uninstall`: stops the controller and removes what Drover has written, before its objects
 * are deleted.
 */
import { hostname } from 'node:os'
import { inNamespace, shellCommand } from '../../base/shell.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { openSession, type Session } from '../../cli/connect.ts'
import { durationOf } from '../../cli/flag-values.ts'
import { continueWithoutReader, printResult } from '../../cli/output.ts'
import {
  bullets,
  clusterName,
  ownTerminal,
  print,
  type Terminal,
} from '../../cli/terminal/terminal.ts'
import { uninstall } from '../../controller/public/installation.ts'
import { type Client, createClient } from '../../kube/client/client.ts'
import { readControllersIn } from '../install/controllers.ts'
import { readShipped } from '../install/read-shipped.ts'
import type { Shipped } from '../install/shipped.ts'
import { readSurvey } from '../install/survey.ts'
import { listPlans } from '../../inspect/cluster/read.ts'
import { unfinishedStepsText } from '../../operate/planning/describe-path.ts'
import type { UninstallFlag } from './definition.ts'
import { hasOnlyStoodBy, proposeRemoval, type Removal, removeInstallation } from './remove.ts'

/** Returns exit code 0, or 1 when the user declines or something could not be released. */
export async function run(line: CommandLine<UninstallFlag>, signal: AbortSignal): Promise<number> {
  continueWithoutReader()
  const session = await openSession(line, signal)
  try {
    return await uninstallController(session, readShipped, ownTerminal(), signal)
  } finally {
    session.close()
  }
}

/** @param loadShipped needed only with `--delete`; the controller's pod has no such files */
export async function uninstallController(
  session: Session<UninstallFlag>,
  loadShipped: () => Shipped,
  terminal: Terminal,
  signal: AbortSignal,
): Promise<number> {
  const { settings, flags, values, output } = session
  const say = (...lines: readonly string[]): void =>
    print(output === 'text' ? terminal.stdout : terminal.stderr, lines)
  const timeoutMs = flags['now'] === true ? 0 : durationOf('timeout', values['timeout'] ?? '15m')
  const client = createClient(session.process, { signal })
  let removal: Removal | undefined
  if (flags['delete']) {
    const shipped = loadShipped()
    const survey = await readSurvey(client, shipped, settings.namespace)
    removal = proposeRemoval(shipped, survey, settings)
  }
  // The cleanup reports Plans that cannot be read.
  say(...unfinishedStepsText(await listPlans(client, settings.namespace).catch(() => [])))
  // Without --delete, scripts and Helm's hook have never been asked.
  if (!flags['yes'] && (terminal.isInteractive || removal !== undefined)) {
    say(...confirmationOf(session, removal), '')
    if (!(await terminal.confirm(signal))) {
      say('Nothing was changed.')
      return 1
    }
  }
  let cleanup: object = { done: [], left: [] }
  const own = { ...session.process, name: `drover-uninstall_${hostname()}_${process.pid}` }
  const options = {
    timeoutMs,
    keepFailures: flags['keep-failures'] === true,
    say,
    cleaned(result: object) {
      cleanup = result
    },
  }
  const needsCleanup = removal === undefined || !(await hasOnlyStoodBy(client, settings.namespace))
  const complete = needsCleanup ? await uninstall(own, settings, options, signal) : true
  const removed =
    complete && removal && (await removeInstallation(client, settings.namespace, removal))
  if (removed)
    say(
      ...removed.deleted.map((name) => `${name}: deleted`),
      ...removed.kept.map((what) => `kept: ${what}`),
    )
  else if (removal !== undefined) say('Nothing was deleted, because the cleanup is incomplete.')
  if (complete) say(...(await stoppedSucText(client, session)))
  await printResult(output, { complete, ...cleanup, ...removed }, () => [])
  return complete ? 0 : 1
}

async function stoppedSucText(
  client: Client,
  { settings, kubectl }: Session<UninstallFlag>,
): Promise<string[]> {
  const { namespace } = settings
  // The uninstall has succeeded, and did not need this permission.
  const controllers = await readControllersIn(client, namespace).catch(() => [])
  return controllers
    .filter(({ program, replicas }) => program === 'SUC' && replicas === 0)
    .flatMap(({ name }) => [
      `Deployment ${name} is still scaled to 0, so nothing runs the Plans. To start it, restore any permissions that you removed, and run:`,
      `  ${shellCommand(inNamespace(kubectl, namespace), ['scale', 'deployment', name], { '--replicas=1': true })}`,
    ])
}

function confirmationOf(session: Session<UninstallFlag>, removal: Removal | undefined): string[] {
  const { settings, flags } = session
  return [
    `Uninstall Drover from ${clusterName(session)}, in namespace ${settings.namespace}:`,
    ...bullets([
      flags['now']
        ? 'The controller stops now. Running upgrades continue, but are not verified.'
        : 'The controller stops when the running upgrades have finished.',
      "Drover's cordons and Jobs are removed, and so is what it has recorded about rollouts.",
      ...(removal === undefined
        ? []
        : [
            "Drover's Deployments, settings, permissions and optional parts are deleted.",
            ...removal.kept.map((what) => `Kept: ${what}.`),
          ]),
      'Your Plans and RolloutPolicies stay, with their CRDs and the namespace.',
    ]),
  ]
}
