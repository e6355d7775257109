// Installs the packages and bundles programs. Imports a package only after the installation.
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { at, exec, lastCommit, refuse, root, say } from './checkout.js'
import { aboutPackages } from './sbom.js'

/** The command that ships. Its bundle is complete: it needs no node_modules. */
export const PRODUCT = {
  entry: 'src/main.ts',
  outdir: 'dist',
  sources: [
    'src',
    'crds',
    'manifests',
    'tools',
    'Dockerfile',
    'package-lock.json',
    'tsconfig.json',
  ],
}
/** A program for developers. Its bundle does not include packages. */
export const program = (entry, name) => ({
  entry,
  name,
  outdir: 'dist/dev',
  sources: ['src', 'test', 'bench', 'crds', 'tools', 'package-lock.json', 'tsconfig.json'],
})

export async function install() {
  const installed = at('node_modules', '.package-lock.json')
  if (
    existsSync(installed) &&
    // `npm ci --omit=dev` leaves out the build tools.
    existsSync(at('node_modules', 'esbuild')) &&
    statSync(installed).mtimeMs >= statSync(at('package-lock.json')).mtimeMs
  )
    return
  say('installing dependencies (npm ci)')
  const code = await exec(process.platform === 'win32' ? 'npm.cmd' : 'npm', [
    'ci',
    '--loglevel=error',
    // No package runs code when it is installed, and `prepare` does not start this file again.
    '--ignore-scripts',
    // Overrides what `prepare` inherits from commands such as `npm install --global`.
    '--no-global',
    '--location=project',
    '--prefix=.',
    '--include=dev',
    '--include=optional',
    '--no-dry-run',
  ])
  if (code !== 0) refuse(`npm ci failed with exit code ${code}`)
  // Without this, a lock file that is newer than the installed one would cause an installation each
  // time.
  utimesSync(installed, new Date(), new Date())
}

/** Returns the newest modification time below the paths, in ms; 0 when there is none. */
function newest(paths) {
  let time = 0
  for (const path of paths) {
    const stat = statSync(path, { throwIfNoEntry: false })
    if (stat === undefined) continue
    time = Math.max(
      time,
      stat.isDirectory() ? newest(readdirSync(path).map((name) => join(path, name))) : stat.mtimeMs,
    )
  }
  return time
}

/** The files that `drover view` serves. */
async function pages(esbuild) {
  const { outputFiles } = await esbuild({
    absWorkingDir: root,
    entryPoints: ['src/commands/view/page/fleet.ts'],
    outdir: PRODUCT.outdir,
    bundle: true,
    write: false,
  })
  const contents = readFileSync(at('src/commands/view/page.html'))
  return [...outputFiles, { path: at(PRODUCT.outdir, 'page.html'), contents }]
}

async function loadInstallFiles() {
  const sources = ['tools', 'src/base', 'src/commands/install']
  const file = await build({ ...program('tools/install-files.ts', 'install-files'), sources })
  return (await import(pathToFileURL(file).href)).installFiles
}

/** A new commit changes no source's time, but `drover version` has to name it. */
function namesAnotherCommit() {
  const file = at(PRODUCT.outdir, 'build.json')
  if (!existsSync(file)) return true
  const current = lastCommit(root)
  if (current === undefined) return false
  const { commit } = JSON.parse(readFileSync(file, 'utf8'))
  return commit === undefined || !current.startsWith(commit.hash)
}

/** Bundles an entry if a source is newer than its bundle. Returns the bundle's path. */
export async function build({ entry, name = 'main', outdir, sources }, { force = false } = {}) {
  if (!existsSync(at(entry))) refuse(`${entry} does not exist, so there is nothing to run`)
  const output = at(outdir, `${name}.js`)
  const age = newest(sources.map((path) => at(path)))
  const built = statSync(output, { throwIfNoEntry: false })
  const product = outdir === PRODUCT.outdir
  const isStale = built === undefined || built.mtimeMs < age || (product && namesAnotherCommit())
  if (!force && !isStale) return output
  const started = Date.now()
  const { build: esbuild } = await import('esbuild')
  const { outputFiles, metafile } = await esbuild({
    absWorkingDir: root,
    entryPoints: { [name]: entry },
    outdir,
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    logLevel: 'warning',
    write: false,
    metafile: true,
    // A package that ships loads supports-color if it is there, and it is, because test tools need
    // it. It must not ship too.
    ...(product ? { external: ['supports-color'] } : { packages: 'external' }),
    alias: { 'node:http': './tools/node-http.cts' },
    // Packages in CommonJS format call require() for Node's own modules.
    banner: {
      js: "import { createRequire as __createRequire } from 'node:module';const require = __createRequire(import.meta.url);",
    },
    define: {
      'process.env.DROVER_VERSION': JSON.stringify(
        JSON.parse(readFileSync(at('package.json'), 'utf8')).version,
      ),
    },
  }).catch((error) => refuse(`esbuild: ${error.errors?.length ?? 0} errors in ${entry}`))
  const installFiles = product && (await loadInstallFiles())
  // Only an explicit build deletes old chunks, because a running program may still load one.
  if (force) rmSync(at(outdir), { recursive: true, force: true })
  mkdirSync(at(outdir), { recursive: true })
  const files = product
    ? [...outputFiles, ...(await pages(esbuild)), ...aboutPackages(root, at(outdir), metafile)]
    : outputFiles
  if (product) files.push(...installFiles(root, at(outdir), files))
  // Write the entry last, and each file by rename: a process that starts in the meantime gets the
  // old bundle or the new one, never a mix.
  for (const file of files.toSorted(
    (a, b) => Number(a.path === output) - Number(b.path === output),
  )) {
    writeFileSync(`${file.path}.${process.pid}`, file.contents)
    renameSync(`${file.path}.${process.pid}`, file.path)
  }
  // A millisecond more, because the time is rounded. Else the bundle could look older than its
  // sources.
  utimesSync(output, new Date(), (age + 1) / 1000)
  const kilobytes = Math.round(
    outputFiles.reduce((sum, file) => sum + file.contents.length, 0) / 1024,
  )
  say(`bundled ${entry} into ${outdir}/ (${kilobytes} KB, ${Date.now() - started} ms)`)
  return output
}
