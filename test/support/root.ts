import { existsSync } from 'node:fs'

/**
 * The project's folder, with a trailing slash. Found from a source file as well as from a bundle in
 * dist/.
 */
export const root = find(new URL('../', import.meta.url))

function find(folder: URL): string {
  if (existsSync(new URL('package.json', folder))) return folder.pathname
  const above = new URL('../', folder)
  if (above.href === folder.href) throw new Error('no package.json above this file')
  return find(above)
}
