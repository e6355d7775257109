import { readFileSync } from 'node:fs'

const LIBRARIES = Object.keys(JSON.parse(readFileSync('src/package.json', 'utf8')).dependencies)

interface Locked {
  readonly dependencies?: Readonly<Record<string, string>>
  readonly peerDependencies?: Readonly<Record<string, string>>
  readonly peerDependenciesMeta?: Readonly<Record<string, unknown>>
}

const { packages: LOCKED } = JSON.parse(readFileSync('package-lock.json', 'utf8')) as {
  packages: Readonly<Record<string, Locked>>
}

/** The folder of the package that Node finds from a folder, by the lock file. */
export function findLocked(from: string, name: string): string | undefined {
  const folder = from === '' ? `node_modules/${name}` : `${from}/node_modules/${name}`
  if (folder in LOCKED) return folder
  if (from === '') return undefined
  return findLocked(from.slice(0, Math.max(0, from.lastIndexOf('/node_modules/'))), name)
}

/** The folders of the libraries, and of all packages that they need. */
export function shippedPackages(): readonly string[] {
  const folders = new Set(LIBRARIES.map((name) => `node_modules/${name}`))
  for (const folder of folders) {
    const { dependencies, peerDependencies, peerDependenciesMeta = {} } = LOCKED[folder]!
    const peers = Object.keys(peerDependencies ?? {}).filter(
      (name) => !(name in peerDependenciesMeta),
    )
    for (const name of [...Object.keys(dependencies ?? {}), ...peers])
      folders.add(findLocked(folder, name)!)
  }
  return [...folders]
}
