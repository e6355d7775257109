import { noTrouble } from '../../src/sandbox/machines/machine.ts'
import { powerOn } from './act.ts'
import { replacesBinary } from './checkers/classify.ts'
import type { Mirror } from './checkers/mirror.ts'
import { mayHaveOtherBinary } from './checkers/plans.ts'
import { keyOf, recordOf, type SeenJob, type SeenPlan, type SeenPod } from './checkers/seen.ts'
import { NAMESPACE } from './scenario.ts'
import { person, type Stage } from './stage.ts'
import { staysOff } from './switched-off.ts'

/**
 * Ends all faults and repairs what an operator would repair in a cluster in this state. Taints,
 * cordons and labels that the scenario never undoes remain, and so do machines and budgets that
 * nobody can do anything about.
 */
export function mend(stage: Stage): void {
  const { sandbox, scenario } = stage
  sandbox.faults.rates = {}
  sandbox.releases.clear()
  sandbox.images.missing.clear()
  for (const machine of sandbox.machines.values()) {
    if (machine.trouble.hangs) deleteHungPods(stage, machine.name)
    // A required reboot remains required.
    Object.assign(machine.trouble, noTrouble, { rebootRequired: machine.trouble.rebootRequired })
    if (removed(stage, machine.name) || staysOff(stage, machine.name)) continue
    powerOn(machine)
    if (machine.service === 'down' || machine.running !== machine.onDisk) machine.restartService()
  }
  for (const [url, answer] of stage.channels) {
    if (typeof answer === 'string' || 'status' in answer)
      stage.channels.set(url, scenario.channels[url] ?? answer)
  }
  // On a small cluster even a moderate PodDisruptionBudget may block every drain, so operators
  // relax all of them.
  for (const { name, minAvailable } of scenario.workloads) {
    if (scenario.unyielding?.includes(name) === true) continue
    person(stage, {
      method: 'PATCH',
      path: `/apis/policy/v1/namespaces/default/poddisruptionbudgets/${name}`,
      body: { spec: minAvailable === undefined ? { maxUnavailable: '100%' } : { minAvailable: 0 } },
      contentType: 'application/merge-patch+json',
    })
  }
}

/**
 * Nothing but an operator ends a hung pod whose Job has no deadline. The Job then starts another
 * pod.
 */
function deleteHungPods(stage: Stage, node: string): void {
  const { server } = stage.sandbox
  for (const { metadata, spec, status } of server.peekAll(
    'pods',
    NAMESPACE,
  ) as unknown as readonly SeenPod[]) {
    if (
      spec?.nodeName !== node ||
      status?.phase !== 'Running' ||
      !replacesBinary(spec.containers?.[0])
    )
      continue
    const job = server.peek(
      'jobs.batch',
      metadata.labels?.['job-name'] ?? '',
      NAMESPACE,
    ) as unknown as SeenJob | undefined
    if (job !== undefined && job.spec.activeDeadlineSeconds === undefined)
      person(stage, {
        method: 'DELETE',
        path: `/api/v1/namespaces/${NAMESPACE}/pods/${metadata.name}`,
      })
  }
}

function removed(stage: Stage, name: string): boolean {
  return stage.sandbox.server.peek('nodes', name) === undefined
}

/** Plans with a node that failed or is in quarantine, for which an operator requests a retry. */
export function failedPlans(mirror: Mirror): readonly string[] {
  const failed = new Set<string>()
  for (const node of mirror.nodes.values()) {
    const { past = {}, blocked = {} } = recordOf(node) ?? {}
    for (const [key, outcome] of Object.entries(past))
      if (outcome.result === 'Failed') failed.add(key)
    for (const [key, { how }] of Object.entries(blocked)) if (how === 'Quarantine') failed.add(key)
  }
  return [...mirror.plans.values()]
    .filter(
      (plan) =>
        failed.has(keyOf(plan.metadata)) &&
        plan.metadata.namespace === NAMESPACE &&
        stillFailed(mirror, plan),
    )
    .map((plan) => plan.metadata.name)
}

function stillFailed(mirror: Mirror, plan: SeenPlan): boolean {
  const key = keyOf(plan.metadata)
  const hash = plan.status?.latestHash
  return [...mirror.nodes.values()].some((node) => {
    const record = recordOf(node)
    const outcome = record?.past?.[key]
    if (
      record?.blocked?.[key]?.how === 'Quarantine' &&
      record.blocked[key].hash === hash &&
      record.work === undefined
    )
      return true
    const label =
      node.metadata.labels?.[`plan.upgrade.cattle.io/${key.slice(key.indexOf('/') + 1)}`]
    return (
      outcome?.result === 'Failed' &&
      outcome.hash === hash &&
      (label !== hash || mayHaveOtherBinary(node, plan)) &&
      recordOf(node)?.work === undefined
    )
  })
}

/**
 * Before requesting a retry, operators check the machines and restart services whose binary was
 * replaced but never started.
 */
export function restartStale({ sandbox }: Stage): void {
  for (const machine of sandbox.machines.values()) {
    if (machine.power === 'on' && machine.service === 'up' && machine.running !== machine.onDisk)
      machine.restartService()
  }
}

export function askRetry(stage: Stage, plan: string, round: number): void {
  person(stage, {
    method: 'PATCH',
    path: `/apis/upgrade.cattle.io/v1/namespaces/${NAMESPACE}/plans/${plan}`,
    body: { metadata: { annotations: { 'drover.io/retry': `again-${round}` } } },
    contentType: 'application/merge-patch+json',
  })
}

/** What a Plan's status asks for, as the value of an annotation. */
function wantedBy({ status }: SeenPlan, annotation: string): string | undefined {
  const said = [...(status?.conditions ?? []), ...(status?.nodeStatuses ?? [])].map(
    ({ message }) => message ?? '',
  )
  const value = new RegExp(`${annotation}=(\\S+)`)
  return said.map((message) => value.exec(message)?.[1]).find((found) => found !== undefined)
}

/** Waves that wait for approval: the annotation value that the Plan's status asks for, by Plan. */
export function awaited(
  mirror: Mirror,
): readonly { readonly plan: string; readonly value: string }[] {
  return [...mirror.plans.values()].flatMap((plan) => {
    const { metadata } = plan
    const wanted = wantedBy(plan, 'drover.io/approve')
    const approved = metadata.annotations?.['drover.io/approve']?.split(',') ?? []
    if (wanted === undefined || approved.includes(wanted)) return []
    return [{ plan: metadata.name, value: [...approved, wanted].join(',') }]
  })
}

export function approve(stage: Stage, plan: string, value: string): void {
  person(stage, {
    method: 'PATCH',
    path: `/apis/upgrade.cattle.io/v1/namespaces/${NAMESPACE}/plans/${plan}`,
    body: { metadata: { annotations: { 'drover.io/approve': value } } },
    contentType: 'application/merge-patch+json',
  })
}

/** Plans whose policy is gone for good, so that an operator lets them go on without one. */
export function ungoverned(mirror: Mirror): readonly string[] {
  const ungoverned = [...mirror.plans.values()].filter((plan) => {
    return (
      wantedBy(plan, 'drover.io/policy') === 'none' &&
      plan.metadata.annotations?.['drover.io/policy'] !== 'none'
    )
  })
  return ungoverned.map(({ metadata }) => metadata.name)
}
