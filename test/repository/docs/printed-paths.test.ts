/**
 * The pages that messages, alerts and comments name must exist, and cover their topic. When a page
 * that a release names moves, it leaves a stub: the single line `See [Title](path).`
 */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path/posix'
import { expect, test } from '@jest/globals'
import { BLOCKER_REASONS } from '../../../src/api/reasons/reasons.ts'
import { manualFiles } from '../../../tools/cli-archives.js'
import { recordedReleases } from '../../compatibility/recordings.ts'
import { bundle } from '../../support/bundle.ts'
import { anchorsOf, read } from '../../support/docs/snippets.ts'

/** The releases that the two lists below cover. */
const COVERED = ['3bb2bc3', '9eaa453', 'ad7be31', 'cbab0bd', 'eb3e889']

/**
 * The pages that released messages, help texts, manifests and examples name, each with what its
 * readers come for. To find those of a release, run this, and skip the comments in src:
 *
 *   git grep -E 'docs/[a-z/-]+\.md' COMMIT -- src manifests charts crds examples ':!*.md'
 */
const RELEASED = [
  ['automatic-upgrades.md', 'minAge'],
  ['channels.md', 'Location'],
  ['development/testing.md', 'npm run simulate'],
  ['fleets.md', 'drover channel'],
  ['gitops.md', 'argocd-cm'],
  ['install.md', 'helm install'],
  ['manual-rollback.md', 'zz-drover-rejoin.yaml'],
  ['metrics.md', 'drover_stalled'],
  ['migration-from-suc.md', 'Replace a standalone SUC'],
  ['payload.md', '| Exit code | Result |'],
  ['plans.md', 'Kubernetes upgrades and other Plans'],
  ['policies.md', 'notify:'],
  ['policy.md', 'onTimeout'],
  ['policy-reference.md', 'onTimeout'],
  ['quick-start.md', 'drover demo --keep'],
  ['reference/air-gap.md', '--images'],
  ['reference/bundled-crds.md', 'drover.io/allow-crd-loss'],
  ['reference/channels.md', 'Location'],
  ['reference/gitops.md', 'argocd-cm'],
  ['reference/manual-rollback.md', 'zz-drover-rejoin.yaml'],
  ['reference/metrics.md', 'drover_stalled'],
  ['reference/notifications.md', 'test-notify'],
  ['reference/payload.md', '| Exit code | Result |'],
  ['reference/permissions.md', 'CustomResourceDefinitions'],
  ['reference/policy-fields.md', 'onTimeout'],
  ['reference/rpm.md', 'DROVER_SUPERVISE_RPM'],
  ['reference/settings.md', 'SYSTEM_UPGRADE_CONTROLLER_NAMESPACE'],
  ['reference/supervision.md', 'DROVER_SUPERVISE'],
  ['reference/upgrade.md', 'drover upgrade'],
  ['reference/versions.md', 'DROVER_PAYLOAD_ALLOW_DOWNGRADE'],
  ['restart.md', 'certificates'],
  ['rollback.md', 'drover rollback'],
  ['runbook.md', '### `NodeLost`'],
  ['sandbox.md', 'drover demo --keep'],
  ['security.md', 'admission.exceptions'],
  ['settings.md', 'SYSTEM_UPGRADE_CONTROLLER_NAMESPACE'],
  ['suc-and-rancher.md', 'kubectl delete clusterrolebinding'],
  ['testing.md', 'npm run simulate'],
  ['upgrade-a-cluster.md', 'drover upgrade --to'],
] as const

/** The headings that releases link to, or quote in a message. */
const RELEASED_ANCHORS = [
  ['gitops.md', 'argo-cd'],
  ['install.md', 'go-back-to-an-earlier-drover'],
  ['install.md', 'remove-drover'],
  ['install.md', 'update-drover'],
  ['policies.md', 'add-to-it'],
  ['reference/gitops.md', 'argo-cd'],
  ['reference/manual-rollback.md', 'with-the-upstream-images'],
  ['reference/supervision.md', 'when-a-node-falls-back'],
  ['runbook.md', 'degraded-cluster'],
  ['runbook.md', 'failures'],
  ['runbook.md', 'internalerror'],
  ['runbook.md', 'no-leader'],
  ['runbook.md', 'nodelost'],
  ['runbook.md', 'runbook'],
  ['runbook.md', 'silent-channel'],
  ['runbook.md', 'stuck-soak'],
  ['runbook.md', 'versionunresolved'],
  ['runbook.md', 'warnings'],
  ['runbook.md', 'withdrawn-release'],
] as const

/** The path of the page itself, or of its target if it is a stub. */
function follow(page: string): string {
  const path = join('docs', page)
  const target = /^See \[.+?\]\(([^)#]+)/.exec(read(path))?.[1]
  return target === undefined ? path : join(dirname(path), target)
}

test('the lists cover every recorded release', () => {
  expect(recordedReleases().map(({ commit }) => commit)).toEqual(COVERED)
})

test.each(RELEASED)('docs/%s leads to "%s"', (page, topic) => {
  expect(read(follow(page))).toContain(topic)
})

test.each(RELEASED_ANCHORS)('docs/%s leads to the heading #%s', (page, anchor) => {
  expect(anchorsOf(follow(page))).toContain(anchor)
})

test('the runbook has each anchor that the alert DroverNeedsPerson builds from a reason', () => {
  const anchors = anchorsOf(follow('runbook.md'))
  const printed = Object.keys(BLOCKER_REASONS).map((reason) => reason.toLowerCase())

  expect(printed.filter((anchor) => !anchors.includes(anchor))).toEqual([])
})

test('the sources and manifests name only pages that exist, and none that only refers to another', () => {
  const named = ['src', 'manifests', 'charts', 'examples', 'upgrade-image', 'tools']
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
