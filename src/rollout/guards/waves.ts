/**
 * Waves of a RolloutPolicy. Nodes are assigned to waves once for each hash, and the result is kept
 * in the Plan's state. A wave starts when the one before it is done, has soaked and, if
 * required, is approved. Nodes in no wave come last. In a wave with a size, other nodes replace
 * members that are gone.
 */
import { ANNOTATION_APPROVE } from '../../api/names.ts'
import type { WaveSpec } from '../../api/policy/policy.ts'
import { blocker, type Blocker } from '../../api/reasons/reasons.ts'
import { compareToTarget } from '../../api/releases/version.ts'
import { bytesAvailableForNames, bytesOfNames, type PlanState } from '../../api/state/plan-state.ts'
import { cachedByObject } from '../../base/cached.ts'
import { formatTime } from '../../base/clock.ts'
import { firstIf, inOrder } from '../../base/order.ts'
import { scaleIntOrPercent } from '../../kube/objects/int-or-percent.ts'
import { compileLabelSelector, matchesSelector } from '../../kube/objects/selector.ts'
import type { NodeView } from '../reconcile/cluster-state.ts'
import { isServer } from '../reconcile/node.ts'
import type { Reconcile } from '../reconcile/reconcile.ts'
import {
  hasReadyNode,
  inSucOrder,
  isDone,
  type Rollout,
  unfinishedOf,
} from '../reconcile/rollout.ts'
import { stampNow, wallOf } from '../reconcile/stamps.ts'
import { repairsUnready } from '../reconcile/unready.ts'
import { isQuarantined, occupiesSlotAfterFailure } from './failures.ts'
import { hasWaveEnd, waveEndBlockers } from './gates.ts'
import type { NodeGuard, PlanGuard } from './guard.ts'
import { waitsForServers } from './versions.ts'

type Waves = NonNullable<PlanState['waves']>

type Wave = Waves['of'][number]

/**
 * An unclaimed member that has not been Ready for this long is replaced, if another node is free.
 */
const REPLACED_AFTER_MS = 600_000

/** Without a replacement, later waves stop waiting for the member after this long. */
const PASSED_AFTER_MS = 3_600_000

/** The new value of `waves` in the Plan's state; undefined when it does not change. */
export function wavesToStore(rollout: Rollout, reconcile: Reconcile): Waves | undefined {
  const { now } = reconcile.cluster
  if (rollout.rules.waves.length === 0 || rollout.hash === '') return undefined
  const known = wavesOf(rollout)
  if (known === undefined) {
    // The assignment is final for this hash, so do not make it from a policy with an error.
    const isUsable =
      rollout.rules.problem === undefined && requireWavesFit(rollout, reconcile) === undefined
    return isUsable ? { hash: rollout.hash, of: assignNodes(rollout, reconcile) } : undefined
  }
  const { gatedWaves } = reconcile.notes(rollout.key)
  let waits = false
  const of = withReplacements(rollout, known.of, reconcile).map((wave) => {
    if (wave.doneAt !== undefined)
      return gatedWaves.has(wave.name) ? { ...wave, gatedAt: formatTime(now.wall) } : wave
    // Check every wave, so that the timers of members that are not Ready start with the rollout.
    const open = unfinishedMembers(rollout, wave, reconcile).length > 0
    waits ||= open
    return waits ? wave : { ...wave, doneAt: formatTime(stampNow(reconcile)) }
  })
  return of.some((wave, index) => wave !== known.of[index]) ? { ...known, of } : undefined
}

/** Blocks a Plan whose annotations have no room for the names of the nodes in its waves. */
export const requireWavesFit: PlanGuard = (rollout, reconcile) => {
  const { rules, plan } = rollout
  if (rules.waves.length === 0 || rollout.hash === '' || wavesOf(rollout) !== undefined)
    return undefined
  const names = assignNodes(rollout, reconcile).flatMap(({ members }) => members)
  const [needed, room] = [bytesOfNames(names), bytesAvailableForNames(plan.metadata.annotations)]
  if (needed <= room) return undefined
  const message =
    `the waves of RolloutPolicy ${rules.policy?.name} are too large: storing ${names.length} node ` +
    `names needs ${needed} bytes, but only ${room} are free in the Plan's annotations; ` +
    'remove the last wave or split the Plan'
  return blocker('WavesTooLarge', message, {
    blockedBy: `RolloutPolicy/${plan.metadata.namespace}/${rules.policy?.name}`,
  })
}

