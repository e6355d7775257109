/** The summary at the end of the demo. */
import { formatSpan } from '../../cli/terminal/time-format.ts'

export interface DemoVerdict {
  readonly what: string
  readonly ok: boolean
  /** What was observed; for a broken promise, the first violation. */
  readonly seen: string
}

export interface Figures {
  readonly verdicts: readonly DemoVerdict[]
  /** The API server's response to each eviction. */
  readonly evictions: readonly { readonly status: number }[]
  readonly nodes: number
  readonly elapsedMs: number
  readonly from: string
  readonly target: string
}

export const passed = (verdicts: readonly DemoVerdict[]): boolean =>
  verdicts.every((verdict) => verdict.ok)

export function summary({
  verdicts,
  evictions,
  nodes,
  elapsedMs,
  from,
  target,
}: Figures): string[] {
  const accepted = evictions.filter(({ status }) => status < 300).length
  const refused = evictions.filter(({ status }) => status === 429).length
  return [
    'Summary',
    `  nodes      ${nodes}, from ${from} to ${target}`,
    `  time       ${formatSpan(elapsedMs)} on the simulated clock`,
    `  evictions  ${accepted} accepted, ${refused} refused by a PodDisruptionBudget and retried`,
    "  checks     from the simulated machines, pods and the API server's history:",
    ...verdictLines(verdicts),
  ]
}

export const verdictLines = (verdicts: readonly DemoVerdict[]): string[] =>
  verdicts.map(({ ok, what, seen }) => `    ${ok ? 'ok    ' : 'BROKEN'}  ${what}: ${seen}`)
