/**
 * Replays SUC's selection of nodes with the functions that the controller uses for slots and new
 * claims.
 */
import type { Json, JsonObject } from '../../../src/base/json.ts'
import { nodeView, planView } from '../../../src/controller/watch/views.ts'
import { admit } from '../../../src/rollout/stages/pick-nodes.ts'
import { claimKey } from '../../../src/rollout/reconcile/node.ts'
import { readPlans } from '../../../src/rollout/plans/read.ts'
import { createReconcile } from '../../../src/rollout/reconcile/reconcile.ts'
import { pullPodName } from '../../../src/rollout/stages/jobs/pull-pod.ts'
import { slotName } from '../../../src/rollout/reconcile/node.ts'
import { advanceNodes } from '../../../src/rollout/stages/advance-nodes.ts'
import { answers, aPulled, aWorld } from '../../support/rollout/build.ts'
import { type Case, listAt, objectAt } from './case.ts'
import type { selectNodes } from './suc-choice.ts'

/**
 * Nothing else holds a node here: the image is pulled, the dry run has passed, and the Plan does
 * not disrupt nodes.
 */
export function replaySelectNodes({ input }: Pick<Case, 'input'>): Json {
  const plan = planView(stored(objectAt(input['plan'], 'plan')))
  if (plan?.plan === undefined) throw new Error('the Plan does not decode')
  // The resolved version is only in the status of these Plans, because most have neither version
  // nor channel.
  const { latestVersion: version, latestHash: hash, applying } = plan.plan.status
  const nodes = listAt(input['nodes'])
    .flatMap((node) => nodeView(stored(objectAt(node, 'node'))) ?? [])
    .map((node) => ({ ...node, ready: 'True' as const }))
  const claimed = nodes.filter((node) => applying.includes(slotName(node)))
  const world = aWorld({
    plans: [plan],
    nodes,
    pods: nodes.map(({ name }) => aPulled(pullPodName(plan.name, name, hash), name)),
    answers: answers('dryRun', [
      [`${plan.key}/${hash}/${plan.plan.metadata.generation}`, { at: 0, is: 'Ok', value: true }],
    ]),
    confirmed: new Set(claimed.map((node) => claimKey({ ref: plan, hash }, node))),
  })
  const pass = createReconcile(world)
  readPlans(pass)
  const read = pass.rollouts.get(plan.key)
  if (read === undefined) throw new Error('the Plan is not read')
  const rollout = {
    ...read,
    invalid: undefined,
    pending: false,
    version,
    hash,
    kubernetes: false,
    disruptive: false,
  }
  if (rollout.unselectable !== undefined) return { error: rollout.unselectable }
  const slots = advanceNodes(rollout, pass)
  const { claims } = admit(rollout, slots, [], pass)
  const chosen = nodes.filter(
    (node) => claims.includes(node) || slots.kept.includes(slotName(node)),
  )
  chosen.sort((a, b) => (a.name < b.name ? -1 : 1))
  return { hostnames: chosen.map(slotName), nodes: chosen.map(({ name }) => name) }
}

/** Adds the fields that the API server sets on every object. */
const stored = (object: JsonObject): JsonObject => ({
  ...object,
  metadata: { resourceVersion: '1', generation: 1, ...objectAt(object['metadata'], 'metadata') },
})

/** Converts the result to the format of `expect`. */
export function answer(chosen: ReturnType<typeof selectNodes>): JsonObject {
  return chosen.is === 'Ok'
    ? { hostnames: chosen.hostnames, nodes: chosen.nodes.map(({ name }) => name) }
    : { error: chosen.error }
}
