/** The page of `drover view` for several clusters, from the built command, in a real Chromium. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals'
import type { Served } from '../../support/fleet/kit.ts'
import { serveClusters } from '../../support/fleet/many-clusters.ts'
import { IN_STATE } from '../../support/fleet/views.ts'
import { type Chromium, type Look, startChromium, type Tab } from './chromium.ts'

const folder = mkdtempSync(join(tmpdir(), 'drover-fleet-page-'))
const DESK = { width: 1440, height: 900 }
let chromium: Chromium
let tab: Tab
let stop: () => Promise<void>

beforeAll(async () => {
  chromium = startChromium()
  tab = await chromium.newTab()
  await tab.send('Page.addScriptToEvaluateOnNewDocument', {
    source: 'const realNow = Date.now; let moved = 0; Date.now = () => realNow() + moved',
  })
})
afterEach(() => stop())
afterAll(async () => {
  await chromium.close()
  rmSync(folder, { recursive: true, force: true })
})

async function view(clusters: Record<string, Served>) {
  const KUBECONFIG = join(folder, 'kubeconfig')
  const server = await serveClusters(clusters, KUBECONFIG)
  const args = ['dist/main.js', 'view', '--context', '*', '--timeout', '1m']
  const child = spawn(process.execPath, args, { env: { KUBECONFIG } })
  stop = async () => {
    child.kill()
    await server.close()
  }
  const url = String((await once(child.stdout, 'data'))[0]).trim()
  return async (look: Look = DESK) => {
    await tab.open(url, look)
    await tab.until("document.querySelector('.who')")
  }
}

const texts = (query: string): Promise<string[]> =>
  tab.evaluate(`[...document.querySelectorAll('${query}')].map((one) => one.textContent.trim())`)

const overflows = () => tab.evaluate('document.documentElement.scrollWidth > innerWidth')

async function picture(name: string): Promise<void> {
  if (!process.env['UPDATE_DOCS']) return
  const { data } = await tab.send<{ data: string }>('Page.captureScreenshot')
  writeFileSync(`test/e2e/page/pictures/${name}.png`, Buffer.from(data, 'base64'))
}

test('three clusters: trouble leads, the page is live, and says when it is not', async () => {
  const clusters = { staging: IN_STATE.Done, canary: IN_STATE.Upgrading, shops: IN_STATE.Failed }
  await (await view(clusters))()
  await picture('three-clusters')
  expect(await texts('h1, .hero p, h2, .member a')).toEqual([
    '1 of 3 clusters needs attention',
    '1 failed, 1 upgrading, 1 done',
    'Failed 1',
    'shops',
    'Upgrading 1',
    'canary',
    'Done 1',
    'staging',
  ])
  expect((await texts('.member > *')).slice(0, 5).filter(Boolean)).toEqual([
    'shops',
    'v1.33.4+rke2r1 → v1.33.5+rke2r1',
    '1 of 3 nodes',
    'The upgrade of agent-2 failed',
  ])
  await tab.press('Tab')
  Object.assign(clusters, { canary: IN_STATE.Done, shops: IN_STATE.Done })
  await tab.until("document.title === '3 clusters on v1.33.4+rke2r1 · Drover'")
  expect(await tab.evaluate('document.activeElement.textContent')).toBe('shops')
  expect(tab.complaints).toEqual([])
  await stop()
  await tab.evaluate('setInterval(() => (moved += 60_000), 1000)')
  await tab.until("document.title.includes('drover view is not responding')")
}, 120_000)

test('500 clusters: the trouble is on the first screen, and every cluster has a link', async () => {
  const { Failed, Degraded, Upgrading, Waiting, Done } = IN_STATE
  const few: Served[] = [Failed, Degraded, 'down', 'down', ...Array(5).fill(Upgrading)]
  const stateOf = (i: number): Served => few[499 - i] ?? (i % 3 === 0 ? Waiting : Done)
  const open = await view(
    Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`shop-${i + 1}`, stateOf(i)])),
  )
  await open()
  await picture('500-clusters')
  expect(await texts('h1, h2')).toEqual([
    '4 of 500 clusters need attention',
    'Failed 1',
    'Degraded 1',
    'Unreachable 2',
    'Upgrading 5',
    'Waiting 164',
    'Done 327',
  ])
  expect(new Set(await texts('#nodes a')).size).toBe(500)
  const bottom = "[...document.querySelectorAll('.member')].at(-1).getBoundingClientRect().bottom"
  expect(await tab.evaluate(bottom)).toBeLessThan(DESK.height)
  expect(await tab.evaluate('document.body.scrollHeight')).toBeLessThan(4 * DESK.height)
  await open({ width: 390, height: 844, dark: true })
  await picture('500-clusters-phone')
  expect(await overflows()).toBe(false)
}, 180_000)

test("hostile names stay text, and each opens its own cluster's page", async () => {
  const names = [
    '<img src=x onerror="window.hit=1"></script>',
    '..',
    'arn:aws:eks/a%2Fb?c#d\\e',
    '__proto__',
    `\u202e${'w'.repeat(300)}`,
  ]
  const open = await view(Object.fromEntries(names.map((name) => [name, IN_STATE.Failed])))
  await open({ width: 390 })
  // The character that would reverse the text is not shown.
  const shown = names.map((name) => name.replace('\u202e', ''))
  expect([new Set(await texts('#nodes a')), await overflows()]).toEqual([new Set(shown), false])
  expect(await tab.evaluate('[window.hit, document.images.length]')).toEqual([null, 0])
  for (const name of shown) {
    await open()
    const link = `[...document.links].find((one) => one.textContent.trim() === ${JSON.stringify(name)})`
    await tab.open(await tab.evaluate(`${link}.href`), DESK)
    await tab.until(
      "document.querySelector('h1')?.textContent.endsWith('] The upgrade of agent-2 failed')",
    )
    expect((await texts('header b'))[0]).toBe(name)
  }
}, 180_000)

test('the page of a cluster that cannot be read says why', async () => {
  await (await view({ gone: 'down', here: IN_STATE.Done }))()
  await tab.open(await tab.evaluate('document.links[0].href'), DESK)
  await tab.until("document.querySelector('h1')?.textContent === 'Cannot read the cluster'")
  expect((await texts('#now')).join()).toContain('cluster agent disconnected')
  expect(await tab.evaluate("document.querySelector('header a').pathname")).toBe('/')
}, 120_000)
