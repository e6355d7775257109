/** The contents of the file that `drover report --bundle` writes. Its layout is not stable. */
import { bundleIn } from '../../../api/pods/bundle.ts'
import { formatTime } from '../../../base/clock.ts'
import type { Json, JsonObject } from '../../../base/json.ts'
import { lastErrorOf } from '../../../base/log-excerpt.ts'
import { createTextMask, MASK } from '../../../base/mask-text.ts'
import type { Process } from '../../../base/process.ts'
import type { Settings } from '../../../base/settings.ts'
import { planView } from '../../../controller/public/reads.ts'
import { leasePath } from '../../../kube/client/lease.ts'
import type { Pod } from '../../../kube/objects/types.ts'
import { listRollouts } from '../../history/list.ts'
import { type Build, buildOf } from '../../install/build.ts'
import { controllerImageOf } from '../../install/runtime.ts'
import { mapStrings, maskFields, stringsAt } from './mask-fields.ts'
import { readReportedObjects } from './objects.ts'
import { readReportedLogs, type ReportedLog } from './pod-logs.ts'
import { type BugReportReader, createBugReportReader } from './reader.ts'
import { readSecretValues, secretPartsOf } from './secret-values.ts'
import { fitSection, lastLinesThatFit } from './size.ts'

const CONTROLLER_LOGS = { pods: 4, lines: 1000 }
const JOB_LOGS = { pods: 20, lines: 300 }

/** Where objects keep what a Job has printed. */
const JOB_OUTPUT = /\.(?:log|terminated\.message)$/

export interface BugReport extends JsonObject {
  readonly missing: readonly string[]
}

type Contents = Awaited<ReturnType<typeof readContents>>
type Sections = Readonly<Record<string, readonly Json[]>>

export async function collectBugReport(
  { process, settings }: { readonly process: Process; readonly settings: Settings },
  command: Build,
  signal: AbortSignal,
): Promise<BugReport> {
  const { namespace } = settings
  const reader = createBugReportReader(process, namespace, signal)
  const { missing } = reader
  const { sections, maskText } = maskContents(await readContents(reader, settings), missing)
  const fitted = Object.entries(sections).map(
    ([name, items]) => [name, fitSection(name, items, missing)] as const,
  )
  return {
    now: formatTime(process.clock.wall()),
    namespace,
    command: { ...command },
    missing: fitSection('missing', missing.map(maskText).toSorted(), []),
    ...Object.fromEntries(fitted),
  }
}

async function readContents(reader: BugReportReader, { namespace, name }: Settings) {
  const [{ nodeViews: nodes, hasReadPlans, ...objects }, lease] = await Promise.all([
    readReportedObjects(reader),
    reader.read('the Lease', (client) => client.get(leasePath(namespace, name))),
  ])
  const { controllerPods, jobPods, policies } = objects
  if (controllerPods.length === 0)
    reader.missing.push('found no pod of the controller, so its build and log are unknown')
  const [jobSecrets, otherSecrets, controllerLogs, jobLogs] = await Promise.all([
    readSecretValues(reader, [objects.plans, objects.jobs, jobPods] as Json),
    readSecretValues(reader, [policies, controllerPods] as Json),
    readReportedLogs(reader, controllerPods, CONTROLLER_LOGS),
    readReportedLogs(reader, jobPods, JOB_LOGS),
  ])
  const plans = objects.plans.flatMap((raw) => planView(raw) ?? [])
  const { rollouts, notes } = listRollouts({ namespace, plans, nodes })
  reader.missing.push(...notes)
  const sections: Record<string, readonly object[]> = {
    controller: controllerPods.map(buildOfPod),
    leases: lease === undefined ? [] : [lease],
    rollouts,
    ...objects,
  }
  return {
    sections: sections as Sections,
    controllerLogs,
    jobLogs,
    secrets: [...jobSecrets.values, ...otherSecrets.values],
    canMaskJobOutput: hasReadPlans && jobSecrets.unknown.length === 0,
    names: new Set([namespace, name, ...[...plans, ...nodes].map((view) => view.name)]),
  }
}

/** The build is known only for a bundle. An image can hold any build. */
const buildOfPod = (pod: Pod) => ({
  pod: pod.metadata?.name,
  image: controllerImageOf(pod) ?? pod.spec?.containers[0]?.image,
  build: bundleIn(pod.spec) && buildOf(pod),
})

function maskContents(contents: Contents, missing: string[]) {
  const { controllerLogs, jobLogs, canMaskJobOutput, names } = contents
  const secrets = new Set(contents.secrets)
  const objects = maskFields(contents.sections, (value, isSensitive) => {
    for (const part of secretPartsOf(value, isSensitive)) if (!names.has(part)) secrets.add(part)
  })
  if (!canMaskJobOutput) {
    missing.push('left out what the Jobs have printed, because their Secrets cannot be read')
    // Messages and events quote the last error.
    const outputs = [...stringsAt(JOB_OUTPUT, objects), ...jobLogs.map(({ text }) => text)]
    for (const part of outputs.flatMap((log) => secretPartsOf(lastErrorOf(log), true)))
      if (!names.has(part)) secrets.add(part)
  }
  const maskText = createTextMask(secrets)
  const maskString = (text: string, path: readonly string[]): string =>
    !canMaskJobOutput && JOB_OUTPUT.test(path.join('.')) ? MASK : maskText(text)
  const maskLog = ({ text, ...source }: ReportedLog) => ({
    ...source,
    lines: lastLinesThatFit(maskText(text)),
  })
  const sections: Sections = {
    ...(mapStrings(objects, maskString) as Sections),
    controllerLogs: controllerLogs.map(maskLog),
    jobLogs: canMaskJobOutput ? jobLogs.map(maskLog) : [],
  }
  return { sections, maskText }
}
