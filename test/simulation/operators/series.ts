/** `npm run simulate -- --operators`. */
import type { SeedSeries } from '../seed-series.ts'
import { pairCoverage } from './pairs.ts'
import { playOperator } from './play.ts'

const REQUIRED = [
  'upgrade Upgraded',
  'upgrade Started',
  'upgrade Failed',
  'rollback RolledBack',
  'rollback Failed',
  'rollback RestoreRequired',
  'restart Restarted',
  'retry exit 0',
  'pause exit 0',
  'abort exit 0',
  'resume exit 0',
  'backup named',
  'advice followed',
  'budget advice followed',
]

export const OPERATOR_SERIES: SeedSeries = {
  options: ['--operators'],
  play: playOperator,
  required: REQUIRED,
  coverage: (results) => pairCoverage(results.map(({ pairs = [] }) => pairs)),
}
