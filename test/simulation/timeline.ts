import { type HistoryWrite, took } from './checkers/fact.ts'
import type { Mirror } from './checkers/mirror.ts'
import { isCordoned, isReady, kubeletOf, type SeenNode, type SeenPlan } from './checkers/seen.ts'
import { type Touch, touchesOf } from './checkers/touch.ts'
import { clock } from './trace.ts'

const WORDS: Readonly<Record<Touch['what'], string>> = {
  cordon: 'cordons',
  uncordon: 'uncordons',
  work: 'takes',
  begin: 'begins to upgrade',
  record: '',
  evict: 'evicts a pod from',
  prepare: 'prepares',
  run: 'starts the Job on',
  stop: 'ends the Job on',
}

/**
 * What a write means for a rollout, in one line; undefined when nothing. For people, who would get
 * lost in all writes of a world.
 */
export function tellWrite(write: HistoryWrite, mirror: Mirror): string | undefined {
  const told = [
    ...touchesOf(write, mirror).flatMap(tellTouch),
    ...tellNode(write),
    ...tellPlan(write),
  ]
  return told.length === 0
    ? undefined
    : `${String(write.n).padStart(6)} ${clock(write.mono)} ${write.user} ${told.join(', ')}`
}

const tellTouch = ({ what, node }: Touch): readonly string[] =>
  WORDS[what] === '' ? [] : [`${WORDS[what]} ${node}`]

function tellNode(write: HistoryWrite): readonly string[] {
  if (write.ref.resource !== 'nodes' || !took(write)) return []
  const [before, after] = [write.before, write.after] as readonly (SeenNode | undefined)[]
  if (after === undefined) return before === undefined ? [] : [`deletes ${before.metadata.name}`]
  if (before === undefined) return [`adds ${after.metadata.name}`]
  const { name, labels = {} } = after.metadata
  const done = Object.keys(labels).filter(
    (key) =>
      key.startsWith('plan.upgrade.cattle.io/') && labels[key] !== before.metadata.labels?.[key],
  )
  return [
    ...(isReady(before) === isReady(after)
      ? []
      : [`${name} is ${isReady(after) ? 'Ready' : 'NotReady'}`]),
    ...(kubeletOf(before) === kubeletOf(after) ? [] : [`${name} runs ${kubeletOf(after)}`]),
    ...(isCordoned(before) === isCordoned(after) || write.user.startsWith('drover')
      ? []
      : [`${isCordoned(after) ? '' : 'un'}cordons ${name}`]),
    ...done.map((key) => `labels ${name} ${key.slice(key.indexOf('/') + 1)}=${labels[key]}`),
  ]
}

/** The hold that leads in the Plan's status, when it changes. */
function tellPlan(write: HistoryWrite): readonly string[] {
  if (write.ref.resource !== 'plans' || !took(write)) return []
  const hold = (plan: unknown): string => {
    const { reason = '', message = '' } = (plan as SeenPlan | undefined)?.status?.leadingHold ?? {}
    return reason === '' ? '' : `${reason}: ${message}`
  }
  const now = hold(write.after)
  return now === '' || now === hold(write.before) ? [] : [`says of ${write.ref.name}: ${now}`]
}
