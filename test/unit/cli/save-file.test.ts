import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { saveNewFile } from '../../../src/cli/terminal/save-file.ts'
import { folderWith } from '../../support/cli/folder.ts'

test('a file that exists is kept, and the new one gets a number', async () => {
  const stem = `${folderWith({})}/setup`
  const paths = [`${stem}.sh`, `${stem}-2.sh`]

  const results = [await saveNewFile(stem, '.sh', 'one'), await saveNewFile(stem, '.sh', 'two')]

  expect(results).toEqual(paths.map((path) => ({ state: 'Saved', path })))
  expect(paths.map((path) => readFileSync(path, 'utf8'))).toEqual(['one', 'two'])
})

test('a file that cannot be written is reported with the cause', async () => {
  expect(await saveNewFile(`${folderWith({})}/missing/setup`, '.sh', '')).toEqual({
    state: 'Failed',
    message: expect.stringContaining('ENOENT'),
  })
})
