import { expect, test } from '@jest/globals'
import { chartsByJobs, chartsByReleases } from '../../../../src/controller/gather/chart-states.ts'
import { ApiError } from '../../../../src/kube/client/api-error.ts'

const NOW = Date.UTC(2026, 8, 1)
const SKEW_MS = 3_600_000
const RETRIES = {}
const COMPLETES = { EXPECTED_RELEASE_REVISION: '1' }
const REPLACED = { ...COMPLETES, CONFIG_HASH: 'a' }

function running(variables: object, uid = 'first') {
  const env = Object.entries(variables).map(([name, value]) => ({ name, value }))
  const metadata = { name: 'helm-install-rke2-canal', uid }
  return { metadata, spec: { template: { spec: { containers: [{ env }] } } } }
}

const complete = (variables: object, secondsAgo: number, uid?: string) => ({
  ...running(variables, uid),
  status: {
    conditions: [{ type: 'Complete', status: 'True' }],
    completionTime: new Date(NOW - secondsAgo * 1000).toISOString(),
  },
})

function podThatSkipped(restartCount: number) {
  const message = 'Current release revision 2 does not match expected revision 1\n'
  return {
    metadata: { ownerReferences: [{ uid: 'first' }] },
    status: { containerStatuses: [{ restartCount, state: { terminated: { message } } }] },
  }
}

const revision = (version: number, status: string) => ({
  metadata: { labels: { name: 'rke2-canal', status, version: String(version) } },
})

type Lists = Record<string, readonly object[] | 'Forbidden'>

async function statesOf(reader: typeof chartsByJobs, reads: readonly Lists[]) {
  const states: (string | undefined)[] = []
  async function* pages(path: string) {
    const items = reads[states.length]![path.split('/').at(-1)!] ?? []
    if (items === 'Forbidden') throw new ApiError(`GET ${path}`, { status: 403 })
    yield { first: true, items }
  }
  const read = reader(
    { pages, skew: () => SKEW_MS } as never,
    { wall: () => NOW - SKEW_MS } as never,
  )
  while (states.length < reads.length) states.push((await read())[0]?.state)
  return states
}

const pods = [podThatSkipped(1)]

test.each<[string, Lists[], (string | undefined)[]]>([
  [
    'an older Job is believed at once',
    [{ jobs: [complete(RETRIES, 0)] }, {}],
    ['Installed', undefined],
  ],
  [
    'a newer Job must stay complete',
    [
      { jobs: [running(REPLACED)] },
      { jobs: [complete(REPLACED, 29)] },
      { jobs: [complete(REPLACED, 30)] },
    ],
    ['Installing', 'Unconfirmed', 'Installed'],
  ],
  [
    'a Job that is repeated has failed, until one stays',
    [
      { jobs: [running(REPLACED)] },
      { jobs: [complete(REPLACED, 1, 'second')] },
      { jobs: [running(REPLACED, 'third')] },
      { jobs: [complete(REPLACED, 30, 'third')] },
    ],
    ['Installing', 'ReleaseFailed', 'ReleaseFailed', 'Installed'],
  ],
  [
    "another chart's Job is no repetition",
    [
      { jobs: [complete(REPLACED, 1)], pods },
      { jobs: [running({ ...REPLACED, CONFIG_HASH: 'b' }, 'second')] },
    ],
    ['ReleaseFailed', 'Installing'],
  ],
  [
    'one read between two Jobs ends no fault',
    [{ jobs: [running(REPLACED)] }, {}, {}],
    ['Installing', 'Installing', undefined],
  ],
  [
    'a pod that gave up is remembered after its deletion',
    [{ jobs: [complete(COMPLETES, 600)], pods }, { jobs: [complete(COMPLETES, 630)] }],
    ['ReleaseFailed', 'ReleaseFailed'],
  ],
  [
    'a pod that followed an evicted one has not failed',
    [{ jobs: [complete(COMPLETES, 600)], pods: [podThatSkipped(0)] }],
    ['Installed'],
  ],
  [
    'the pod of an earlier Job says nothing',
    [{ jobs: [complete(COMPLETES, 600, 'second')], pods }],
    ['Installed'],
  ],
])('%s', async (_name, reads, expected) => {
  expect(await statesOf(chartsByJobs, reads)).toEqual(expected)
})

test.each<[string, object, Lists[string], string]>([
  [
    'has failed',
    complete(COMPLETES, 600),
    [revision(10, 'failed'), revision(9, 'deployed')],
    'ReleaseFailed',
  ],
  [
    'was repaired',
    complete(REPLACED, 1),
    [revision(10, 'deployed'), revision(9, 'failed')],
    'Installed',
  ],
  ['was interrupted', complete(COMPLETES, 600), [revision(2, 'pending-upgrade')], 'ReleaseFailed'],
  ['is still the old one', running(REPLACED), [revision(1, 'deployed')], 'Installing'],
  ['may not be read', complete(REPLACED, 600), 'Forbidden', 'Installed'],
])('a command sees a release that %s', async (_name, job, secrets, expected) => {
  expect(await statesOf(chartsByReleases, [{ jobs: [job], secrets }])).toEqual([expected])
})

test("a new leader's first read is not misled by the gap between two Jobs of a failed chart", async () => {
  const jobs: object[] = []
  async function* pages() {
    yield { first: true, items: jobs }
  }
  const clock = { wall: () => NOW, sleep: async () => jobs.push(running(REPLACED)) }
  const read = chartsByJobs({ pages, skew: () => 0 } as never, clock as never)
  expect(await read()).toEqual([])
  expect(await read({ 'rke2-canal': '' })).toMatchObject([{ state: 'Installing' }])
})
