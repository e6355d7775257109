/** The screen of a rollout in progress, with the settings of a first installation. */
import { expect, test } from '@jest/globals'
import { expectRecorded, expectScreen, rowsAfter } from '../../support/cli/screens.ts'
import { NEW } from '../../support/controller/harness.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'
import type { Cluster, Run } from '../commands/upgrade/harness.ts'
import { supervisedCluster, upgraded } from '../commands/upgrade/rollback-kit.ts'

const TERMINAL = { isInteractive: true }

/** Each frame begins with a carriage return, and ends by clearing the rest of the screen. */
const framesOf = ({ out }: Run): string[][] =>
  out
    .split('\r')
    .slice(1)
    .map((frame) => rowsAfter(frame.slice(0, frame.indexOf('\u001b[J'))))
    .filter(([heading = '']) => heading.includes('nodes done'))

function firstWith(frames: string[][], pattern: RegExp): string[] {
  const found = frames.find((rows) => pattern.test(rows.join('\n')))
  if (found === undefined) throw new Error(`no frame matches ${pattern}`)
  return found
}

async function frameOf(cluster: Cluster, command: string, pattern: RegExp): Promise<string[]> {
  const run = cluster.start(`${command} --yes`, TERMINAL)
  const lastFrame = (): string => run.out.slice(run.out.lastIndexOf('\r'))
  await cluster.wait(() => pattern.test(lastFrame()), 10 * MINUTE)
  run.interrupt()
  return firstWith(framesOf(await run.done()), pattern)
}

test('8 nodes: no row moves in a whole upgrade', async () => {
  const cluster = await supervisedCluster({ cluster: { servers: 3, agents: 5 } })
  const frames = framesOf(await cluster.run(`--to ${NEW} --agent-concurrency 2 --yes`, TERMINAL))

  expectScreen('progress/8-server', firstWith(frames, /1 of 8.*Upgrading/s))
  expectScreen('progress/8-agents', firstWith(frames, /5 of 8.*Verifying/s))
  expectScreen('progress/8-health-check', firstWith(frames, /All nodes are done/))
  const places = frames.map((rows) =>
    rows.flatMap((row, line) => (/^. \w+-\d {2}/.test(row) ? `${line}${row.slice(1, 10)}` : [])),
  )
  const moves = places.slice(1).filter((now, before) => now.join() !== places[before]?.join())
  expect(places[0]).toHaveLength(8)
  expect(moves).toHaveLength(0)
})

test('300 nodes', async () => {
  const cluster = await supervisedCluster({ cluster: { servers: 3, agents: 297 } })

  expectScreen(
    'progress/300',
    await frameOf(cluster, `--to ${NEW} --agent-concurrency 100`, /in progress/),
  )
})

test('the wait for charts is labeled, also afterward', async () => {
  const frames = framesOf(await (await supervisedCluster()).run(`--to ${NEW} --yes`, TERMINAL))

  expectScreen('progress/charts', firstWith(frames, /Waiting for charts/))
  expectScreen('progress/after-charts', firstWith(frames, /2 of 3.*Upgrading/s))
})

test('a pipe', async () => {
  const { out } = await (await supervisedCluster()).run(`--to ${NEW} --yes`)

  expectRecorded('progress/pipe', out.match(/^\d{4}-.*/gm) ?? [])
})

test.each([
  ['rollback', /Rolling back,/],
  ['restart', /Restarting,/],
])('a %s', async (command, pattern) => {
  const cluster = await upgraded(await supervisedCluster())

  expectScreen(`progress/${command}`, await frameOf(cluster, command, pattern))
})

test('steps that wait for a window', async () => {
  const cluster = await supervisedCluster({ cluster: { version: 'v1.34.5+rke2r1' } })
  await cluster.apply(rolloutPolicy({ windows: [{ start: '0 22 * * 0', duration: '6h' }] }))
  const command = '--to v1.36.5+rke2r1 --via v1.35.9+rke2r1'

  expectScreen('progress/window', await frameOf(cluster, command, /window is closed/))
})
