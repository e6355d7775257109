/** What the page of `drover view` says, how it looks and how it is used, in a real Chromium. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from '@jest/globals'
import { follow, type Follower } from '../../../src/inspect/view/follow.ts'
import { HEADLINES } from '../../../src/inspect/view/headline.ts'
import {
  type PageServer,
  servePage,
  type Site,
  viewRoute,
} from '../../../src/commands/view/page-server.ts'
import { drawStatus } from '../../../src/inspect/view/status-text.ts'
import type { Notice, View } from '../../../src/inspect/view/view.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { supervisedCluster } from '../../scenarios/commands/upgrade/rollback-kit.ts'
import { NEW, OLD, settingsFor } from '../../support/controller/harness.ts'
import { playDemo } from '../../support/demo.ts'
import { example, states } from '../../support/view/states.ts'
import { type Chromium, startChromium, type Tab } from './chromium.ts'

const FOLDER = 'test/e2e/page'
const PHONE = { width: 390 }
const DESK = { width: 1440 }
const ALL = { ...states, example }

let watches: AbortController
let chromium: Chromium
let tab: Tab
let server: PageServer
let shown: View
let silentMs: number
let follower: Follower
const site: Site = (path) => viewRoute(path, () => follower)

beforeAll(async () => {
  chromium = startChromium()
  tab = await chromium.newTab()
  // Lets a test move the page's clock.
  await tab.send('Page.addScriptToEvaluateOnNewDocument', {
    source: 'const realNow = Date.now; let moved = 0; Date.now = () => realNow() + moved',
  })
  server = await servePage(site, 0)
})
beforeEach(() => {
  silentMs = 0
  watches = new AbortController()
})
afterEach(() => watches.abort())
afterAll(async () => {
  await chromium.close()
  await server.close()
})

async function open(view: View, look: Parameters<Tab['open']>[1]): Promise<void> {
  shown = view
  // The server remembers the order of each follower's rows.
  follower = { view: () => shown, silentMs: () => silentMs }
  await tab.open(server.url, look)
  await tab.until("document.querySelector('.who')")
}

const texts = (query: string): Promise<string[]> =>
  tab.evaluate(`[...document.querySelectorAll('${query}')].map((each) => each.textContent.trim())`)

/** With `UPDATE_DOCS=1`, keeps a picture of the page for readers. */
async function keepPicture(name: string, { width } = DESK): Promise<void> {
  if (process.env['UPDATE_DOCS'] !== '1') return
  const clip = { x: 0, y: 0, width, height: 900, scale: 1 }
  const { data } = await tab.send<{ data: string }>('Page.captureScreenshot', { clip })
  writeFileSync(join(FOLDER, 'pictures', `${name}.png`), Buffer.from(data, 'base64'))
}

const OWN_LINE = ['heading', 'image', 'button', 'DisclosureTriangle', 'StaticText', 'listitem']

/** What is read aloud, a line for each element; what repeats its parent's name is left out. */
async function spoken(): Promise<string[]> {
  const lines: string[] = []
  for (const { role, name } of await tab.accessible()) {
    const text = name.trim()
    if (text === '' || !OWN_LINE.includes(role) || lines.at(-1)?.includes(text)) continue
    lines.push(
      role === 'StaticText' ? text : `${{ DisclosureTriangle: 'row' }[role] ?? role}: ${text}`,
    )
  }
  return lines
}

/**
 * Colours, and where they begin and end in percent of the width. Unlike pictures, these are the
 * same with all fonts.
 */
