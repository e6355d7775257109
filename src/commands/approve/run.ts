/** `drover approve`: lets a rollout continue after a wave. */
import { ANNOTATION_APPROVE, ANNOTATION_PLAN_STATE } from '../../api/names.ts'
import type { PlanStatus } from '../../api/plan/status.ts'
import type { PolicyView } from '../../api/policy/policy.ts'
import { parsePlanState } from '../../api/state/plan-state.ts'
import type { Settings } from '../../base/settings.ts'
import type { CommandLine } from '../../cli/command-line.ts'
import { continueWithoutReader } from '../../cli/output.ts'
import type { Client } from '../../kube/client/client.ts'
import { policyInForce } from '../../rollout/public/policies.ts'
import type { PlanView } from '../../rollout/public/state.ts'
import {
  type ActionChange,
  type Input,
  notApplicable,
  type OperatorAction,
  type StoredSubject,
  type Subject,
} from '../../operate/actions/action.ts'
import { runAction } from '../../operate/actions/perform.ts'
import { unlessForbidden } from '../../inspect/cluster/attempt.ts'
import { listPolicies } from '../../inspect/cluster/read.ts'
import { wavesOf } from '../../inspect/view/node-rows.ts'
import type { ApproveFlag } from './definition.ts'

export const APPROVE_ACTION: OperatorAction = {
  name: 'approve',
  kind: 'plan',
  needsConfirmation: true,
  readMore: withWaves,
  change: approve,
}

export async function run(line: CommandLine<ApproveFlag>, signal: AbortSignal): Promise<number> {
  continueWithoutReader()
  return runAction(APPROVE_ACTION, line, signal)
}

function approve({ name, annotations, status, waves }: Subject, input: Input): ActionChange {
  const hash = (status.latestHash ?? '').slice(0, 8)
  const wave = input.wave ?? waitingWave(annotations[ANNOTATION_PLAN_STATE], status)
  if (hash === '' || wave === undefined) {
    throw notApplicable(
      `Plan ${name} is not waiting for approval`,
      'To approve a wave (a group of nodes) in advance, pass its name with --wave',
    )
  }
  // Approvals for other versions no longer have any effect.
  const earlier = (annotations[ANNOTATION_APPROVE] ?? '')
    .split(',')
    .filter((value) => value.trim().startsWith(hash))
  const approval = {
    result: `Wave "${wave}" of Plan ${name} is approved.`,
    annotations: { [ANNOTATION_APPROVE]: [...new Set([...earlier, `${hash}/${wave}`])].join(',') },
  }
  // A pipeline may approve a wave before it applies the policy.
  if (waves?.includes(wave) === false) {
    const known = waves.length === 0 ? '' : ` Its waves are: ${waves.join(', ')}`
    return {
      ...approval,
      effect: `Wave "${wave}" of Plan ${name} will be approved in advance.`,
      warning: `Plan ${name} has no wave "${wave}", so the approval has no effect until a RolloutPolicy defines it.${known}`,
    }
  }
  const { selected = 0, done = 0 } = status.nodeCounts ?? {}
  return {
    ...approval,
    effect: `Plan ${name} will continue after wave "${wave}", with ${selected - done} of ${selected} nodes left to upgrade.`,
  }
}

/** Returns the last completed wave if nodes are waiting for its approval. */
function waitingWave(
  state: string | undefined,
  { latestHash, leadingHold, nodeStatuses = [] }: Partial<PlanStatus>,
): string | undefined {
  if (![leadingHold, ...nodeStatuses].some((entry) => entry?.reason === 'AwaitingApproval'))
    return undefined
  const parsed = parsePlanState(state)
  const waves = parsed.is === 'Ok' ? parsed.value?.waves : undefined
  return waves?.hash === latestHash
    ? waves?.of.findLast(({ doneAt }) => doneAt !== undefined)?.name
    : undefined
}

async function withWaves(
  subjects: readonly StoredSubject[],
  client: Client,
  { namespace }: Settings,
  { wave }: Input,
): Promise<readonly StoredSubject[]> {
  if (wave === undefined) return subjects
  const policies = await unlessForbidden(listPolicies(client, namespace))
  return subjects.map((subject) => ({ ...subject, waves: waveNames(subject.view, policies) }))
}

/** Once the controller has assigned nodes to waves, those waves apply until the Plan changes. */
function waveNames(
  view: PlanView | undefined,
  policies: readonly PolicyView[] | undefined,
): string[] | undefined {
  if (view?.plan === undefined) return undefined
  const assigned = wavesOf(view)
  if (assigned.length > 0) return assigned.map(({ name }) => name)
  const selected = policies && policyInForce(view.plan, policies)
  return selected?.is === 'Ok'
    ? (selected.policy?.spec.waves ?? []).map(({ name }) => name)
    : undefined
}
