/** The pages that messages, alerts and comments name must exist, and cover their topic. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path/posix'
import { expect, test } from '@jest/globals'
import { manualFiles } from '../../../tools/cli-archives.js'
import { bundle } from '../../support/bundle.ts'
import { read } from '../../support/docs/snippets.ts'

/** What the messages, help texts and manifests of released versions send their readers there for. */
const RELEASED = [
  ['fleets.md', 'drover channel'],
  ['install.md', 'helm install'],
  ['manual-rollback.md', 'zz-drover-rejoin.yaml'],
  ['migration-from-suc.md', 'Replace a standalone SUC'],
  ['payload.md', '| Exit code | Result |'],
  ['plans.md', 'Kubernetes upgrades and other Plans'],
  ['runbook.md', '### `NodeLost`'],
  ['sandbox.md', 'drover demo --keep'],
  ['security.md', 'admission.exceptions'],
  ['settings.md', 'SYSTEM_UPGRADE_CONTROLLER_NAMESPACE'],
  ['testing.md', 'npm run simulate'],
  ['upgrade-a-cluster.md', 'drover upgrade --to'],
] as const

/** The page itself, or the one to which it refers in its first line. */
function follow(page: string): string {
  const text = read(`docs/${page}`)
  const target = /^See \[.+\]\(([^)#]+)/.exec(text)?.[1]
  return target === undefined ? text : read(`docs/${target}`)
}

test.each(RELEASED)('docs/%s leads to "%s"', (page, topic) => {
  expect(follow(page)).toContain(topic)
})

test('the sources and manifests name only pages that exist, and none that only refers to another', () => {
  const named = ['src', 'manifests', 'charts', 'examples', 'payload', 'tools']
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => join(folder, name)),
    )
    .filter((file) => statSync(file).isFile())
    .flatMap((file) => read(file).match(/(?<![\w/])docs\/[\w/-]+\.md/g) ?? [])

  expect(named.length).toBeGreaterThan(50)
  expect(named.filter((page) => !existsSync(page) || read(page).startsWith('See '))).toEqual([])
})

const shipped = manualFiles('.')
const isShipped = (path: string): boolean =>
  shipped.some((file) => file === path || file.startsWith(join(path, '/')))

test('every path that the program, its manifests or an earlier release prints comes with the command', () => {
  const printed = [...bundle().values(), read('dist/install.json')].flatMap(
    (text) =>
      text.match(
        /(?<![\w/-])(docs\/[\w/-]+\.md|examples\/[\w/-]+\.\w+|manifests\/components\/[\w-]+)/g,
      ) ?? [],
  )
  const released = RELEASED.map(([page]) => `docs/${page}`)

  expect(printed).toEqual(expect.arrayContaining(['docs/runbook.md', 'docs/rollback.md']))
  expect([...printed, ...released].filter((path) => !isShipped(path))).toEqual([])
})

test('the pages that come with the command link only to files that come with it', () => {
  const links = shipped
    .filter((file) => file.endsWith('.md'))
    .flatMap((page) =>
      [...read(page).matchAll(/(?:\]\(|\bsrc=")(?!https?:)([^)"#\s]+)/g)].map(([, path = '']) => ({
        page,
        target: join(dirname(page), path),
      })),
    )

  expect(links.length).toBeGreaterThan(100)
  expect(links.filter(({ target }) => !isShipped(target))).toEqual([])
})
