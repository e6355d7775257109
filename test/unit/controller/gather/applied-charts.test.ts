import { expect, test } from '@jest/globals'
import { formatTime } from '../../../../src/base/clock.ts'
import { areChartsKept } from '../../../../src/controller/gather/applied-charts.ts'
import type { ChartJob } from '../../../../src/controller/gather/chart-jobs.ts'
import { ApiError } from '../../../../src/kube/client/api-error.ts'
import type { Client } from '../../../../src/kube/client/client.ts'

const [INSTALLED, RESTARTED] = [10_000, 60_000]
const JOBS = ['rke2-a', 'rke2-b'].map((chart) => ({ chart, createdAt: INSTALLED }) as ChartJob)

const applied = (name: string, at = RESTARTED) => ({
  involvedObject: { name },
  lastTimestamp: formatTime(at),
})
const wrote = (field: string, at: number) => ({ time: formatTime(at), fieldsV1: { [field]: {} } })
const BOTH = [applied('rke2-a'), applied('rke2-b')]
const SAME = [wrote('f:spec', INSTALLED), wrote('f:status', RESTARTED)]

test.each<[string, boolean, object[] | 'refused', object[]]>([
  ['all manifests are applied without a change', true, BOTH, SAME],
  [
    'one was applied only before the restart',
    false,
    [applied('rke2-a'), applied('rke2-b', INSTALLED)],
    SAME,
  ],
  ['a chart is newer than its Job', false, BOTH, [...SAME, wrote('f:spec', RESTARTED)]],
  ['the age of a chart is unknown', false, BOTH, []],
  ['events may not be listed', false, 'refused', SAME],
])('if %s, the charts are kept: %s', async (_name, isKept, items, managedFields) => {
  async function* pages() {
    if (items === 'refused') throw new ApiError('GET', { status: 403, body: null })
    yield { first: true, items }
  }
  const client = { pages, get: () => Promise.resolve({ metadata: { managedFields } }) }
  expect(await areChartsKept(client as unknown as Client, JOBS, RESTARTED)).toBe(isKept)
})
