/** Checks whether a cluster is ready for an upgrade. It sends only GET requests. */
import { DroverError } from '../../base/errors.ts'
import type { JsonObject } from '../../base/json.ts'
import type { Process } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import { requireSupportedKubernetes } from '../../controller/public/installation.ts'
import { nodeView, STATIC_PODS, staticPodView } from '../../controller/public/reads.ts'
import { isForbidden } from '../../kube/client/api-error.ts'
import { type Client, createClient } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import { amountsOf, type Resources } from '../../kube/objects/placement.ts'
import type { Node } from '../../kube/objects/types.ts'
import type { NodeView } from '../../rollout/public/state.ts'
import { readAssumedSettings } from '../../inspect/cluster/assumed-settings.ts'
import { attempt, failureOf, ifAbsent, valuesOf } from '../../inspect/cluster/attempt.ts'
import { listNodes, listPlans, listPolicies } from '../../inspect/cluster/read.ts'
import { clusterStateOf } from '../../inspect/cluster/state.ts'
import {
  type CheckedUpgrade,
  type CheckOptions,
  plannedUpgrade,
  versionsOf,
} from '../../operate/planning/checked-upgrade.ts'
import { recordedRollouts } from '../../inspect/view/current-rollout.ts'
import { checkCharts } from './add-ons.ts'
import { checkCrds } from './bundled-crds.ts'
import { checkCertificates } from './certificates.ts'
import { checkDrains } from './drains.ts'
import { checkEndOfLife } from './end-of-life.ts'
import { checkEtcd, checkSnapshot } from './etcd.ts'
import { checkHealth } from './health.ts'
import { checkHelmReleases } from './helm-releases.ts'
import { checkNodes, pressuresOf } from './nodes.ts'
import { checkPlans } from './plans.ts'
import { checkPolicies } from './policies.ts'
import { checkProtection } from './protection.ts'
import { checkRemovedApis } from './removed-apis.ts'
import type {
  CheckName,
  CheckOutcome,
  CheckProblem,
  CheckResult,
  Finding,
  Severity,
} from './result.ts'
import { checkCgroups, checkRisks } from './risks.ts'
import { checkRollback } from './rollback.ts'
import { checkSqliteBackup, hasDatastoreEndpoint } from './sqlite.ts'
import { mergedOutcome, stepsOf } from './steps.ts'
import { checkSkew, checkVersionPath } from './versions.ts'
import { wayBackOf } from './way-back.ts'

/** `/version` needs no etcd, so a healthy API server answers at once. */
const CONTACT_TIMEOUT_MS = 10_000

/** The result, and what its screen says beyond the JSON. */
export interface Inspection {
  readonly result: CheckResult
  readonly nodes: readonly NodeView[]
  readonly isBeforeInstall: boolean
  /** The defaults of `drover install` were not assumed. */
  readonly mayBeSuc?: boolean
  /** No node needs the target. */
  readonly isUpToDate: boolean
}

export const checkCluster = async (
  process: Process,
  settings: Settings,
  options: CheckOptions,
  signal: AbortSignal,
): Promise<CheckResult> => (await inspectCluster(process, settings, options, signal)).result

/**
 * A read that fails ends only the checks that need it.
 * @throws when the API server is unreachable or rejects the credentials, or the signal's reason
 */
