import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { findLocked, shippedPackages } from '../support/shipped-packages.ts'

interface Locked {
  readonly version: string
  readonly dev?: boolean
  readonly resolved?: string
  readonly hasInstallScript?: boolean
  readonly integrity?: string
  readonly dependencies?: Readonly<Record<string, string>>
  readonly optionalDependencies?: Readonly<Record<string, string>>
}

const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8')) as {
  packages: Readonly<Record<string, Locked>>
}

/** The checkout itself, its workspace, and the link to that. */
const OWN = ['', 'src', 'node_modules/drover-source']

test('every dependency is locked, including binaries for other platforms, because npm ci refuses an incomplete lock file', () => {
  const missing = Object.entries(packages).flatMap(([path, locked]) =>
    Object.keys({ ...locked.dependencies, ...locked.optionalDependencies }).flatMap((name) =>
      findLocked(path, name) === undefined ? [`${path} needs ${name}`] : [],
    ),
  )

  expect(Object.keys(packages).length).toBeGreaterThan(100)
  expect(missing).toEqual([])
})

test('dependencies have exact versions, and the lock file contains no registry address', () => {
  const { devDependencies } = JSON.parse(readFileSync('package.json', 'utf8'))
  const { dependencies } = JSON.parse(readFileSync('src/package.json', 'utf8'))

  for (const [name, version] of Object.entries({ ...dependencies, ...devDependencies })) {
    expect([name, version]).toEqual([name, expect.stringMatching(/^\d+\.\d+\.\d+(-\w+\.\d+)?$/)])
    expect([name, packages[`node_modules/${name}`]?.version]).toEqual([name, version])
  }
  expect(Object.values(packages).flatMap(({ resolved }) => resolved ?? [])).toEqual(['src'])
})

test('every package is locked with its checksum, so that no registry can serve another one', () => {
  expect(
    Object.entries(packages).flatMap(([path, { integrity }]) =>
      OWN.includes(path) || integrity?.startsWith('sha512-') ? [] : [path],
    ),
  ).toEqual([])
})

test('package.json denies the install script of every package that has one', () => {
  const { allowScripts } = JSON.parse(readFileSync('package.json', 'utf8'))
  const denied = Object.entries(packages)
    .filter(([, { hasInstallScript }]) => hasInstallScript)
    .map(([path]) => [path.replace(/^.*node_modules\//, ''), false])
  expect(allowScripts).toEqual(Object.fromEntries(denied))
})

test('an audit of production dependencies covers every package that can ship', () => {
  expect(shippedPackages()).toContain('node_modules/zod')
  expect(shippedPackages().filter((folder) => packages[folder]?.dev)).toEqual([])
})

test('package.json has no dependencies that npm would install beside the bundle', () => {
  expect(JSON.parse(readFileSync('package.json', 'utf8'))).not.toHaveProperty('dependencies')
})
