/** Warns of minor versions that Kubernetes no longer maintains. */
import { END_OF_LIFE, type EndOfLife } from '../../api/releases/end-of-life.ts'
import { parseCore } from '../../api/releases/version.ts'
import { upToFive } from '../../base/text.ts'
import type { CheckedUpgrade } from '../../operate/planning/checked-upgrade.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'

/** With a target, only the target counts: an upgrade to a maintained version is the remedy. */
export function checkEndOfLife({ to, nodes, reconcile }: CheckedUpgrade): CheckOutcome {
  const { wall } = reconcile.cluster.now
  const hasEnded = ({ lastDay }: EndOfLife): boolean =>
    wall > Date.parse(`${lastDay}T23:59:59.999Z`)
  const ended = END_OF_LIFE.filter(hasEnded)
  const maintained = END_OF_LIFE.find((row) => !hasEnded(row))
  const goal = maintained === undefined ? 'a maintained version' : `v1.${maintained.minor} or later`
  const warning = ({ minor, lastDay, source }: EndOfLife, subject: string): CheckProblem => ({
    code: 'EndOfLife',
    severity: 'warning',
    message: `Kubernetes v1.${minor} (${subject}) reached its end of life on ${lastDay}`,
    fix: `To get security fixes, plan an upgrade to ${goal}. See ${source}`,
  })

  if (to !== undefined) {
    const row = ended.find(({ minor }) => minor === to.minor)
    return row === undefined ? {} : { problems: [warning(row, 'the target')] }
  }
  const problems = ended.flatMap((row) => {
    const names = nodes
      .filter(({ kubeletVersion }) => parseCore(kubeletVersion)?.minor === row.minor)
      .map(({ name }) => name)
    return names.length === 0 ? [] : [warning(row, `on ${upToFive(names)}`)]
  })
  return { problems }
}