export async function inspectCluster(
  process: Process,
  settings: Settings,
  options: CheckOptions,
  signal: AbortSignal,
): Promise<Inspection> {
  const client = createClient(process, { signal })
  const unsupported = await contact(client, signal)
  // Alone and first: beside the pods of a large cluster, the memory for both would add up.
  const helm = await checkHelmReleases(client, options.to, process.clock)
  const independent = Promise.all([
    checkCharts(client, process.clock),
    checkRemovedApis(client, options.to),
  ])
  const assumed = await readAssumedSettings(client, settings)
  const isBeforeInstall = assumed.controller !== 'Drover'
  const isDefaultKnown = assumed.unread === undefined
  const { cluster, nodes, pressures, allocatable, withEndpoint, staticPods, unread } =
    await readState(process, client, assumed.settings)
  const upgrade =
    nodes.is === 'Ok' && nodes.value.length > 0 ? plannedUpgrade(cluster, options) : undefined
  const withNodes = async (
    check: (of: CheckedUpgrade) => CheckOutcome | Promise<CheckOutcome>,
  ): Promise<CheckOutcome> =>
    upgrade === undefined
      ? { notChecked: failureOf(nodes) ?? 'the cluster has no nodes' }
      : check(upgrade)
  const steps = upgrade === undefined ? [] : stepsOf(upgrade, cluster, options)
  const forEachStep = (check: (of: CheckedUpgrade) => CheckOutcome): Promise<CheckOutcome> =>
    withNodes(() => mergedOutcome(steps.map(check)))
  const protection = await checkProtection(client, upgrade, { isDefaultKnown, isBeforeInstall })
  const [version, snapshot, drain, crds, workloads, certs, [charts, apis]] = await Promise.all([
    forEachStep((of) => checkVersionPath(of, cluster.plans)),
    withNodes((of) => checkSqliteBackup(of, withEndpoint) ?? checkSnapshot(client, of)),
    withNodes((of) => checkDrains(client, of, allocatable, protection.facts)),
    independent.then(([charts]) =>
      checkCrds(client, process.clock, steps, charts.failed, options.kubectl),
    ),
    checkHealth(client, cluster),
    withNodes((of) => checkCertificates(client, of)),
    independent,
  ])
  signal.throwIfAborted()
  const history = recordedRollouts(cluster.plans, cluster.nodes)
  const wayBack = upgrade && wayBackOf(upgrade, charts.names)
  const rollback = upgrade && checkRollback(upgrade, wayBack, assumed.unread, isBeforeInstall)
  const {
    findings: found,
    passed,
    notChecked,
  } = collect({
    version: { ...version, problems: [...unsupported, ...(version.problems ?? [])] },
    skew: await forEachStep(checkSkew),
    etcd: await withNodes((of) => checkEtcd(of, steps, staticPods)),
    snapshot,
    rollback: rollback ?? {},
    nodes: await withNodes((of) => checkNodes(of, pressures)),
    cgroups: upgrade === undefined ? {} : checkCgroups(upgrade),
    risks: await withNodes(() => checkRisks(steps, charts.names, history, options)),
    drain,
    protection,
    charts,
    crds,
    helm,
    workloads,
    apis,
    plans: await withNodes((of) => ({ ...checkPlans(cluster.plans, of), notChecked: unread })),
    policies: upgrade === undefined ? {} : checkPolicies(upgrade, isDefaultKnown),
    support: upgrade === undefined ? {} : checkEndOfLife(upgrade),
    certs,
  })
  const findings = options.isRollback === true ? forRollback(found) : found
  const [distribution, another] = new Set(
    versionsOf(cluster.nodes).map((running) => running.distribution),
  )
  const hasErrors = findings.some(({ severity }) => severity === 'error')
  const result: CheckResult = {
    verdict: hasErrors ? 'NotReady' : upgrade === undefined ? 'Unknown' : 'Ready',
    ...(options.to === undefined ? {} : { target: options.to.text }),
    ...(distribution === undefined || another !== undefined ? {} : { distribution }),
    findings,
    passed,
    notChecked,
    rollback: rollback?.statements ?? [],
    wayBack,
    protection: protection.statement,
  }
  const isUpToDate = options.to !== undefined && upgrade?.pending.size === 0
  const mayBeSuc = assumed.controller === 'Suc'
  return { result, nodes: cluster.nodes, isBeforeInstall, mayBeSuc, isUpToDate }
}

