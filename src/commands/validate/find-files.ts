/** Finds the files that `-f` names, as the resource builder of k8s.io/cli-runtime does. */
import { existsSync } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { join, parse, sep } from 'node:path'
import { compareUtf8 } from '../../kube/objects/utf8-order.ts'

/** Only the files in a directory need one of these. */
const EXTENSIONS = /\.(?:json|yaml|yml)$/

export const isURL = (path: string): boolean => /^https?:\/\//.test(path)

/** Splits `a.yaml,"b,c.yaml"`. The name of an existing file stays whole. */
export function splitPaths(value: string): readonly string[] {
  if (existsSync(value) || isURL(value) || !/[,"]/.test(value)) return [value]
  return [...value.matchAll(/(?:^|,)(?:"((?:[^"]|"")*)"(?=,|$)|([^,]*))/g)].map(
    ([, quoted, plain]) => quoted?.replaceAll('""', '"') ?? plain ?? '',
  )
}

/** @throws the system's error if the path does not exist or cannot be listed */
export async function findFiles(path: string, recursive: boolean): Promise<readonly string[]> {
  const matches = existsSync(path) ? [] : await glob(path)
  const files: string[] = []
  for (const match of matches.length === 0 ? [path] : matches) {
    if ((await stat(match)).isDirectory()) await walk(match, recursive, files)
    else files.push(match)
  }
  return files
}

/** Does not follow links to directories, so it cannot loop. */
async function walk(directory: string, recursive: boolean, files: string[]): Promise<void> {
  const entries = await readdir(directory, { withFileTypes: true })
  for (const entry of entries.toSorted((a, b) => compareUtf8(a.name, b.name))) {
    const path = join(directory, entry.name)
    if (!entry.isDirectory()) {
      if (EXTENSIONS.test(entry.name)) files.push(path)
    } else if (recursive) await walk(path, recursive, files)
  }
}

/** Expands `*`, `?` and `[a-z]`, for shells that do not. */
async function glob(pattern: string): Promise<readonly string[]> {
  if (!/[*?[]/.test(pattern)) return []
  const { root } = parse(pattern)
  let paths = [root]
  for (const part of pattern.slice(root.length).split(sep === '/' ? '/' : /[\\/]/)) {
    const found: string[] = []
    for (const parent of paths) {
      const names = /[*?[]/.test(part) ? await namesMatching(parent, part) : [part]
      for (const name of names) found.push(join(parent, name))
    }
    paths = found.filter((path) => existsSync(path))
  }
  return paths
}

async function namesMatching(directory: string, pattern: string): Promise<readonly string[]> {
  const source = pattern.replace(/\[\^?[\w.-]+\]|\*+|[^\w]/gu, (token) => {
    if (token.startsWith('*')) return '.*'
    if (token === '?') return '.'
    return token.endsWith(']') && token !== ']'
      ? token
      : `\\u{${token.codePointAt(0)?.toString(16)}}`
  })
  try {
    const matcher = new RegExp(`^${source}$`, 'su')
    const names = await readdir(directory || '.')
    return names.filter((name) => matcher.test(name)).toSorted(compareUtf8)
  } catch {
    // Neither a range such as [z-a] nor a path below a file matches anything.
    return []
  }
}
