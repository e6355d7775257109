/**
 * Makes the changes of an installation in an order that can be interrupted anywhere. SUC is stopped
 * last, and the pods of Drover, which stand by until then, take over without this command.
 */
import { bundleIn } from '../../api/pods/bundle.ts'
import { DroverError, messageOf } from '../../base/errors.ts'
import type { Process } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import { formatSpan } from '../../cli/terminal/time-format.ts'
import { findStillRunning } from '../../controller/public/installation.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReplicasCommand } from '../../inspect/view/leader.ts'
import {
  bundlesOfJobs,
  bundlesOfReplicas,
  claimBundle,
  deleteBundlesExcept,
  listBundleParts,
} from './bundles.ts'
import {
  DEPLOYMENT,
  type InstallObject,
  installObjectPath,
  isNamed,
  SUC_NAME,
  unlessMissing,
} from './manifest.ts'
import type { InstallProposal } from './propose.ts'
import { controllerImageOf, templateOf } from './runtime.ts'
import { isSucRunning, sucBeside, type Survey } from './survey.ts'
import { waitForLeader, waitForStandby, type WaitOptions } from './wait.ts'
import { installUnfinished, writeChanges } from './write.ts'

export interface InstallContext extends Omit<WaitOptions, 'advice'> {
  readonly process: Process
  readonly settings: Settings
  readonly kubectl: string
  readonly client: Client
  readonly signal: AbortSignal
  readonly say: (line: string) => void
}

const POLL_MS = 1000

/** Returns the name of the leader's pod. */
export async function performInstallation(
  installation: InstallProposal,
  survey: Survey,
  context: InstallContext,
): Promise<string> {
  const { process, settings, kubectl, client, signal, say } = context
  const checkPods = `Check Drover's pods with: ${listReplicasCommand(kubectl, settings.namespace)}`
  // A bundle that appears later is another command's.
  const earlierParts = await listBundleParts(client, settings.namespace)
  const stored = await writeChanges(client, installation.changes)
  try {
    await claimBundle(client, installation.runtime.configMaps, process.clock.wall())
  } catch (cause) {
    throw installUnfinished(`cannot verify the bundle: ${messageOf(cause)}`, cause)
  }

  if (isSucRunning(survey)) {
    say('Waiting for a pod of Drover to become Ready.')
    const advice = `${SUC_NAME} keeps working. Run this command again, or delete Drover: if its pods start, they take over as soon as ${SUC_NAME} is scaled to 0. ${checkPods}`
    await waitForStandby(process, client, settings, { ...context, advice }, signal)
    say(`Stopping ${SUC_NAME}.`)
  }
  const hasSuc = sucBeside(survey).length > 0
  if (hasSuc) await stopSuc(survey, context)

  say('Waiting for the controller to become the leader.')
  const wayBack = hasSuc ? `To return to ${SUC_NAME}, see docs/suc-and-rancher.md. ` : ''
  const advice = `Kubernetes keeps trying. ${wayBack}${checkPods}`
  const leader = await waitForLeader(process, client, settings, { ...context, advice }, signal)
  await requireNotReplaced(stored, context)
  await deleteOldBundles(earlierParts, context)
  return leader
}

/** During a rollout, the API server or the kubelet of SUC's pod may be restarting. */
async function stopSuc(survey: Survey, context: InstallContext): Promise<void> {
  const { process, client, signal, timeoutMs } = context
  const { namespace } = survey
  const replaces = sucBeside(survey).map(({ name }) => name)
  const unscaled = new Set(sucBeside(survey).filter(({ replicas }) => replicas > 0))
  const deadline = process.clock.mono() + timeoutMs
  for (;;) {
    const problem = await attempt().catch(messageOf)
    signal.throwIfAborted()
    if (problem === undefined) return
    if (process.clock.mono() >= deadline)
      throw new DroverError(
        'InstallUnfinished',
        `${SUC_NAME} has not stopped after ${formatSpan(timeoutMs)}: ${problem}`,
        {
          retry: 'never',
          hint: "Drover takes over once it has. If the pod's node is down, delete the pod with --force",
        },
      )
    await process.clock.sleep(POLL_MS, signal)
  }

  async function attempt(): Promise<string | undefined> {
    for (const suc of unscaled) {
      const scale = `/apis/apps/v1/namespaces/${namespace}/deployments/${suc.name}/scale`
      await unlessMissing(client.mergePatch(scale, { spec: { replicas: 0 } }))
      unscaled.delete(suc)
    }
    const running = await findStillRunning(client, { namespace, replaces })
    return running && `${running} still runs`
  }
}

/** Of two commands that run at once, the one that writes the Deployment last wins. */
async function requireNotReplaced(
  stored: readonly InstallObject[],
  { client }: InstallContext,
): Promise<void> {
  const own = stored.find((object) => isNamed(object, 'Deployment', DEPLOYMENT))
  if (own === undefined) return
  const codeOf = (deployment: object): string | undefined =>
    bundleIn(templateOf(deployment)?.spec)?.checksum ?? controllerImageOf(templateOf(deployment))
  if (codeOf(await client.get(installObjectPath(own))) === codeOf(own)) return
  throw new DroverError('InstallUnfinished', 'another build of Drover was installed meanwhile', {
    retry: 'never',
    hint: 'To replace it, run this command again',
  })
}

async function deleteOldBundles(
  parts: readonly InstallObject[],
  { settings: { namespace }, client, signal, say }: InstallContext,
): Promise<void> {
  try {
    await deleteBundlesExcept(client, parts, [
      ...(await bundlesOfReplicas(client, namespace)),
      ...(await bundlesOfJobs(client, namespace)),
    ])
  } catch (error) {
    signal.throwIfAborted()
    say(`Warning: old bundles stay until the next update: ${messageOf(error)}`)
  }
}
