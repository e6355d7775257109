/** The part of the stored health record that describes nodes and workloads which are no components. */
import * as z from 'zod'

export const BEFORE_ROLLOUT_FIELDS = {
  /** The nodes when the rollout began. `unready` has digests of their names. */
  nodesBefore: z
    .looseObject({
      at: z.number(),
      serverVersions: z.array(z.string()),
      unready: z.array(z.string()),
    })
    .optional(),
  /** The workloads of any namespace that lacked pods then, by the digests of their IDs. */
  workloadsBefore: z
    .looseObject({
      missing: z.record(z.string(), z.union([z.number(), z.literal('all')])),
      /** The other namespaces could not be read, or had too many. */
      onlyKubeSystem: z.boolean().optional(),
    })
    .optional(),
}
