/** HTTP routes and metrics of a running process. */
import { DEADLINE_MS, filterAsync } from './cli.ts'
import { bundledModules } from './names.ts'
import type { Surface } from './surface.ts'
import { captures, readDoc, tableRows } from './text.ts'

export async function get(
  url: string,
): Promise<{ readonly status: number; readonly body: string }> {
  // A kept-alive connection could be closed by the server just as it is used again.
  const response = await fetch(url, {
    headers: { connection: 'close' },
    signal: AbortSignal.timeout(DEADLINE_MS),
  })
  return { status: response.status, body: await response.text() }
}

/**
 * Requests every short path that the bundle or an earlier release names, and returns those that
 * exist.
 */
export async function routesOf(
  server: 'controller' | 'view',
  origin: string,
  release: string,
  earlier: Surface,
): Promise<string[]> {
  const paths = new Set([
    ...captures(bundledModules(release).join('\n'), /"(\/(?:[a-z][a-z.-]*)?)"/g),
    ...captures(earlier.route.join('\n'), / GET (\S+)$/gm),
  ])
  const served = await filterAsync(
    [...paths],
    async (path) => (await get(origin + path)).status !== 404,
  )
  return served.map((path) => `${server} GET ${path}`)
}

/**
 * A metric without samples shows no labels. Its labels come from docs/reference/metrics.md, whose table is
 * generated from the code.
 */
export function metricsIn(exposition: string, release: string): string[] {
  const documented = new Map(
    tableRows(readDoc(release, 'metrics.md')).map(([name, , labels = '']) => [name, labels]),
  )
  return [...exposition.matchAll(/^# TYPE (\w+) (\w+)$/gm)].flatMap(([, name, type]) => {
    const samples = captures(exposition, new RegExp(`^${name}(?:_count)?([{ ].*)$`, 'gm'))
    const labels =
      samples.length > 0
        ? captures(samples.join('\n'), /[{,](\w+)="/g)
        : captures(documented.get(name) ?? '', /(\w+)/g)
    return [`${name} (${type})`, ...labels.map((label) => `${name} has label ${label}`)]
  })
}
