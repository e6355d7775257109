import { expect, test } from '@jest/globals'
import { parseManifests } from '../../../src/user-files/parse-manifests.ts'

const PATCH = '- {op: replace, path: /spec/interval, value: 1h}\n'

function read(kustomization: string, files: Record<string, string>, isNamed = false) {
  const all = Object.entries({ ...files, 'apps/wiki/kustomization.yaml': kustomization })
  const { objects, problems } = parseManifests(
    all.map(([name, text]) => ({ name, bytes: Buffer.from(text), isNamed })),
  )
  return [
    ...problems.map(({ severity, file }) => `${severity} ${file}`),
    ...objects.flatMap(({ kind, file }) => (kind === 'Kustomize-input' ? `skipped ${file}` : [])),
  ]
}

test.each([
  ['patches: [{path: a.yaml}]', 'apps/wiki/a.yaml'],
  ['\uFEFFpatches:\r\n- path: ./a.yaml\r\n', './apps/wiki/a.yaml'],
  ['patchesJson6902: [{path: ../a.yaml}]', 'apps/a.yaml'],
  ['patchesStrategicMerge: [a.yaml]', 'apps\\wiki\\a.yaml'],
  ['replacements: [{path: a.yaml}]', 'apps/wiki/a.yaml'],
  ['configMapGenerator: [{name: a, files: [key=data/a.json]}]', 'apps/wiki/data/a.json'],
  ['secretGenerator: [{name: a, envs: [a.yaml]}]', 'apps/wiki/a.yaml'],
  ['configurations: [a.yaml]', 'apps/wiki/a.yaml'],
  ['helmCharts: [{name: a, valuesFile: a.yaml}]', 'apps/wiki/a.yaml'],
  ['helmCharts: [{name: a}]', 'apps/wiki/charts/a/templates/a.yaml'],
])('%j makes %s an input', (kustomization, file) => {
  expect(read(kustomization, { [file]: PATCH })).toEqual([`skipped ${file}`])
})

test('a resource, an unlisted file and a file that the user names are still read', () => {
  const files = { 'apps/wiki/a.yaml': PATCH }
  expect([
    read('{resources: [a.yaml], patches: [{path: a.yaml}]}', files),
    read('patches: [{path: b.yaml}]', files),
    read('patches: [{path: a.yaml}]', files, true),
  ]).toEqual(Array(3).fill(['error apps/wiki/a.yaml']))
})

test('a patch of a Plan is skipped with a warning', () => {
  const patch = 'kind: Plan\nmetadata: {name: server}\nspec: {concurrency: 2}\n'
  expect(read('patches: [{path: a.yaml}]', { 'apps/wiki/a.yaml': patch })).toEqual([
    'warning apps/wiki/kustomization.yaml',
    'skipped apps/wiki/a.yaml',
  ])
})
