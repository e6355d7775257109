/**
 * What the Helm chart has in common with other files of the project. `npm run test:helm` checks
 * what Helm makes of it.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { parse, parseAllDocuments } from 'yaml'
import { MIN_KUBERNETES_MINOR } from '../../../src/controller/setup/kubernetes-version.ts'

const CHART = 'charts/drover'

test('what tools/write-manifests.js writes is up to date, and what it no longer writes is gone', () => {
  const folder = mkdtempSync(join(tmpdir(), 'drover-chart-'))
  const filesIn = (root: string) =>
    readdirSync(root, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name).slice(root.length + 1))
  try {
    execFileSync(process.execPath, ['tools/write-manifests.js', folder])
    for (const file of filesIn(folder))
      expect([file, readFileSync(file, 'utf8')]).toEqual([
        file,
        readFileSync(join(folder, file), 'utf8'),
      ])
    const written = filesIn(join(folder, CHART))
    const others = filesIn(CHART).filter((file) => !written.includes(file))
    expect(
      others.filter((file) =>
        readFileSync(join(CHART, file), 'utf8').startsWith('{{- /* Written by'),
      ),
    ).toEqual([])
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test.each(['charts/drover/crds', 'crds', 'examples', 'manifests'])(
  'kubectl and Helm, which read YAML 1.1, find in %s what is meant',
  (folder) => {
    const read = (file: string, version: '1.1' | '1.2') =>
      parseAllDocuments(readFileSync(join(folder, file), 'utf8'), { version }).map(
        (document) => document.toJS() as unknown,
      )
    const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
      name.endsWith('.yaml'),
    )

    expect(files.length).toBeGreaterThan(1)
    for (const file of files) expect([file, read(file, '1.1')]).toEqual([file, read(file, '1.2')])
  },
)

test('the chart has the version of the package', () => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }
  expect(parse(readFileSync(`${CHART}/Chart.yaml`, 'utf8'))).toMatchObject({
    version,
    appVersion: version,
  })
})

test('the chart requires the oldest Kubernetes version that the controller supports', () => {
  expect(parse(readFileSync(`${CHART}/Chart.yaml`, 'utf8'))).toMatchObject({
    kubeVersion: `>=1.${MIN_KUBERNETES_MINOR}.0-0`,
  })
})
