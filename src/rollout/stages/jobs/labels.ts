import { LABEL_OUR_NODE, LABEL_OUR_PLAN, LABEL_ROLE } from '../../../api/names.ts'
import { safeName } from '../../../suc/names.ts'
import type { JobInput } from '../../../suc/pod.ts'

/** Labels of prepare Jobs and pull pods. Long values are shortened by SUC's rule for names. */
export function roleLabels(
  role: 'prepare' | 'pull',
  { plan, node }: Pick<JobInput, 'plan' | 'node'>,
): Record<string, string> {
  return {
    [LABEL_ROLE]: role,
    [LABEL_OUR_NODE]: safeName(node.name),
    [LABEL_OUR_PLAN]: safeName(plan.metadata.name),
  }
}
