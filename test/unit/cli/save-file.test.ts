import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { buildSync } from 'esbuild'
import { saveNewFile } from '../../../src/cli/terminal/save-file.ts'
import { folderWith } from '../../support/cli/folder.ts'
import { root } from '../../support/root.ts'

test('a file that exists is kept, and the new one gets a number', async () => {
  const stem = `${folderWith({})}/setup`
  const paths = [`${stem}.sh`, `${stem}-2.sh`]

  const results = [await saveNewFile(stem, '.sh', 'one'), await saveNewFile(stem, '.sh', 'two')]

  expect(results).toEqual(paths.map((path) => ({ is: 'Saved', path })))
  expect(paths.map((path) => readFileSync(path, 'utf8'))).toEqual(['one', 'two'])
})

test('a file that cannot be written is reported with the cause', async () => {
  expect(await saveNewFile(`${folderWith({})}/missing/setup`, '.sh', '')).toEqual({
    is: 'Failed',
    message: expect.stringContaining('ENOENT'),
  })
})

test('the hundredth name is the last one', async () => {
  const numbered = Array.from({ length: 98 }, (_, index) => [`setup-${index + 2}.sh`, ''])
  const folder = folderWith({ 'setup.sh': '', ...Object.fromEntries(numbered) })
  const stem = `${folder}/setup`

  expect([await saveNewFile(stem, '.sh', 'one'), await saveNewFile(stem, '.sh', 'two')]).toEqual([
    { is: 'Saved', path: `${stem}-100.sh` },
    { is: 'Failed', message: `100 files named ${stem}*.sh exist` },
  ])
  expect(readdirSync(folder)).toHaveLength(100)
})

test('a write that fails halfway leaves no part of the text, and keeps the earlier file', () => {
  const folder = folderWith({ 'setup.sh': 'earlier' })
  const contents = `
    import { saveNewFile } from './src/cli/terminal/save-file.ts'
    saveNewFile('setup', '.sh', 'x'.repeat(5000)).then((file) => console.log(JSON.stringify(file)))`
  const stdin = { contents, resolveDir: root }
  const [bundle] = buildSync({ stdin, bundle: true, platform: 'node', write: false }).outputFiles

  // A limit of one block for each file acts like a full disk, and needs no privileges.
  const printed = execFileSync('sh', ['-c', 'ulimit -f 1 && exec "$0"', process.execPath], {
    input: bundle?.text,
    cwd: folder,
    encoding: 'utf8',
  })

  expect(JSON.parse(printed)).toEqual({
    is: 'Failed',
    message: expect.stringContaining('EFBIG'),
  })
  expect(readdirSync(folder)).toEqual(['setup.sh'])
})