const drawn = (): Promise<string[]> =>
  tab.evaluate(`(() => {
    const look = (element) => {
      const { backgroundColor, backgroundImage, borderTopStyle } = getComputedStyle(element)
      if (borderTopStyle === 'dashed') return 'dashed'
      const colors = (backgroundImage === 'none' ? backgroundColor : backgroundImage).match(/rgba?\\([^)]*\\)/)[0].match(/\\d+/g).slice(0, 3)
      return (backgroundImage === 'none' ? '' : 'hatched ') + '#' + colors.map((color) => Number(color).toString(16).padStart(2, '0')).join('')
    }
    const boxes = (parent) => {
      const { left, width } = parent.getBoundingClientRect()
      const percent = (x) => Math.round(100 * (x - left) / width)
      return [...parent.querySelectorAll('i:not(.fold, .now)')].map((box) => {
        const { left, right } = box.getBoundingClientRect()
        return look(box) + ' ' + percent(left) + '-' + percent(right)
      }).join(', ')
    }
    const rows = [...document.querySelectorAll('#nodes summary')].map((row) => row.querySelector('.name').textContent + ': ' + boxes(row.querySelector('.track')))
    return ['band: ' + look(document.querySelector('#now')), 'bar: ' + boxes(document.querySelector('.bar')), ...rows]
  })()`)

test("the demo's page has no notice during a drain, and is the README's picture", async () => {
  const { views } = await playDemo()
  const drainsLaterAgent = (view: View): boolean => {
    const text = drawStatus(view, { width: 80, color: false }).join('\n')
    return text.includes('✓ agent') && text.includes('Draining')
  }
  await open(views.findLast(drainsLaterAgent)!, DESK)

  expect(await texts('.who, #also li')).toEqual(['Progressing'])
  if (process.env['UPDATE_DOCS'] !== '1') return
  const clip = { x: 0, y: 0, width: 1440, height: 620, scale: 0.8 }
  const { data } = await tab.send<{ data: string }>('Page.captureScreenshot', { clip })
  writeFileSync('docs/images/page.png', Buffer.from(data, 'base64'))
})

/** `UPDATE_DOCS=1 npm run test:page` writes the file, and a picture of each state for readers. */
test('each state says and draws what is in page.txt', async () => {
  const write = process.env['UPDATE_DOCS'] === '1'
  const pages: string[] = []
  for (const [name, view] of Object.entries(ALL)) {
    await open(view, DESK)
    const title = await tab.evaluate<string>('document.title')
    pages.push(
      [`=== ${name}: ${title}`, ...(await spoken()), '', ...(await drawn()), ''].join('\n'),
    )
    if (!write) continue
    const clip = { x: 0, y: 0, width: 1440, height: 900, scale: 0.45 }
    const { data } = await tab.send<{ data: string }>('Page.captureScreenshot', {
      format: 'webp',
      quality: 30,
      clip,
    })
    mkdirSync(join(FOLDER, 'pictures'), { recursive: true })
    writeFileSync(join(FOLDER, 'pictures', `${name}.webp`), Buffer.from(data, 'base64'))
  }
  expect(pages).toHaveLength(7)
  if (write) writeFileSync(join(FOLDER, 'page.txt'), pages.join('\n'))
  else expect(pages.join('\n')).toBe(readFileSync(join(FOLDER, 'page.txt'), 'utf8'))
  expect(tab.complaints).toEqual([])
})

async function watchedCluster(version: string, servers: number) {
  const cluster = await supervisedCluster({ cluster: { servers, agents: 3, version } })
  const process = cluster.sandbox.process('laptop', 'admin')
  const { signal } = watches
  const prefixes = { command: 'drover', kubectl: 'kubectl' }
  const options = { settings: settingsFor(), plans: [], cluster: 'prod', prefixes }
  const watch = await cluster.sandbox.finish(
    follow(process, createClient(process, { signal }), options, signal),
  )
  /** Lets the cluster run until the view is as wanted, and opens it. */
  async function openWhen(isWanted: (view: View) => boolean): Promise<void> {
    for (let polls = 0; polls < 1000 && !isWanted(watch.view()); polls++)
      await cluster.wait(() => false, 5_000)
    expect(isWanted(watch.view())).toBe(true)
    await open(watch.view(), DESK)
    expect(await tab.evaluate(PALE)).toEqual([])
  }
  return { cluster, openWhen }
}

