/**
 * `rehearse` and `explain` before Drover is installed, which is when somebody who thinks of
 * migrating tries them.
 */
import { expect } from '@jest/globals'
import { readSnapshot } from '../../../../src/inspect/rehearsal/snapshot.ts'
import { settingsFor } from '../../../support/controller/harness.ts'
import { story } from '../../../support/controller/story.ts'
import { SECOND } from '../../../support/time.ts'

story(
  'a cluster without the kind Plan is rehearsed, or the answer says at once what is missing',
  { cluster: { servers: 1, agents: 0 } },
  async (s) => {
    const from = s.sandbox.clock.mono()
    const read = readSnapshot(s.sandbox.process('laptop', 'admin'), settingsFor())
    const said = await s.sandbox.finish(read.then(() => 'rehearsed', String))
    expect({ said, quick: s.sandbox.clock.mono() - from < 30 * SECOND }).toEqual({
      said: expect.stringMatching(/rehearsed|CRD|install/i),
      quick: true,
    })
  },
)
