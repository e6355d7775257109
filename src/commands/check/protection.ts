/** Says whether the upgrade protects workloads, and what the controller's permissions prevent. */
import { upToFive } from '../../base/text.ts'
import type { Client } from '../../kube/client/client.ts'
import {
  deniedAccessText,
  NO_PROTECTION_FACTS,
  type ProtectionAccess,
  type ProtectionFacts,
  readProtectionFacts,
} from '../../inspect/cluster/protection-facts.ts'
import type { CheckedUpgrade } from '../../operate/planning/checked-upgrade.ts'
import type { CheckOutcome, CheckProblem, ProtectionStatement } from './result.ts'

const TURN_ON =
  'Set workloads: Protect in the RolloutPolicy, or DROVER_WORKLOADS=Protect for the controller.'

const PROTECTED: ProtectionStatement = {
  mode: 'Protect',
  message:
    'workloads are protected: drains wait for replacements, and the rollout stops if these fail',
}

const PROTECTED_ONCE_INSTALLED: ProtectionStatement = {
  mode: 'Protect',
  message: 'this check assumes that workloads are protected, as they are after "drover install"',
}

interface ProtectionOutcome extends CheckOutcome {
  readonly facts: ProtectionFacts
  readonly statement?: ProtectionStatement | undefined
}

interface ControllerKnowledge {
  /** The controller's Lease could be read. */
  readonly isDefaultKnown: boolean
  readonly isBeforeInstall: boolean
}

export async function checkProtection(
  client: Client,
  upgrade: CheckedUpgrade | undefined,
  { isDefaultKnown, isBeforeInstall }: ControllerKnowledge,
): Promise<ProtectionOutcome> {
  if (upgrade === undefined || upgrade.pending.size === 0) return { facts: NO_PROTECTION_FACTS }
  const { pending, rolloutOf, reconcile } = upgrade
  const unprotected = [...pending].filter((node) => rolloutOf(node).rules.workloads !== 'Protect')
  const fixBeforeInstall =
    reconcile.cluster.settings.workloads === 'Protect'
      ? 'Set workloads: Protect in the RolloutPolicy.'
      : '"drover install" turns on workloads: Protect.'
  const fix = isBeforeInstall ? fixBeforeInstall : TURN_ON
  const notProtected = (where: string): ProtectionStatement | undefined =>
    isDefaultKnown
      ? { mode: 'Report', message: `workloads are not protected${where}`, fix }
      : undefined
  if (unprotected.length === pending.size)
    return { facts: NO_PROTECTION_FACTS, statement: notProtected('') }

  const facts = await readProtectionFacts(client, reconcile.cluster.settings.namespace)
  const everywhere = isBeforeInstall ? PROTECTED_ONCE_INSTALLED : PROTECTED
  const names = unprotected.map(({ name }) => name)
  return {
    facts,
    statement: names.length === 0 ? everywhere : notProtected(` on ${upToFive(names)}`),
    problems: facts.denied.map(limitation),
    notChecked: facts.unread,
  }
}

const EFFECTS: Readonly<Record<ProtectionAccess['neededFor'], string>> = {
  Replacement: "a Deployment's only pod is evicted before its replacement starts",
  Deployment: 'Deployments are not protected',
  StatefulSet: 'StatefulSets are not protected',
  ReplicaSet: 'ReplicaSets without a Deployment are not protected',
}

const limitation = (access: ProtectionAccess): CheckProblem => ({
  code: 'ProtectionLimited',
  severity: 'warning',
  message: `${deniedAccessText(access)}, so ${EFFECTS[access.neededFor]}`,
  fix: 'Update its RBAC rules: run drover install, or apply the current chart or manifests.',
})
