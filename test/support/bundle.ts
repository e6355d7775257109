import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * The files of the product's bundle with their texts: all that main.js loads. An older build may
 * have left others in dist/.
 */
export function bundle(
  name = 'main.js',
  found = new Map<string, string>(),
): ReadonlyMap<string, string> {
  if (found.has(name) || !existsSync(join('dist', name))) return found
  const text = readFileSync(join('dist', name), 'utf8')
  found.set(name, text)
  for (const [, next] of text.matchAll(
    /(?:from|import|import\(|readShippedFile\() ?"(?:\.\/)?([^"/]+\.(?:js|html))"/g,
  ))
    bundle(next, found)
  return found
}
