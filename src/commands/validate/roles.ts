/** Works out from a Plan's `nodeSelector` alone which kinds of node it can select. */
import type { Plan } from '../../api/plan/plan.ts'
import { parseCore } from '../../api/releases/version.ts'
import { faultAt } from '../../api/schema/fault.ts'
import { isRestartPlan } from '../../api/state/restart.ts'
import { ROLE_PREFIX } from '../../kube/objects/node.ts'
import {
  compileLabelSelector,
  matchesSelector,
  type Requirement,
} from '../../kube/objects/selector.ts'
import { type ValidationFinding, withCode } from './finding.ts'

const MASTER = `${ROLE_PREFIX}master`
const CONTROL_PLANE = `${ROLE_PREFIX}control-plane`
const HOSTNAME = 'kubernetes.io/hostname'

/** No valid label value has a space, so this stands for any value that a selector does not list. */
const UNLISTED = ' '

/** The first minor version that does not set `master`: k3s-io/k3s#12395, rancher/rke2#7042. */
const WITHOUT_MASTER = 34

function requirementsOf({ spec }: Plan): readonly Requirement[] {
  const compiled = compileLabelSelector(spec.nodeSelector)
  return compiled.is === 'Ok' ? compiled.selector.requirements : []
}

/** Whether the requirements for a label admit that value. Undefined stands for no label. */
const admits = (all: readonly Requirement[], label: string, value?: string): boolean =>
  matchesSelector(
    { nothing: false, requirements: all.filter(({ key }) => key === label) },
    value === undefined ? {} : { [label]: value },
  )

/** Undefined if the Plan may select both, or selects servers that run only etcd. */
export function roleOf(plan: Plan): 'server' | 'agent' | undefined {
  const all = requirementsOf(plan)
  if ([CONTROL_PLANE, MASTER].some((label) => !admits(all, label))) return 'server'
  if (!admits(all, `${ROLE_PREFIX}etcd`)) return undefined
  const excludesServers = [CONTROL_PLANE, MASTER].some((label) => !admits(all, label, 'true'))
  return excludesServers ? 'agent' : undefined
}

/** True unless the selector rules servers out, because they can have any other label. */
export function maySelectServers(plan: Plan): boolean {
  if (plan.spec.nodeSelector === undefined || roleOf(plan) === 'agent') return false
  return admits(requirementsOf(plan), 'kubernetes.io/os', 'linux')
}

/** The only nodes that the Plan can select, if its selector lists them. */
export function hostnamesOf(plan: Plan): readonly string[] | 'Any' {
  const terms = requirementsOf(plan).filter(({ key }) => key === HOSTNAME)
  if (admits(terms, HOSTNAME, UNLISTED)) return 'Any'
  return terms.flatMap(({ values }) => values).filter((name) => admits(terms, HOSTNAME, name))
}

export function selectorProblems(plan: Plan): readonly ValidationFinding[] {
  // A restart lists its nodes in an annotation.
  if (isRestartPlan(plan)) return []
  const path = ['spec', 'nodeSelector']
  if (plan.spec.nodeSelector === undefined)
    return withCode('SelectsNoNodes', [
      faultAt(path, 'is not set, so no nodes are selected', 'Use {} to select all nodes'),
    ])
  const all = requirementsOf(plan)
  const impossible = all.find(({ key }) => isContradictory(all, key))
  if (impossible !== undefined)
    return withCode('SelectsNoNodes', [
      faultAt(
        path,
        `no node can meet all the terms for label ${impossible.key}`,
        'Remove one of them, or list the alternatives in one term with operator In',
      ),
    ])
  const minor = parseCore(plan.spec.version ?? '')?.minor ?? 0
  const dependsOnMaster =
    all.some(({ key }) => key === MASTER) && !all.some(({ key }) => key === CONTROL_PLANE)
  if (minor < WITHOUT_MASTER || !dependsOnMaster) return []
  return withCode('RemovedRoleLabel', [
    faultAt(
      path,
      `servers that join with v1.${WITHOUT_MASTER} or later do not get the label ${MASTER}`,
      `Use ${CONTROL_PLANE}`,
    ),
  ])
}

function isContradictory(all: readonly Requirement[], label: string): boolean {
  const listed = all.flatMap(({ key, values }) => (key === label ? values : []))
  return ![undefined, UNLISTED, ...listed].some((value) => admits(all, label, value))
}
