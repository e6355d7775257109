/** The gate of `examples/removed-apis.yaml`, between a Prometheus server and a rollout. */
import { expect } from '@jest/globals'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import type { Outside } from '../../../src/base/process.ts'
import { agents, story } from '../../support/controller/story.ts'
import { objectsIn, read } from '../../support/docs/snippets.ts'
import { MINUTE } from '../../support/time.ts'

const EXAMPLE = 'examples/removed-apis.yaml'
const API = 'http://rancher-monitoring-prometheus.cattle-monitoring-system:9090/api/v1/query?'
/** What the example's query gives if there are no such requests. */
const NONE = { metric: {}, value: [1, '0'] }
const CRONJOBS = {
  metric: { group: 'batch', version: 'v1beta1', resource: 'cronjobs' },
  value: [1, '1'],
}

let result: readonly object[] = []
const outside: Outside = {
  ...noOutsideAccess,
  get(url, ...rest) {
    if (!url.startsWith(API)) return noOutsideAccess.get(url, ...rest)
    const body = JSON.stringify({ status: 'success', data: { resultType: 'vector', result } })
    return Promise.resolve({ status: 200, statusLine: 'HTTP/1.1 200 OK', headers: {}, body })
  },
}

story(
  'no node is taken while an API that the next version no longer has is requested, or nobody knows',
  { outside },
  async (s) => {
    const says = (text: string) => () => s.condition('server-plan', 'Complete').includes(text)
    await s.begin()
    for (const policy of objectsIn(EXAMPLE, read(EXAMPLE))) await s.apply(policy)
    await s.apply(agents({}, {}, 'server-plan'))
    await s.until(
      'it is unknown',
      says('gate "removed-apis" of RolloutPolicy removed-apis: cannot evaluate the check: '),
      2 * MINUTE,
    )
    result = [CRONJOBS, NONE]
    await s.until(
      'the API is named',
      says('the query returned 1 for {group="batch", version="v1beta1", resource="cronjobs"}'),
      2 * MINUTE,
    )
    await s.wait(10 * MINUTE)
    expect([s.slots('server-plan'), s.runs('agent-1')]).toEqual([[], 0])
    result = [NONE]
    await s.until('complete', () => s.condition('server-plan', 'Complete').startsWith('True'))
  },
)