function wavesOf({ rules, state, hash }: Rollout): Waves | undefined {
  return rules.waves.length > 0 && state.waves?.hash === hash ? state.waves : undefined
}

/**
 * Assigns each node to the first wave that matches it, in the order in which the Plan claims nodes.
 * Nodes that can run a Job come first. Among them, the servers do, which agents wait for, and then
 * those that a rollback repairs.
 */
function assignNodes(rollout: Rollout, reconcile: Reconcile): Wave[] {
  return reconcile.once(`wave members ${rollout.key}`, () => {
    let rest = inSucOrder(rollout, [...rollout.selected.values()], reconcile.cluster).toSorted(
      inOrder(
        firstIf((node) => canRunJob(rollout, node)),
        firstIf((node) => canRunJob(rollout, node) && leadsAgents(rollout, node)),
        firstIf((node) => repairsUnready(rollout, node)),
      ),
    )
    return rollout.rules.waves.map((wave) => {
      const size =
        wave.size === undefined
          ? undefined
          : Math.max(1, scaleIntOrPercent(wave.size, rollout.selected.size, 'down'))
      const members = new Set(matching(wave, rest).slice(0, size))
      rest = rest.filter((node) => !members.has(node))
      return { name: wave.name, members: [...members].map(({ name }) => name) }
    })
  })
}

function matching(
  { nodeSelector = {} }: WaveSpec,
  nodes: readonly NodeView[],
): readonly NodeView[] {
  const compiled = compileLabelSelector(nodeSelector)
  return nodes.filter(
    ({ labels }) => compiled.is === 'Ok' && matchesSelector(compiled.selector, labels),
  )
}

const canRunJob = (rollout: Rollout, node: NodeView): boolean =>
  node.ready === 'True' || repairsUnready(rollout, node)

/**
 * The members that later waves wait for. Nodes that are done, deleted, no longer selected,
 * quarantined or long offline do not count. A finished wave stays finished, even if such a node
 * returns.
 */
function unfinishedMembers(rollout: Rollout, wave: Wave, reconcile: Reconcile): readonly string[] {
  if (wave.doneAt !== undefined) return []
  return wave.members.filter((name) => {
    const node = rollout.selected.get(name)
    if (node === undefined || isDone(rollout, node) || isQuarantined(rollout, node)) return false
    // If no node is Ready, the whole cluster is down. Keep the waves' order for when it recovers.
    return (
      !isOfflineFor(rollout, node, PASSED_AFTER_MS, reconcile) ||
      !reconcile.once(`ready ${rollout.key}`, () => hasReadyNode(rollout))
    )
  })
}

/** Returns true when the node is not claimed and has not been Ready for `forMs`. */
function isOfflineFor(
  rollout: Rollout,
  node: NodeView,
  forMs: number,
  reconcile: Reconcile,
): boolean {
  if (node.ready === 'True' || reconcile.hasSlot(rollout.key, node)) return false
  return reconcile.timers.keepAndCheckElapsed('notReady', node.uid, forMs)
}

/**
 * In the first unfinished wave, if it has a size, swaps deleted or offline members with nodes that
 * come later. A quarantined node keeps its place: it is still cordoned, so after drover.io/retry it
 * has to go first.
 */
