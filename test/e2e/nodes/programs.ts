/**
 * Programs for the nodes: containerd, runc, systemd and others from the distribution's packages,
 * which are unpacked but not installed.
 */
import { execFileSync } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
} from 'node:fs'
import { basename, delimiter, dirname, join } from 'node:path'
import { cacheFolder, finishFolder } from '../../support/cache.ts'

/** The libraries are those that a minimal Debian lacks. */
const PACKAGES = [
  'busybox-static',
  'containerd',
  'containernetworking-plugins',
  'etcd-client',
  'libapparmor1',
  'libip4tc2',
  'libkmod2',
  'libseccomp2',
  'libsystemd-shared',
  'runc',
  'systemd',
]
const DOWNLOAD_MS = 300_000

/** Unpacks the packages into the user's cache, once. Throws with apt-get's output. */
export function unpackPackages(say: (text: string) => void): string {
  const name = ['node', process.arch, ...PACKAGES].join('-')
  const folder = join(cacheFolder(), name)
  if (existsSync(folder)) return folder
  say(`downloading ${PACKAGES.join(', ')} (once; they are unpacked into ${folder}, not installed)`)
  mkdirSync(dirname(folder), { recursive: true })
  const unfinished = mkdtempSync(`${folder}.`)
  try {
    const debs = join(unfinished, 'debs')
    mkdirSync(debs)
    const apt = (...args: readonly string[]): void => {
      execFileSync('apt-get', ['-q', ...args], {
        cwd: debs,
        timeout: DOWNLOAD_MS,
        stdio: 'pipe',
        encoding: 'utf8',
      })
    }
    try {
      apt('download', ...PACKAGES)
    } catch {
      // On a machine that never ran `apt-get update`, no packages are known.
      apt('update')
      apt('download', ...PACKAGES)
    }
    const root = join(unfinished, 'root')
    for (const deb of readdirSync(debs))
      execFileSync('dpkg-deb', ['--extract', join(debs, deb), root])
    finishFolder(root, folder)
  } finally {
    rmSync(unfinished, { recursive: true, force: true })
  }
  return folder
}

/** Path of a program in the unpacked packages. */
export function packaged(packages: string, name: string): string {
  const folders = ['usr/bin', 'usr/sbin', 'usr/lib/cni', 'bin', 'sbin', 'lib', 'usr/lib']
  const found = folders
    .map((folder) => join(packages, folder, name))
    .find((path) => existsSync(path))
  if (found === undefined) throw new Error(`the packages ${PACKAGES.join(', ')} brought no ${name}`)
  return realpathSync(found)
}

/** Path of a program on this machine. */
export function whereIs(name: string): string {
  const found = (process.env['PATH'] ?? '')
    .split(delimiter)
    .map((folder) => join(folder, name))
    .find((path) => existsSync(path))
  if (found === undefined) throw new Error(`${name} is not on the PATH`)
  return realpathSync(found)
}

/** Creates a hard link if possible, because the programs are large. Otherwise copies. */
export function place(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true })
  try {
    linkSync(from, to)
  } catch {
    copyFileSync(from, to)
  }
}

/**
 * Copies the shared libraries of programs into a root folder, to where the loader searches for
 * them.
 */
export function placeLibraries(programs: readonly string[], root: string, packages: string): void {
  const folders = libraryFolders(packages)
  const found = new Set<string>()
  for (const program of programs) {
    let output: string
    try {
      output = execFileSync('ldd', [program], {
        encoding: 'utf8',
        stdio: 'pipe',
        env: { ...process.env, LD_LIBRARY_PATH: folders.join(':') },
      })
    } catch (error) {
      if (String((error as { stderr?: unknown }).stderr).includes('not a dynamic executable'))
        continue
      throw error
    }
    const missing = /^\s*(\S+) => not found/m.exec(output)
    if (missing !== null)
      throw new Error(`${basename(program)} needs ${missing[1]}, which is not on this system`)
    for (const [, path] of output.matchAll(/(?:=> |^\s+)(\/\S+)/gm)) found.add(path as string)
  }
  const libc = [...found].find((path) => basename(path).startsWith('libc.so'))
  for (const path of found) {
    // Programs contain the full path of the loader. All other libraries are searched for in the C
    // library's folder.
    const loader = basename(path).startsWith('ld-')
    const to = join(root, loader || libc === undefined ? path : join(dirname(libc), basename(path)))
    mkdirSync(dirname(to), { recursive: true })
    copyFileSync(path, to)
  }
}

function libraryFolders(packages: string): readonly string[] {
  const lib = join(packages, 'usr/lib')
  return existsSync(lib)
    ? readdirSync(lib).flatMap((name) => [join(lib, name), join(lib, name, 'systemd')])
    : []
}
