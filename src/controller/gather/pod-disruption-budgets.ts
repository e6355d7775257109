/**
 * Reads the PodDisruptionBudgets of the cluster. They only predict what the Eviction API will
 * answer, so drains continue without them when they are too many or too large to read.
 */
import type { PodDisruptionBudget } from '../../kube/objects/types.ts'
import { readBoundedList } from './bounded-list.ts'
import type { Reader, Sources } from './reader.ts'

/** Most budgets have 1 to 2 KB. */
const LIMITS = { maxItems: 5_000, maxBytes: 8_000_000 }

export const budgetsReader = ({ client }: Sources): Reader<'budgets'> => ({
  maxPauseMs: 600_000,
  async read() {
    const budgets = await readBoundedList<PodDisruptionBudget>(
      client,
      '/apis/policy/v1/poddisruptionbudgets',
      LIMITS,
    )
    if (budgets === undefined)
      throw new Error(
        `the cluster has more than ${LIMITS.maxItems} PodDisruptionBudgets, which is too ` +
          'many for Drover to check',
      )
    return budgets
  },
})
