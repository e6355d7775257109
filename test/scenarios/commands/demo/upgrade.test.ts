/** The demo from start to end, on virtual time. */
import { readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { shortVersion } from '../../../../src/api/releases/short-version.ts'
import { readPayloadOptions } from '../../../../src/commands/demo/run.ts'
import {
  BAD_RELEASE,
  FROM,
  SEED,
  TARGET,
  TIME_LAPSE_MS,
} from '../../../../src/commands/demo/scenario.ts'
import { drawStatus } from '../../../../src/inspect/view/status-text.ts'
import type { Pod } from '../../../../src/kube/objects/types.ts'
import { playDemo } from '../../../support/demo.ts'
import { isFirst, sampleInGate } from '../../../support/tiers.ts'
import { terminalSvg } from './terminal-svg.ts'

const PICTURE = new URL('../../../../docs/images/demo.svg', import.meta.url)
const DESCRIPTION =
  'An upgrade in progress: five of eight nodes are done, and two agents are being upgraded.'

const LOOK = { width: 88, color: true, timeZone: 'Europe/Berlin' }

const SEEDS_AND_YEARS: [number, number][] = [
  [SEED, 2026],
  [2, 2027],
  [3, 2040],
]

test.each(sampleInGate(SEEDS_AND_YEARS, isFirst))(
  'with seed %d in %d, one node rolls back, and then the applications stay up',
  async (seed, year) => {
    const { code, text, sandbox } = await playDemo({ seed, startWallMs: Date.UTC(year, 11, 31) })

    expect(text).not.toMatch(/BROKEN|cannot roll back|not supervised|not checked|end of life/)
    expect(code).toBe(0)
    expect(text).toContain(`${shortVersion(BAD_RELEASE)} did not start`)
    expect(text).toContain('(simulated crash)')
    expect(text).toContain(`back on ${shortVersion(FROM)}, Ready, still cordoned`)
    expect(text).toContain('ledger stayed up: at worst, 1 of 1 pods served')
    expect(text).toContain('All nodes are done')
    expect(text).toContain(`8 machines on ${TARGET}`)
    expect(text.match(/^ {4}ok /gm)).toHaveLength(20)
    expect(sandbox.clock.mono() - TIME_LAPSE_MS).toBeLessThan(80_000)
  },
)

test('if the payload does not roll back, the demo says so and ends with 1', async () => {
  const { code, text } = await playDemo({
    readPayloadOptions: (args, env) => readPayloadOptions([...args, '--no-rollback'], env),
  })

  expect(code).toBe(1)
  expect(text).toMatch(/BROKEN {2}one node rolled back: server-\d did not return/)
})

test("an outage counts although the application's pod is Ready in the API", async () => {
  const { code, text } = await playDemo({
    onView({ server, machines }) {
      const pods = server.peekAll('pods', 'default') as unknown as readonly Pod[]
      const ledger = pods.find(({ metadata }) => metadata?.labels?.['app'] === 'ledger')
      machines.get(ledger?.spec?.nodeName ?? '')?.powerOff()
    },
  })

  expect(code).toBe(1)
  expect(text).toMatch(/BROKEN {2}ledger stayed up: at worst, 0 of 1/)
})

test('with a release whose kubelet never starts it says what is broken and ends with 1', async () => {
  const { code, text } = await playDemo({ onView: ({ releases }) => releases.set(TARGET, 'crash') })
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
    .replace(/<tspan[^>]*>[-=~!·│✗]+<\/tspan>/g, '')
    .replace(/(?<=default\/\w+)-\w+-\w+/g, '')
    .replace(/(?<![\w.+#])\d+/g, 'N')
    .replace(/ +/g, ' ')
    .split('\n')

test('the demo draws every line of docs/images/demo.svg; `UPDATE_DOCS=1 npm test -- test/scenarios/commands/demo/upgrade.test.ts` writes the picture', async () => {
  const frames = (await playDemo()).views.map((view) => drawStatus(view, LOOK))
  const telling = ['5 of 8', 'Draining', 'Upgrading', 'left']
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
