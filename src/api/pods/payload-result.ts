/**
 * The result that the payload writes to its container's termination message, as one line of JSON.
 * The controller copies it to the node's status.
 */
import * as z from 'zod'
import { parseStoredJson } from '../state/stored-json.ts'
import { comparedBinarySchema } from './release-origin.ts'

/** The commands of the payload that a node's Jobs run. */
export type PayloadCommand = 'prepare' | 'upgrade' | 'prepare-restart' | 'restart'

/** How long the payload has seen the new release healthy, from when, and with which static pods. */
const stableRun = z.object({
  seconds: z.number(),
  since: z.string().max(64),
  pods: z.array(z.string().max(64)).max(16),
  /** Those of `pods` that ran from a current manifest. The others count as disabled or pinned. */
  running: z.array(z.string().max(64)).max(16).optional(),
})

export type StableRun = Readonly<z.infer<typeof stableRun>>

const schema = z.object({
  drover: z.literal(1),
  /** `Upgraded`, `AlreadyThere`, `Prepared`, `Restarted`, or a reason for a failure from docs/reference/payload.md. */
  result: z.string().max(64),
  message: z.string().max(2048),
  /** Another attempt with the same release, by another pod, would have the same result. */
  final: z.boolean(),
  from: z.string().max(256).optional(),
  to: z.string().max(256).optional(),
  /** Name of the etcd snapshot that `prepare` took. */
  snapshot: z.string().max(256).optional(),
  /** From `prepare --ahead`: whether `prepare` has to run again for a backup. */
  needsBackup: z.boolean().optional(),
  /** From `prepare` in a supervised pod. */
  compared: comparedBinarySchema.optional(),
  /** With `Upgraded`, unless the unit or the node was unhealthy before and so was not verified. */
  stable: stableRun.optional(),
  /** What the backup lacks, such as its copy in S3. */
  backupWarning: z.string().max(512).optional(),
  /** What an operator should do although the command succeeded. */
  warning: z.string().max(512).optional(),
  /** Names the service's files that have changed since it started. */
  configWarning: z.string().max(512).optional(),
  /** Why the RPM packages have not followed the binary. */
  packageWarning: z.string().max(512).optional(),
  seconds: z.number().optional(),
  /** Last lines of the service's log. */
  log: z.string().max(4096).optional(),
})

export type PayloadResult = Readonly<z.infer<typeof schema>>

/** Returns undefined for any other termination message, such as the end of a log. */
export function parsePayloadResult(text: string): PayloadResult | undefined {
  if (!text.startsWith('{"drover":')) return undefined
  const parsed = parseStoredJson(text, schema)
  return parsed.is === 'Ok' ? parsed.value : undefined
}
