import { dirname, join } from 'node:path/posix'

const STATIC_IMPORT = /^(?:import|export)\b(?:[^'"]*?from)? '(\.[^']+)'/gm
const DYNAMIC_IMPORT = /\bimport\(\s*'(\.[^']+)'/g

const specifiersIn = (text: string): readonly string[] =>
  [...text.matchAll(STATIC_IMPORT), ...text.matchAll(DYNAMIC_IMPORT)].map(
    ([, specifier = '']) => specifier,
  )

/**
 * Groups of files that import each other in a circle, including type imports and `import()`. Each
 * group is returned once, with its files in order.
 */
export function circles(sources: ReadonlyMap<string, string>): readonly (readonly string[])[] {
  const imports = new Map(
    [...sources].map(([path, text]) => [
      path,
      specifiersIn(text).map((specifier) => join(dirname(path), specifier)),
    ]),
  )
  // Tarjan's algorithm: a file that is its own lowest reachable ancestor completes a group.
  const found: string[][] = []
  const order = new Map<string, number>()
  const lowest = new Map<string, number>()
  const open: string[] = []
  const visit = (path: string): number => {
    order.set(path, order.size)
    lowest.set(path, order.size - 1)
    open.push(path)
    for (const next of imports.get(path) ?? []) {
      if (!sources.has(next)) continue
      const reached = order.has(next)
        ? open.includes(next)
          ? (order.get(next) ?? 0)
          : Number.POSITIVE_INFINITY
        : visit(next)
      lowest.set(path, Math.min(lowest.get(path) ?? 0, reached))
    }
    const own = lowest.get(path) ?? 0
    if (own === order.get(path)) {
      const group = open.splice(open.indexOf(path))
      if (group.length > 1) found.push(group.toSorted())
    }
    return own
  }
  for (const path of sources.keys()) if (!order.has(path)) visit(path)
  return found
}
