/** Reads the pods of a check Job: whether only the payload is unable to run on the node. */
import type { SupervisionObstacle } from '../../../api/policy/supervision.ts'
import { shortenLine } from '../../../base/log-excerpt.ts'
import type { PodView } from '../../reconcile/cluster-state.ts'
import { finalRefusal } from './payload-result.ts'
import { NOT_EXECUTABLE, NOT_FOUND } from './supervised-pod.ts'

/**
 * Refusals that say nothing against the release or the machine's health. All others are evidence
 * that the stock script would fail too, or do harm.
 */
const ONLY_THE_PAYLOAD: ReadonlySet<string> = new Set([
  'WritableByOthers',
  'CannotReplace',
  'NoPrivilege',
  'NotSupervised',
])

/** Wrong options of the payload, SIGKILL and SIGTERM: a program that ends with these can run. */
const RAN_CODES: ReadonlySet<number> = new Set([2, 137, 143])

const MAX_DETAIL = 200

/** @param hasFailed the Job has used up its attempts */
export function obstacleIn(
  pods: readonly PodView[],
  hasFailed: boolean,
): SupervisionObstacle | undefined {
  const refusal = finalRefusal(pods)
  if (refusal !== undefined)
    return ONLY_THE_PAYLOAD.has(refusal.result)
      ? { reason: refusal.result, message: refusal.message }
      : undefined
  const [last, ...earlier] = pods.toSorted((a, b) => b.createdAt - a.createdAt).map(whyNotRun)
  if (!hasFailed || last === undefined || earlier.includes(undefined)) return undefined
  return { reason: 'CannotRun', message: last }
}

/** Undefined when the payload has run, or the pod was ended from outside. */
function whyNotRun({ exit, payloadResult, ranContainer }: PodView): string | undefined {
  if (exit === undefined || payloadResult !== undefined || RAN_CODES.has(exit.code))
    return undefined
  if (exit.reason !== 'Error' && exit.reason !== 'StartError') return undefined
  if (!ranContainer && exit.code === NOT_FOUND)
    return "the Plan's upgrade image has no binary in /opt"
  if (!ranContainer && exit.code === NOT_EXECUTABLE)
    return 'the node does not allow programs to run from an emptyDir volume'
  const detail = exit.message === '' ? '' : `: ${shortenLine(exit.message, MAX_DETAIL)}`
  return `the payload cannot run on the node (exit code ${exit.code})${detail}`
}

/** Why Drover's image cannot be pulled at the moment. The stock script needs the Plan's too. */
export function pullErrorIn(pods: readonly PodView[]): string | undefined {
  const waiting = pods
    .filter((pod) => pod.waitsForRelease !== true)
    .flatMap((pod) => pod.waiting ?? [])
    .find(isPullError)
  return waiting && shortenLine(`${waiting.reason}: ${waiting.message}`, MAX_DETAIL)
}

export const isPullError = ({ reason }: { readonly reason: string }): boolean =>
  /^(ErrImage|ImagePull|InvalidImage)/.test(reason)