test('a failure has a short headline, then its cause, the state of the nodes, and commands', async () => {
  const { cluster, openWhen } = await watchedCluster(OLD, 3)
  cluster.sandbox.releases.set(NEW, 'crash')
  await cluster.run(`--to ${NEW} --yes`)
  await openWhen(({ say }) => say[0].failed === true)

  await keepPicture('failure')
  expect(await texts('h1, h1 + p, dd, #now code')).toEqual([
    expect.stringMatching(/^v1.33.4 did not start on server-\d$/),
    expect.stringContaining('simulated crash'),
    expect.stringMatching(/^back on v1.33.3.*cordoned/),
    expect.stringContaining('v1.33.3'),
    'stopped (JobFailed)',
    'drover rollback',
    expect.stringContaining('drover retry'),
    expect.stringContaining('drover logs'),
  ])
  await open(shown, PHONE)
  await keepPicture('failure-phone', PHONE)
  expect(await tab.evaluate('document.documentElement.scrollWidth')).toBe(PHONE.width)
})

const ROW_PLACES = "[...document.querySelectorAll('#nodes summary')].map((row) => row.offsetTop)"

test('a path shows its step and target, keeps its rows still, and is done after the health check', async () => {
  const { cluster, openWhen } = await watchedCluster('v1.34.5+rke2r1', 1)
  await cluster.run('--to v1.36.5+rke2r1 --via v1.35.9+rke2r1 --yes --no-wait')

  await openWhen(
    ({ nodeCounts, nodes = [] }) =>
      nodeCounts.done === 2 && nodes.some(({ phase }) => phase === 'Upgrading'),
  )
  await keepPicture('path')
  const places = await tab.evaluate(ROW_PLACES)
  expect(await texts('header span, .who')).toEqual([
    'v1.34.5 → v1.35.9, step 1 of 2 to v1.36.5',
    'Progressing',
  ])
  expect(new Set(await texts('.node small'))).toEqual(new Set(['v1.34.5', 'v1.35.9']))
  expect(await texts('summary .charts')).toEqual(['waiting for charts'])
  await open(shown, PHONE)
  await keepPicture('path-phone', PHONE)

  await openWhen(({ checkingHealth }) => checkingHealth === true)
  expect(await texts('.who')).toEqual([HEADLINES.checking.words])
  expect(await tab.evaluate(ROW_PLACES)).toEqual(places)

  await openWhen(({ checkingHealth }) => checkingHealth === undefined)
  await keepPicture('result')
  expect(await texts('.who, h1')).toEqual(['Done', 'All 4 nodes run v1.36.5'])
})

test.each<[Omit<Notice, 'text'>, string, string]>([
  [{ situation: 'ServerDown' }, 'Server down', 'down'],
  [{ situation: 'NoController' }, 'Needs manual action', 'person'],
  [{ situation: 'Overdue' }, 'Overdue', 'late'],
  [{ topic: 'Degraded' }, 'Cluster degraded', 'down'],
  [{ topic: 'NotifyFailed' }, 'Notifications failing', 'late'],
  [{ topic: 'Skipped' }, 'Release skipped', 'idle'],
])('%j is headed "%s", in a color that can be read', async (notice, words, tone) => {
  const { end: _end, ...rest } = example
  await open({ ...rest, endUnknown: true, say: [{ ...notice, text: 'What happened' }] }, DESK)

  expect(await texts(`#now.${tone} :is(.who, h1, .end)`)).toEqual([
    words,
    'What happened',
    '5 of 8 nodes done · End unknown',
  ])
  expect(await tab.evaluate(PALE)).toEqual([])
})

test.each([DESK, PHONE])('a passing wait is shown once, and moves no row: %j', async (look) => {
  const { end: _end, ...rest } = example
  await open({ ...rest, say: [{ text: '5 of 8 nodes upgraded' }] }, look)
  const places = await tab.evaluate(ROW_PLACES)
  const wait = { reason: 'NodeNotReady', endedBy: 'cluster', text: 'A node is away' } as const

  await open({ ...example, say: [wait, { ...wait, plan: 'other' }] }, look)

  expect(await texts('.who, #also li')).toEqual(['Waiting for the cluster', 'A node is away.'])
  expect(await tab.evaluate(ROW_PLACES)).toEqual(places)
})

