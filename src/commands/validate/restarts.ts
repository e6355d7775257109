/** Finds Plans that can restart several servers at once. */
import { ANNOTATION_REBOOTS } from '../../api/names.ts'
import { classify, entrypointArgs } from '../../api/plan/classify.ts'
import type { ContainerSpec, Plan, SecretSpec } from '../../api/plan/plan.ts'
import type { RolloutPolicy } from '../../api/policy/policy.ts'
import { faultAt } from '../../api/schema/fault.ts'
import { about, type ObjectFinding } from './finding.ts'
import { rebootsMachine, stopsServer } from './restart-commands.ts'
import { hostnamesOf, maySelectServers } from './roles.ts'
import { pipelinesOf, withoutComments } from './shell-words.ts'

/** Returns the values of a Secret, or nothing if it is not known. */
export type ScriptsOf = (namespace: string, secret: string) => readonly string[]

interface GovernedPlan {
  readonly plan: Plan
  readonly policy: RolloutPolicy | undefined
}

type Action = 'restart' | 'reboot'

const ONE_AT_A_TIME = 'Set spec.cordon: true, so that servers go one at a time'

const FIXES: Readonly<Record<Action, string>> = {
  restart: `${ONE_AT_A_TIME}, or use "drover restart"; see docs/restart.md`,
  reboot: `${ONE_AT_A_TIME}, or exclude them in spec.nodeSelector`,
}

/** @param plans the Plans of one namespace */
export function restartProblems(
  plans: readonly GovernedPlan[],
  scriptsOf: ScriptsOf,
): readonly ObjectFinding[] {
  const restarting = plans.flatMap((entry) => {
    const action = unguardedAction(entry.plan, scriptsOf)
    return action === undefined ? [] : [{ ...entry, action }]
  })
  const unordered = restarting.filter((entry) => !waitsForAnother(entry))
  return restarting.flatMap((entry) => {
    const { plan, action } = entry
    const warn = (path: readonly string[], extent: string): readonly ObjectFinding[] => {
      const problem = `can ${action} ${extent}, which can break etcd quorum and stop the API`
      const fault = faultAt(path, problem, FIXES[action])
      return about('Plan', plan.metadata, [{ code: 'ServersRestartTogether', ...fault }])
    }
    const atOnce = Math.min(plan.spec.concurrency ?? 0, mostNodesOf([plan]))
    if (atOnce > 1) return warn(['spec', 'concurrency'], `${atOnce} servers at once`)
    if (waitsForAnother(entry)) return []
    const other = unordered.find((one) => one !== entry && mostNodesOf([plan, one.plan]) > 1)
    if (other === undefined) return []
    const { name } = other.plan.metadata
    return warn(['spec', 'upgrade'], `one server while Plan ${name} ${other.action}s another`)
  })
}

function unguardedAction(plan: Plan, scriptsOf: ScriptsOf): Action | undefined {
  const { metadata, spec } = plan
  const { concurrency = 0, secrets = [] } = spec
  if (concurrency < 1 || !maySelectServers(plan)) return undefined
  const valuesOf = ({ name }: SecretSpec) => scriptsOf(metadata.namespace, name)
  const seenByController = secrets.filter(({ ignoreUpdates }) => !ignoreUpdates).flatMap(valuesOf)
  // The controller claims servers one at a time for a disruptive Plan. For any other, not even a
  // policy's budget applies.
  if (classify(plan, '', seenByController).disruptive) return undefined

  const containers = spec.prepare === undefined ? [spec.upgrade] : [spec.prepare, spec.upgrade]
  const pipelines = [...containers.map(scriptOf), ...secrets.flatMap(valuesOf)].flatMap(pipelinesOf)
  if (stopsServer(pipelines)) return 'restart'
  const announced = metadata.annotations[ANNOTATION_REBOOTS]
  const reboots = announced === undefined ? pipelines.some(rebootsMachine) : announced !== 'false'
  return reboots ? 'reboot' : undefined
}

function scriptOf({ envs = [], command = [], args = [] }: ContainerSpec): string {
  const assignments = envs.map(({ name, value = '' }) => `${name}=${value}`)
  return [...assignments, [...command, ...args].map(withoutComments).join(' ')].join('\n')
}

function waitsForAnother({ plan: { metadata, spec }, policy }: GovernedPlan): boolean {
  const [verb, awaited] = (spec.prepare && entrypointArgs(spec.prepare)) ?? []
  if (verb === 'prepare' && awaited !== undefined) return true
  return (policy?.spec.after ?? []).some((name) => name !== metadata.name)
}

function mostNodesOf(plans: readonly Plan[]): number {
  const hostnames = plans.map(hostnamesOf)
  return hostnames.includes('Any') ? Number.POSITIVE_INFINITY : new Set(hostnames.flat()).size
}
