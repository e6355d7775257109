/** The demo from start to end, on virtual time. */
import { readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import type { Outside } from '../../../../src/base/process.ts'
import { answerChannel } from '../../../../src/commands/fleet/protocol.ts'
import { checkPromises } from '../../../../demo/promises.ts'
import { HEARTBEAT_MS, SEED, TARGET } from '../../../../src/commands/demo/scenario.ts'
import { buildCluster, demoUpgrade } from '../../../../src/commands/demo/upgrade.ts'
import { createSandbox, type Sandbox } from '../../../../src/sandbox/cluster.ts'
import { noOutsideAccess } from '../../../../src/base/no-outside-access.ts'
import { openScreen } from '../../../../src/commands/view/screen.ts'
import { drawStatus } from '../../../../src/commands/view/status-text.ts'
import { terminalSvg } from './terminal-svg.ts'

const PICTURE = new URL('../../../../docs/images/demo.svg', import.meta.url)
const DESCRIPTION =
  'The progress of an upgrade: its status, what blocks it, and when each node was drained and upgraded.'

const outside: Outside = {
  ...noOutsideAccess,
  get: async (url) => {
    const answer = answerChannel({ stable: TARGET }, 'GET', new URL(url).pathname)
    return { ...answer, statusLine: `HTTP/1.1 ${answer.status}` }
  },
}

const LOOK = { width: 88, color: true, mainNoticeFirst: true, timeZone: 'Europe/Berlin' }

interface Played {
  readonly code: number | undefined
  readonly text: string
  /** All that a terminal shows, one after the other. */
  readonly frames: readonly (readonly string[])[]
}

async function play(trouble: (sandbox: Sandbox) => void, seed = SEED): Promise<Played> {
  const sandbox = createSandbox({ heartbeatMs: HEARTBEAT_MS, seed })
  await buildCluster(sandbox)
  trouble(sandbox)
  const written: string[] = []
  const write = (text: string): unknown => written.push(text)
  const showLines = openScreen({ write }, {})
  const frames: string[][] = []
  let code: number | undefined
  void demoUpgrade({
    sandbox,
    show(view, notes) {
      frames.push(drawStatus(view, LOOK))
      showLines(view, notes)
    },
    print: (lines) => write(lines.join('\n')),
    outside,
    check: checkPromises,
    channel: 'http://channels/v1-release/channels/stable',
    signal: new AbortController().signal,
  }).then((result) => (code = result))
  await sandbox.run(() => code !== undefined, 300_000)
  await sandbox.stop()
  return { code, text: written.join(''), frames }
}

test.each([SEED, 2, 3])(
  'with seed %d everything is as promised, and the blocked drain is shown by name',
  async (seed) => {
    const { code, text } = await play(() => {}, seed)
    expect(text).not.toContain('BROKEN')
    expect(code).toBe(0)
    expect(text).toMatch(
      /PodDisruptionBudget default\/ledger never allows the eviction of pod default\/ledger-\S+/,
    )
    expect(text).toContain('The demo scaled ledger to 2 replicas')
    expect(text).toContain(`Done: All 8 nodes run ${TARGET}.`)
    expect(text.match(/^ {4}ok /gm)).toHaveLength(16)
  },
)

test('with a release whose kubelet never starts it says what is broken and ends with 1', async () => {
  const { code, text } = await play((sandbox) => sandbox.releases.set(TARGET, 'crash'))
  expect(code).toBe(1)
  expect(text).toMatch(/BROKEN {2}all machines run the target version/)
  // The promises are kept even then.
  expect(text).toMatch(/ok {6}promise 5 \(etcd quorum\)/)
})

/**
 * Which node is at work, for how long, and with how many others done, changes with every request
 * that the controller sends.
 */
const withoutChance = (svg: string) =>
  svg
    .replace(/ (?:x|textLength)="[\d.]+"/g, '')
    .replace(/<tspan[^>]*>[-=!·│]+<\/tspan>/g, '')
    .replace(/(?<=default\/\w+)-\w+-\w+/g, '')
    .replace(/(?<![\w.+#])\d+/g, 'N')
    .replace(/ +/g, ' ')
    .split('\n')

test('the demo draws every line of docs/images/demo.svg; `UPDATE_DOCS=1 npm test -- test/scenarios/commands/demo/upgrade.test.ts` writes the picture', async () => {
  const { frames } = await play(() => {})
  const telling = ['✓', 'Upgrading', 'Draining', '·', 'never allows']
  const draw = (lines: readonly string[]) => terminalSvg(lines, 'npm run demo', DESCRIPTION)
  if (process.env['UPDATE_DOCS'] === '1') {
    const moments = frames.filter((lines) =>
      telling.every((word) => lines.join('\n').includes(word)),
    )
    const moment = moments[Math.floor(moments.length / 2)]
    if (moment === undefined)
      throw new Error(
        `the demo never shows ${telling.join(', ')} at once; choose another SEED in src/commands/demo/scenario.ts`,
      )
    writeFileSync(PICTURE, draw(moment))
  }
  const drawn = new Set(frames.flatMap((lines) => withoutChance(draw(lines))))
  expect(withoutChance(readFileSync(PICTURE, 'utf8')).filter((line) => !drawn.has(line))).toEqual(
    [],
  )
})
