/** A release channel that answers late, and the clients of SUC that wait for its conditions. */
import { expect } from '@jest/globals'
import type { Clock } from '../../../src/base/clock.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import type { Outside } from '../../../src/base/process.ts'
import { agents, NEW, story } from '../../support/controller/story.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

interface Condition {
  readonly type: string
  readonly status: string
}

let clock: Clock | undefined
/** A release channel that takes ten seconds to answer. */
const slowChannel: Outside = {
  ...noOutsideAccess,
  async get(_url, _headers, _timeoutMs, signal) {
    await clock?.sleep(10 * SECOND, signal)
    return {
      status: 302,
      statusLine: 'HTTP/1.1 302 Found',
      headers: { location: `https://example.com/tag/${NEW}` },
      body: '',
    }
  },
}

story(
  "none of SUC's conditions appears before there is an answer",
  { outside: slowChannel },
  async (s) => {
    clock = s.sandbox.clock
    await s.begin()
    await s.apply(agents({ version: undefined, channel: 'https://example.com/stable' }))
    await s.until(
      'it is resolved',
      () => s.condition('agents', 'LatestResolved') === 'True Channel: ',
      MINUTE,
    )
    const written = s.sandbox.history
      .filter(({ ref, status }) => ref.resource === 'plans' && status < 300)
      .map(
        ({ after }) =>
          (after?.['status'] as { conditions?: readonly Condition[] } | undefined)?.conditions ??
          [],
      )
    expect(written.flat().filter(({ status }) => status === 'Unknown')).toEqual([])
    // The other conditions do not wait for the channel.
    expect(
      written.find((conditions) => conditions.length > 0)?.map(({ type }) => type),
    ).not.toContain('LatestResolved')
  },
)