/** Texts whose contrast with what is behind them is lower than 4.5. */
const PALE = `(() => {
  const luminance = (color) => {
    const [r, g, b] = color.match(/[\\d.]+/g).map((value) => value / 255).map((value) => (value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4))
    return 0.2126 * r + 0.7152 * g + 0.0722 * b
  }
  const behind = (element) => {
    const color = element === null ? 'rgb(255, 255, 255)' : getComputedStyle(element).backgroundColor
    return color === 'rgba(0, 0, 0, 0)' ? behind(element.parentElement) : color
  }
  const texts = document.createTreeWalker(document.querySelector('main'), NodeFilter.SHOW_TEXT)
  const found = []
  let read = 0
  while (texts.nextNode()) {
    const element = texts.currentNode.parentElement
    if (texts.currentNode.data.trim() === '' || !element.checkVisibility()) continue
    const [low, high] = [luminance(getComputedStyle(element).color), luminance(behind(element))].sort((a, b) => a - b)
    const contrast = (high + 0.05) / (low + 0.05)
    read++
    if (contrast < 4.5) found.push(texts.currentNode.data + ' ' + contrast.toFixed(1))
  }
  return read > 5 ? found : ['only ' + read + ' texts were read']
})()`

test.each([false, true])('all text can be read, dark: %s', async (dark) => {
  for (const [name, view] of Object.entries(ALL)) {
    await open(view, { ...DESK, dark })
    expect([name, await tab.evaluate(PALE)]).toEqual([name, []])
  }
})

const HTML = '<img src=x onerror="document.title=1"><b>bold</b> &amp; '
const AWKWARD: View = {
  ...example,
  cluster: 'arn:aws:eks:eu-central-1:123456789012:cluster/production',
  say: [
    {
      endedBy: 'person',
      text: `${HTML}${'x'.repeat(200)}`,
      more: HTML,
      log: HTML,
      run: [[HTML, `echo ${'y'.repeat(200)}`]],
    },
  ],
  nodes: example.nodes!.map((node) => ({
    ...node,
    name: `${HTML}${node.name}${'z'.repeat(200)}`,
    message: HTML,
  })),
}

test('nothing is wider than the screen, from a phone to a wall', async () => {
  for (const [name, view] of Object.entries({ ...ALL, AWKWARD })) {
    for (const width of [320, 390, 800, 1440, 3840]) {
      await open(view, { width })
      expect([name, width, await tab.evaluate('document.documentElement.scrollWidth')]).toEqual([
        name,
        width,
        width,
      ])
    }
  }
})

test('HTML in names, messages, logs and commands stays text', async () => {
  await open(AWKWARD, DESK)

  expect(await tab.evaluate("document.querySelector('h1').textContent")).toBe(AWKWARD.say[0].text)
  expect(await tab.evaluate("document.querySelectorAll('img, .more b, h1 b').length")).toBe(0)
  expect(await tab.evaluate("document.querySelectorAll('#nodes details').length")).toBe(8)
})

test('the keyboard copies a command and opens a row, which stays open, focused and in place when the view changes', async () => {
  await open(example, PHONE)
  await tab.press('Tab')
  await tab.press('Enter')
  // Without the right to use the clipboard, the command is selected.
  await tab.until(
    "document.activeElement.textContent === 'Copied' || String(getSelection()).startsWith('kubectl')",
  )
  for (let row = 0; row < 7; row++) await tab.press('Tab')
  await tab.press('Enter')
  const state = `[document.activeElement.closest('details')?.id, [...document.querySelectorAll('[open]')].map(({ id }) => id), String(getSelection())]`
  await tab.evaluate("getSelection().selectAllChildren(document.querySelector('h1'))")
  const before = await tab.evaluate<readonly [string, readonly string[], string]>(state)
  expect(before).toEqual([
    'node/agent-plan/agent-5',
    ['node/agent-plan/agent-5'],
    example.say[0].text,
  ])

  // The node comes first in the view now.
  shown = {
    ...example,
    now: '2026-12-17T01:58:00Z',
    nodes: example.nodes!.toSorted((a) => (a.name === 'agent-5' ? -1 : 0)),
  }
  await tab.until("document.querySelector('time').textContent === '02:58'")

  expect(await texts('.name')).toEqual(example.nodes!.map(({ name }) => name))
  expect(await tab.evaluate(state)).toEqual(before)
})