function withReplacements(
  rollout: Rollout,
  of: readonly Wave[],
  reconcile: Reconcile,
): readonly Wave[] {
  const { rules, selected } = rollout
  const index = of.findIndex(({ doneAt }) => doneAt === undefined)
  const wave = of[index]
  const spec = rules.waves.find(({ name }) => name === wave?.name)
  if (wave === undefined || spec?.size === undefined) return of
  const missing = wave.members.filter((name) => {
    const node = selected.get(name)
    return (
      node === undefined ||
      (!isDone(rollout, node) && isOfflineFor(rollout, node, REPLACED_AFTER_MS, reconcile))
    )
  })
  if (missing.length === 0) return of
  const isFree = (node: NodeView): boolean =>
    canRunJob(rollout, node) &&
    !isDone(rollout, node) &&
    !isQuarantined(rollout, node) &&
    !of.some((candidate, place) => place <= index && membersOf(candidate).has(node.name))
  const free = matching(
    spec,
    inSucOrder(rollout, [...rollout.selected.values()], reconcile.cluster),
  ).filter(isFree)
  const places = new Map<string, string>()
  for (const [place, name] of missing.entries()) {
    const other = free[place]?.name
    if (other !== undefined) places.set(name, other).set(other, name)
  }
  if (places.size === 0) return of
  return of.map((candidate) => ({
    ...candidate,
    members: candidate.members.map((name) => places.get(name) ?? name),
  }))
}

/** The wave of a node, with its current spec in the policy. */
export function waveOf(
  rollout: Rollout,
  node: NodeView,
): { readonly spec: WaveSpec; readonly members: ReadonlySet<string> } | undefined {
  const wave = wavesOf(rollout)?.of.find((candidate) => membersOf(candidate).has(node.name))
  const spec =
    wave === undefined ? undefined : rollout.rules.waves.find(({ name }) => name === wave.name)
  return wave === undefined || spec === undefined ? undefined : { spec, members: membersOf(wave) }
}

/**
 * Blocks a node until all earlier waves are done, have soaked and are approved. A node that failed
 * before the Plan had this hash or its policy had waves is exempt: it is already out of service,
 * and earlier waves may be waiting for it (other servers do, and so does every node once
 * `maxFailures` is reached).
 */
export const requireEarlierWavesDone: NodeGuard = (rollout, node, reconcile) => {
  if (rollout.rules.waves.length === 0 || occupiesSlotAfterFailure(rollout, node, reconcile))
    return undefined
  const waves = wavesOf(rollout)
  if (waves === undefined)
    return blocker(
      'WavePending',
      "assigning the Plan's nodes to the waves defined in the RolloutPolicy",
    )
  const { index, found } = firstUnfinished(rollout, waves, reconcile, leadsAgents(rollout, node))
  return waveIndex(rollout, node) <= index ? undefined : found
}

/** The index of the node's wave. Nodes in no wave come after all waves. */
export function waveIndex(rollout: Rollout, node: NodeView): number {
  const of = wavesOf(rollout)?.of ?? []
  const index = of.findIndex((wave) => membersOf(wave).has(node.name))
  return index === -1 ? of.length : index
}

/** Names of the waves whose nodes are all done. */
export function wavesDone(rollout: Rollout): readonly string[] {
  return (wavesOf(rollout)?.of ?? [])
    .filter(({ doneAt, members }) => doneAt !== undefined && members.length > 0)
    .map(({ name }) => name)
}

/** The wave that waits for approval, and the blocker that says how to approve it. */
export function waveToApprove(
  rollout: Rollout,
  reconcile: Reconcile,
): { readonly wave: string; readonly found: Blocker } | undefined {
  const waves = wavesOf(rollout)
  if (waves === undefined) return undefined
  const { index, found } = firstUnfinished(rollout, waves, reconcile)
  const wave = waves.of[index]?.name
  return found?.reason !== 'AwaitingApproval' || wave === undefined ? undefined : { wave, found }
}

/**
 * Agents wait for servers of another version regardless of waves, so those servers must not wait
 * for a wave in which only agents remain.
 */
const leadsAgents = ({ kubernetes, version }: Rollout, node: NodeView): boolean =>
  kubernetes && isServer(node) && compareToTarget(node.kubeletVersion, version) !== 0

/**
 * The waves that outdated servers skip: one in which only agents remain, and those after it. These
 * waves can finish only after the servers. Servers that already have the version wait for them, as
 * agents do.
 */
