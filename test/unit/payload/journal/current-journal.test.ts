import { expect, test } from '@jest/globals'
import { currentJournal } from '../../../../src/payload/journal/current-journal.ts'
import { writeJournal } from '../../../../src/payload/journal/journal.ts'
import { BINARY, rke2Machine } from '../../../support/payload/kit.ts'
import { journalWith } from '../fixtures.ts'

test.each([
  ['before', 'replace', undefined],
  ['after', 'roll-back', '2023-11-14T22:13:21Z'],
])(
  'an old binary that was linked back %s the restart means phase %s',
  async (_, phase, restartAt) => {
    const files = rke2Machine('server').host.machine
    files.hardLink(BINARY, `${BINARY}.drover-previous`)
    writeJournal(files, journalWith({ restartAt }))
    expect(await currentJournal(files)).toMatchObject({ phase, tried: [] })
  },
)