const HEADLINE = "document.querySelector('h1').textContent"

test('a page that gets no answer for a minute says so, until it gets one', async () => {
  await open(example, DESK)
  const port = Number(new URL(server.url).port)
  await server.close()
  await tab.evaluate('moved = 50_000')
  await new Promise((resolve) => setTimeout(resolve, 3_000))
  expect(await tab.evaluate(HEADLINE)).toBe(example.say[0].text)

  await tab.evaluate('moved = 61_000')
  await tab.until(`/^No updates since .*\\d\\d:\\d\\d$/.test(${HEADLINE})`)
  expect(await tab.evaluate('document.title')).toMatch(/^No updates since /)
  expect(
    await tab.evaluate(
      "getComputedStyle(document.body).filter + document.querySelector('.hero').textContent",
    ),
  ).toMatch(
    /^grayscale\(1\).*drover view is not responding.*Last known status: agent-1 cannot be drained/,
  )

  server = await servePage(site, port)
  await tab.until(`${HEADLINE} === '${example.say[0].text}'`)
  expect(await tab.evaluate('getComputedStyle(document.body).filter')).toBe('none')
})

test('an API server that is silent', async () => {
  await open(example, DESK)
  silentMs = 110_000
  await tab.until(`${HEADLINE}.startsWith('No updates since ')`)
  expect(await tab.evaluate("document.querySelector('.hero').textContent")).toContain(
    'The API server is not responding',
  )
})

test('a skipped node shows its reason in its row or on its tile, and the end says that it is left out', async () => {
  const { name, plan } = states.approval.nodes!.at(-1)!
  const held = {
    name,
    plan,
    reason: 'NodeHeld',
    endedBy: 'person',
    message: `node ${name} is on hold`,
  } as const
  const text = (query: string) =>
    tab.evaluate<string>(`document.querySelector('${query}').textContent`)
  const nodes = [
    ...states.approval.nodes!.slice(0, -1),
    { ...held, phase: 'Pending', steps: [], skipped: true } as const,
  ]
  await open({ ...states.approval, nodes, skipped: [held], leftOut: 1 }, DESK)
  expect(await text('summary.person')).toBe(`${name}On hold`)
  expect(await text('details:has(.person) .more')).toContain(`drover release ${name}`)
  expect(await text('.end')).toMatch(/, 1 node left out$/)

  await open(
    { ...states.fleet, groups: [{ name: 'agents', nodes: [name], phases: 'H' }], skipped: [held] },
    DESK,
  )
  expect(await text('#also')).toContain(`${name} is skipped. Node ${name} is on hold`)
  expect(
    await tab.evaluate<string>("document.querySelector('[role=listitem] .H').title"),
  ).toContain(held.message)
})

test('a rollback is named, and the history lists the newest rollout first, as text', async () => {
  const requestedBy = '<img src=x>'
  const rollout = { plans: ['p'], startedAt: example.now, requestedBy, failed: 0 }
  const [good, bad] = ['v1.33.4+rke2r1', 'v1.33.5+rke2r1']
  const history: View['history'] = [
    {
      ...rollout,
      id: '5d0c9a41',
      kind: 'Upgrade',
      from: [good],
      target: bad,
      outcome: 'Failed',
      failed: 1,
    },
    {
      ...rollout,
      id: 'b7e2f803',
      kind: 'Rollback',
      from: [bad],
      target: good,
      outcome: 'InProgress',
    },
  ]
  await open({ ...example, say: [{ text: 'In progress' }], kind: 'Rollback', history }, PHONE)
  expect(await texts('.who')).toEqual(['Rolling back'])
  expect(await texts('#history li span')).toEqual([
    `Rollback from v1.33.5 to v1.33.4, requested by ${requestedBy}`,
    `Upgrade from v1.33.4 to v1.33.5, requested by ${requestedBy}, 1 node failed`,
  ])
  expect(await tab.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(
    PHONE.width,
  )
})