function leftToAgents(rollout: Rollout, reconcile: Reconcile): ReadonlySet<Wave> {
  return reconcile.once(`waves left to agents ${rollout.key}`, () => {
    const left = new Set<Wave>()
    let isLeft = false
    for (const wave of wavesOf(rollout)?.of ?? []) {
      const open = unfinishedMembers(rollout, wave, reconcile).flatMap(
        (name) => rollout.selected.get(name) ?? [],
      )
      isLeft = isLeft
        ? !open.some((node) => leadsAgents(rollout, node))
        : open.length > 0 &&
          !open.some((node) => isServer(node) && !waitsForServers(rollout, node, reconcile))
      if (isLeft) left.add(wave)
    }
    return left
  })
}

/** The first wave that has not ended, and why. */
function firstUnfinished(
  rollout: Rollout,
  waves: Waves,
  reconcile: Reconcile,
  forServer = false,
): Unfinished {
  return reconcile.once(`open wave ${rollout.key} ${forServer}`, () => {
    for (const [index, wave] of waves.of.entries()) {
      const found =
        forServer && leftToAgents(rollout, reconcile).has(wave)
          ? undefined
          : waveBlocker(rollout, wave, reconcile)
      if (found !== undefined) return { index, found }
    }
    return { index: waves.of.length, found: undefined }
  })
}

interface Unfinished {
  readonly index: number
  readonly found: Blocker | undefined
}

const membersOf = cachedByObject((wave: Wave): ReadonlySet<string> => new Set(wave.members))

/** Why the wave has not ended; undefined when it has. */
function waveBlocker(rollout: Rollout, wave: Wave, reconcile: Reconcile): Blocker | undefined {
  const open = unfinishedMembers(rollout, wave, reconcile)
  if (open.length > 0)
    return blocker(
      'WavePending',
      `waiting for wave "${wave.name}" to complete: ` +
        `${open.length} of ${wave.members.length} nodes remaining, next is ${open[0]}`,
      {
        blockedBy: `Node//${open[0]}`,
      },
    )
  if (wave.doneAt === undefined) return blocker('WavePending', `wave "${wave.name}" is finishing`)
  const spec = rollout.rules.waves.find(({ name }) => name === wave.name)
  const ends = Date.parse(wave.doneAt) + (spec?.soakMs ?? 0)
  if (stampNow(reconcile) < ends)
    return blocker(
      'WaveSoaking',
      `wave "${wave.name}" is complete; the rollout waits until ${formatTime(ends)}, ` +
        'when the observation period (soak) of the wave ends',
      {
        retryAt: wallOf(ends, reconcile),
      },
    )
  if (wave.gatedAt === undefined && hasWaveEnd(rollout) && hasNodesAfter(rollout, wave)) {
    const [first] = waveEndBlockers(rollout, wave.name, reconcile)
    if (first !== undefined) return first
    reconcile.notes(rollout.key).gatedWaves.add(wave.name)
  }
  if (spec?.approval !== 'Manual' || isApproved(rollout, wave.name)) return undefined
  const wanted = `${rollout.hash.slice(0, 8)}/${wave.name}`
  return blocker(
    'AwaitingApproval',
    `wave "${wave.name}" is complete and needs approval; ` +
      `set annotation drover.io/approve=${wanted} on the Plan to continue`,
  )
}

/**
 * Returns true when nodes outside the wave are still to be upgraded. After the last wave, nothing
 * waits for its gates.
 */
const hasNodesAfter = (rollout: Rollout, wave: Wave): boolean =>
  unfinishedOf(rollout).some(({ name }) => !membersOf(wave).has(name))

/**
 * The annotation is a list of values separated by commas:
 * `<first 8 characters of the hash>/<wave>`, or only the hash to approve all waves.
 */
function isApproved({ plan, hash }: Rollout, wave: string): boolean {
  const short = hash.slice(0, 8)
  const values = (plan.metadata.annotations[ANNOTATION_APPROVE] ?? '')
    .split(',')
    .map((value) => value.trim())
  return values.includes(short) || values.includes(`${short}/${wave}`)
}
