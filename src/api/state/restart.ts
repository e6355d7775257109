/** The Plan that `drover restart` writes, and the request in its annotation. See ADR 0041. */
import { createHash } from 'node:crypto'
import * as z from 'zod'
import { cachedByObject } from '../../base/cached.ts'
import { ANNOTATION_RESTART } from '../names.ts'
import type { Plan } from '../plan/plan.ts'
import { parseStoredJson } from './stored-json.ts'

export const RESTART_PLAN = 'drover-restart'

/** Only marks the Plan, whose pods run the controller's image. No registry has this name (RFC 2606). */
export const RESTART_IMAGE = 'drover.invalid/restart'

const schema = z.object({
  v: z.literal(1),
  /** The `restartMarkOf` each node that the operator has confirmed. */
  nodes: z.array(z.string()),
  /** The RolloutPolicy under which these nodes are upgraded, if any. */
  policy: z.string().optional(),
})

export type RestartRequest = Readonly<z.infer<typeof schema>>

export const isRestartPlan = (plan: Plan | undefined): boolean =>
  plan?.spec.upgrade.image === RESTART_IMAGE

/**
 * Unlike a name or a label, a UID is chosen by the API server and never used again. Whole UIDs of
 * 5,000 nodes would leave too little room in the Plan's annotations.
 */
export const restartMarkOf = cachedByObject(({ uid }: { readonly uid: string }): string =>
  createHash('sha256').update(uid).digest('base64url').slice(0, 8),
)

const parseRequest = cachedByObject(({ metadata }: Plan) =>
  parseStoredJson(metadata.annotations[ANNOTATION_RESTART] ?? '', schema),
)

/** Undefined for any other Plan, and if the request cannot be read. */
export function restartRequestOf(plan: Plan): RestartRequest | undefined {
  if (!isRestartPlan(plan)) return undefined
  const parsed = parseRequest(plan)
  return parsed.is === 'Ok' ? parsed.value : undefined
}

export function restartRequestError(plan: Plan): string | undefined {
  if (!isRestartPlan(plan) || parseRequest(plan).is === 'Ok') return undefined
  return `annotation ${ANNOTATION_RESTART} is missing or cannot be read; run "drover restart" again`
}
