import { expect, test } from '@jest/globals'
import { TransportError } from '../../../../src/base/errors.ts'
import type { Client } from '../../../../src/kube/client/client.ts'
import { openContainerLog } from '../../../../src/commands/logs/container-log.ts'
import { createSandbox } from '../../../../src/sandbox/cluster.ts'

/** Reads once for each response, which is a list of chunks that may break or fall silent. */
async function read(responses: readonly (readonly string[])[], follow = true) {
  const sandbox = createSandbox()
  const queries: unknown[] = []
  const stream: Client['stream'] = async (_path, { query, signal } = {}) =>
    (async function* () {
      for (const chunk of responses[queries.push(query) - 1] ?? []) {
        if (chunk === 'BREAK') throw new TransportError('ConnectionLost', 'reset')
        if (chunk === 'SILENCE') await sandbox.clock.sleep(3_600_000, signal)
        yield chunk
      }
    })()
  const source = { path: '/log', container: 'upgrade', tail: 5 }
  const log = openContainerLog({ stream } as Client, sandbox.clock, source)
  const lines: string[] = []
  const once = async (): Promise<void> => {
    for await (const batch of log.read(follow, new AbortController().signal)) lines.push(...batch)
  }
  for (const _ of responses)
    await sandbox.finish(once().catch((error: Error) => void lines.push(`(${error.message})`)))
  await sandbox.stop()
  return { lines, queries }
}

test('a broken stream continues without losing or repeating a line', async () => {
  const [a, b, c, d] = ['.1Z a', '.2Z b', '.2Z b', '.2Z d'].map(
    (end) => `2026-01-01T00:00:07${end}\n`,
  )

  const { lines, queries } = await read([
    [`${a}${b}${c}2026-01-01T00:0`, 'BREAK'],
    [`${a}${b}${c}${d}`, '2026-01-01T00:00:08Z \n2026-01-01T00:00:09Z la', 'st'],
  ])

  expect(lines).toEqual(['a', 'b', 'b', '(reset)', 'd', '', 'last'])
  const common = { container: 'upgrade', timestamps: 'true', follow: 'true' }
  expect(queries).toEqual([
    { ...common, tailLines: '5' },
    { ...common, sinceTime: '2026-01-01T00:00:07Z' },
  ])
})

test('no line is lost when daylight saving time ends on the machine', async () => {
  const [summer, winter] = ['2026-10-25T02:59:59.5+02:00 a\n', '2026-10-25T02:00:01.5+01:00 b\n']
  expect((await read([[summer], [summer, winter]])).lines).toEqual(['a', 'b'])
})

test('a line without an end is split', async () => {
  const { lines } = await read([Array.from({ length: 3 }, () => 'x'.repeat(50_000))])
  expect(lines.map((line) => line.length)).toEqual([65_536, 65_536, 18_928])
})

test('a silent stream is closed, which is an error unless it is followed', async () => {
  expect((await read([['a\n', 'SILENCE']])).lines).toEqual(['a'])
  expect((await read([['a\n', 'SILENCE']], false)).lines).toEqual(['a', '(no data for 30s)'])
})
