import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import type { Deployment } from '../../../src/kube/objects/types.ts'
import {
  type Manifest,
  manifestsOf,
  only,
  parseManifests,
} from '../../support/manifests/objects.ts'

const byName = (objects: readonly Manifest[]) =>
  new Map(
    objects.map((object) => [
      `${object.apiVersion} ${object.kind} ${object.metadata.namespace ?? ''}/${object.metadata.name}`,
      object,
    ]),
  )

test('kustomize builds exactly the objects of the files, and the CRDs', () => {
  const built = parseManifests(
    execFileSync('kubectl', ['kustomize', 'manifests'], { encoding: 'utf8' }),
    'kubectl kustomize',
  )

  expect(byName(built)).toEqual(byName([...manifestsOf('crds'), ...manifestsOf('manifests')]))
})

/** Builds a copy of the manifests with an edited kustomization.yaml. */
function buildWith(edit: (text: string) => string): string {
  const folder = mkdtempSync(join(tmpdir(), 'drover-kustomize-'))
  try {
    cpSync('crds', join(folder, 'crds'), { recursive: true })
    cpSync('manifests', join(folder, 'manifests'), { recursive: true })
    const file = join(folder, 'manifests/kustomization.yaml')
    writeFileSync(file, edit(readFileSync(file, 'utf8')))
    return execFileSync('kubectl', ['kustomize', join(folder, 'manifests')], { encoding: 'utf8' })
  } finally {
    rmSync(folder, { recursive: true })
  }
}

test('the kustomization of docs/install.md adds an optional part to a release', () => {
  const text =
    /^cat > release\/kustomization\.yaml <<END\n([^]*?)^END$/m.exec(
      readFileSync('docs/install.md', 'utf8'),
    )?.[1] ?? ''
  const folder = mkdtempSync(join(tmpdir(), 'drover-kustomize-'))
  try {
    const release = join(folder, 'release')
    execFileSync(
      process.execPath,
      ['tools/task.js', 'release', '--allow-dirty', '--out', release],
      { stdio: 'ignore' },
    )
    cpSync('manifests', join(folder, 'manifests'), { recursive: true })
    writeFileSync(join(release, 'kustomization.yaml'), text)
    const built = parseManifests(
      execFileSync('kubectl', ['kustomize', release], { encoding: 'utf8' }),
      'kubectl kustomize',
    )
    const expected = [
      ...manifestsOf('crds'),
      ...manifestsOf('manifests'),
      ...manifestsOf('manifests/components/monitoring'),
    ]

    expect([...byName(built).keys()].toSorted()).toEqual([...byName(expected).keys()].toSorted())
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test('the optional parts are built when their lines in the kustomization are uncommented', () => {
  const parts = readdirSync('manifests/components')
  const built = parseManifests(
    buildWith((text) => text.replace(/^# (components:| {2}- )/gm, '$1')),
    'kubectl kustomize',
  )
  const expected = [
    ...manifestsOf('crds'),
    ...manifestsOf('manifests'),
    ...parts.flatMap((part) => manifestsOf(`manifests/components/${part}`)),
  ]

  expect([...byName(built).keys()].toSorted()).toEqual([...byName(expected).keys()].toSorted())
  const required = only<Deployment>(built, 'Deployment', 'drover').spec?.template.spec?.affinity
    ?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution
  expect(required?.nodeSelectorTerms).toEqual([
    { matchExpressions: [{ key: 'kubernetes.io/os', operator: 'In', values: ['linux'] }] },
  ])
})

test.each([
  ['components: [components/any-node, components/channel]', false],
  ['components: [components/channel, components/any-node]', false],
  ['components: [components/any-node, components/channel]\nnamePrefix: p-', false],
  ['components: [components/channel]', true],
])('with %j, whether pods need a control-plane node is %s', (lines, isNeeded) => {
  const built = parseManifests(
    buildWith((text) => `${text}${lines}\n`),
    'kubectl kustomize',
  )
  const needs = built
    .filter(({ kind }) => kind === 'Deployment')
    .map((one) => (one as Deployment).spec?.template.spec?.affinity?.nodeAffinity)
    .map((affinity) => JSON.stringify(affinity).includes('control-plane'))

  expect(needs).toEqual([isNeeded, isNeeded])
})

test('the channel can be built without the controller', () => {
  const built = parseManifests(
    buildWith(() => 'components: [components/channel]'),
    'kubectl kustomize',
  )

  expect(byName(built)).toEqual(byName(manifestsOf('manifests/components/channel')))
})