/** The first request, which ends the check if the API server cannot be used at all. */
async function contact(client: Client, signal: AbortSignal): Promise<readonly CheckProblem[]> {
  const impatient: Client = {
    ...client,
    get: (path) => client.get(path, { timeoutMs: CONTACT_TIMEOUT_MS, retries: 1 }),
  }
  try {
    await requireSupportedKubernetes(impatient, signal)
  } catch (error) {
    if (error instanceof DroverError && error.code === 'UnsupportedKubernetes') {
      const fix = 'Upgrade without Drover until the cluster runs a supported version.'
      return [{ code: 'UnsupportedKubernetes', severity: 'error', message: error.message, fix }]
    }
    if (!isForbidden(error)) throw error
  }
  return []
}

/** Reads what the guards need. Without their CRDs, there are no Plans and no policies. */
async function readState({ clock }: Process, client: Client, settings: Settings) {
  const pressures = new Map<string, readonly string[]>()
  const allocatable = new Map<string, Resources>()
  const withEndpoint = new Set<string>()
  const reduceNode = (raw: JsonObject) => {
    const view = nodeView(raw)
    if (view === undefined) return undefined
    pressures.set(view.name, pressuresOf(raw))
    const resources = (raw as Node).status?.allocatable
    if (resources !== undefined) allocatable.set(view.name, amountsOf(resources))
    if (hasDatastoreEndpoint(raw)) withEndpoint.add(view.name)
    return view
  }
  const [nodes, staticPods, plans, policies] = await Promise.all([
    attempt('nodes', listNodes(client, reduceNode)),
    attempt(
      'the pods of the control plane',
      listReduced(client, STATIC_PODS.path, staticPodView, { query: STATIC_PODS.queryAll }),
    ),
    attempt('Plans', ifAbsent(listPlans(client, settings.namespace), [])),
    attempt('RolloutPolicies', listPolicies(client, settings.namespace)),
  ])
  const cluster = clusterStateOf({
    settings,
    now: { wall: clock.wall(), mono: clock.mono() },
    plans: valuesOf(plans),
    policies: valuesOf(policies),
    nodes: valuesOf(nodes),
    staticPods: valuesOf(staticPods),
  })
  const unread = failureOf(plans, policies)
  return { cluster, nodes, pressures, allocatable, withEndpoint, staticPods, unread }
}

const RANK: Readonly<Record<Severity, number>> = { error: 0, warning: 1, info: 2 }

/** The bad release often causes these, and the controller waits for them by itself. */
const AWAITED: ReadonlySet<Finding['code']> = new Set([
  'NodeNotReady',
  'NodePressure',
  'EtcdQuorum',
  'ControlPlaneAway',
])

/** The advice for these is to repair first what the rollback is meant to repair. */
const EXPECTED: ReadonlySet<Finding['code']> = new Set([
  'ChartFailed',
  'ChartNotInstalled',
  'ClusterDegraded',
  'UpgradeInProgress',
  'NodeFailed',
])

const forRollback = (findings: readonly Finding[]): readonly Finding[] =>
  findings
    .filter(({ code }) => !EXPECTED.has(code))
    // A rollback has no choice of release.
    .filter(({ code }) => code !== 'EndOfLife' && code !== 'ReleaseFailedBefore')
    .map(
      (finding): Finding =>
        AWAITED.has(finding.code) ? { ...finding, severity: 'warning' } : finding,
    )
    .toSorted((a, b) => RANK[a.severity] - RANK[b.severity])

function collect(
  outcomes: Readonly<Record<CheckName, CheckOutcome>>,
): Pick<CheckResult, 'findings' | 'passed' | 'notChecked'> {
  const all = Object.entries(outcomes) as [CheckName, CheckOutcome][]
  return {
    findings: all
      .flatMap(([check, { problems = [] }]) => problems.map((problem) => ({ check, ...problem })))
      .toSorted((a, b) => RANK[a.severity] - RANK[b.severity]),
    passed: all.flatMap(([check, { problems = [], passed, notChecked }]) =>
      passed === undefined ||
      notChecked !== undefined ||
      problems.some(({ severity }) => severity !== 'info')
        ? []
        : [{ check, message: passed }],
    ),
    notChecked: all.flatMap(([check, { notChecked }]) =>
      notChecked === undefined ? [] : [{ check, message: notChecked }],
    ),
  }
}
