import { expect, test } from '@jest/globals'
import { objectsText, readManifests } from '../../../../src/commands/validate/read-files.ts'
import { MAX_INPUT_BYTES, placeText } from '../../../../src/user-files/manifest.ts'
import { PATHS, plan, secret, TREE } from '../../../support/files/samples.ts'
import { folderWith } from '../../../support/cli/folder.ts'
import { lineOf } from '../../../support/cli/line.ts'

async function read(files: Readonly<Record<string, string>>, args: string) {
  const folder = folderWith(files)
  const line = lineOf('rehearse', args.replaceAll(/(?<!\w)@/g, folder).split(' '))
  const { objects, problems } = await readManifests(line, new AbortController().signal)
  const short = (text: string): string => text.replaceAll(folder, '@')
  return {
    names: objects.map(({ name }) => name).join(' '),
    said: objectsText(objects).map(short),
    problems: problems.map((one) => short(`${one.severity} ${placeText(one)}: ${one.message}`)),
  }
}

const NAMESPACE = 'apiVersion: v1\nkind: Namespace\nmetadata: {name: ns}\n'

test.each([...PATHS, ['-f @/x,y.yaml', 'xy']])('%s reads %s', async (args, names) => {
  expect(await read(TREE, args)).toMatchObject({ names, problems: [] })
})

test('beside a Plan, a file may have only other objects, or none', async () => {
  const files = { 'a.yaml': NAMESPACE, 'b.yaml': `${secret('')}---\n${plan()}`, 'c.yaml': '# a' }

  expect(await read(files, '-f @')).toMatchObject({
    said: ['Skipped in @/a.yaml: Namespace ns', 'Read from @/b.yaml: Secret s, Plan a'],
    problems: ['warning @/c.yaml:1: the file contains no objects'],
  })
})

const SOPS = 'sops: {mac: "ENC[AES256_GCM,data:YQ==]", version: 3.9.0}\n'

test('skips the settings of GitOps tools, and encrypted Secrets', async () => {
  const files = {
    'fleet.yaml': 'defaultNamespace: system-upgrade',
    'kustomization.yaml': 'resources: [plan.yaml]\npatches: [{target: {kind: Deployment}}]',
    'plan.yaml': plan(),
    'secret.sops.yaml': secret('data: {a: "ENC[AES256_GCM,data:YQ==]"}') + SOPS,
  }

  expect(await read(files, '-f @')).toMatchObject({
    said: [
      'Skipped in @/fleet.yaml: Fleet-settings',
      'Skipped in @/kustomization.yaml: Kustomize-settings',
      'Read from @/plan.yaml: Plan a',
      'Skipped in @/secret.sops.yaml: Secret s',
    ],
    problems: [],
  })
})

test.each([
  ['kustomization.yaml', 'patches: [{target: {kind: Plan}}]', /^warning .*kubectl kustomize/],
  ['b.yaml', plan('', 'b') + SOPS, /^error @\/b.yaml:6: .*sops decrypt/],
  ['fleet.yaml', plan().replace('kind: Plan\n', ''), /^error .*has no kind/],
  ['notes.yaml', 'a: b', /^error .*leave out the file/],
])('says what to do about %s', async (name, text, problem) => {
  const { problems } = await read({ 'a.yaml': plan(), [name]: text }, '-f @')

  expect(problems).toEqual([expect.stringMatching(problem)])
})

test.each([
  ['-f @/empty', 'error @/empty:1: no Plan or RolloutPolicy found'],
  ['-f @/sub -f @/empty', 'error @/empty:1: no Plan or RolloutPolicy found'],
  ['-f @/sub -f @', expect.stringMatching(/^error @: no Plan or RolloutPolicy found/)],
  ['-f @/ns', 'error @/ns:1: no Plan or RolloutPolicy found, only Namespace'],
  ['-f @/ns -f @/s', 'error @/ns, @/s: no Plan or RolloutPolicy found, only Namespace, Secret'],
  ['-f @', expect.stringMatching(/^error @: no Plan .* subdirectories only with -R$/)],
  ['-f @/sub -f @/*.json', 'error @/*.json: no such file or directory'],
  ['-f @/[z-a]', 'error @/[z-a]: no such file or directory'],
  [
    '-f https://me:pw@example.test/a.yaml?token=t',
    expect.stringMatching(/^error https:\/\/example.test\/a.yaml: URLs are not supported/),
  ],
])('%s is an error', async (args, problem) => {
  const files = { empty: '', ns: NAMESPACE, s: secret(''), 'sub/a.yaml': plan() }

  expect((await read(files, args)).problems).toEqual([problem])
})

test.each([
  ['-f - -f -', /only once/],
  ['-f=', /needs a path/],
])('%s is a usage error', async (args, message) => {
  await expect(read({}, args)).rejects.toMatchObject({
    code: 'Usage',
    message: expect.stringMatching(message),
  })
})

test('the limit of size is for all files together', async () => {
  const files = { a: `${plan()}#`.padEnd(MAX_INPUT_BYTES, 'x'), b: '\n' }

  expect(await read(files, '-f @/a')).toMatchObject({ names: 'a', problems: [] })
  expect((await read(files, '-f @/a -f @/b')).problems).toEqual([
    expect.stringMatching(/^error @\/b: the input is larger than 10 MiB in total/),
  ])
})
