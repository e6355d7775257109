// Turns dist/ into one executable, by Node's "single executable applications".
import { chmodSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { builtinModules } from 'node:module'
import { join } from 'node:path'
import { build } from 'esbuild'
import { inject } from 'postject'
import { runProgram } from './run-program.js'

/**
 * Replaces the imports of Node's modules with calls of the executable's `require`. That loads
 * nothing else, so optional packages are never taken from a node_modules near the executable.
 */
const requireBuiltins = {
  name: 'require-builtins',
  setup(bundler) {
    const filter = new RegExp(`^(node:.*|${builtinModules.join('|')})$`)
    bundler.onResolve({ filter }, ({ path, namespace }) =>
      namespace === 'builtin' ? { path, external: true } : { path, namespace: 'builtin' },
    )
    bundler.onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
      contents:
        path === 'node:module'
          ? `module.exports = { ...require('node:module'), createRequire: () => require }`
          : `module.exports = require('${path}')`,
    }))
  },
}

/**
 * Writes what Node.js runs at its start to a file in `folder`, and returns its contents. They fit
 * every platform, but only the version of `node`.
 */
export async function makeBlob(root, node, folder) {
  // An executable runs one CommonJS script. esbuild allows a top-level await only in a module, so
  // this is a module without imports, inside a function.
  await build({
    absWorkingDir: root,
    entryPoints: ['dist/main.js'],
    outfile: join(folder, 'module.js'),
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    minifyWhitespace: true,
    lineLimit: 200,
    logLevel: 'error',
    plugins: [requireBuiltins],
    define: { 'import.meta.url': '__bundleUrl' },
  })
  const code = readFileSync(join(folder, 'module.js'), 'utf8').replace(/^#!.*/, '')
  // The URL is below the executable, so that no file is found next to it.
  const url = `require('node:url').pathToFileURL(process.execPath + '/dist/main.js').href`
  writeFileSync(
    join(folder, 'drover.js'),
    `'use strict';(async (__bundleUrl) => {${code}\n})(${url})`,
  )
  // A code cache would start faster, but crashes on another platform.
  const config = {
    main: 'drover.js',
    output: 'drover.blob',
    disableExperimentalSEAWarning: true,
    assets: Object.fromEntries(
      ['page.html', 'fleet.js', 'build.json', 'install.json', 'bundle.br'].map((name) => [
        name,
        join(root, 'dist', name),
      ]),
    ),
  }
  writeFileSync(join(folder, 'sea.json'), JSON.stringify(config))
  runProgram(node.binary, ['--experimental-sea-config', 'sea.json'], {
    purpose: 'prepare the executable',
    cwd: folder,
  })
  return readFileSync(join(folder, config.output))
}

/** Returns a copy of `node` that runs the blob. */
export async function makeExecutable(platform, node, blob, folder) {
  const file = join(folder, 'drover')
  const codesign = (...args) => {
    if (platform.startsWith('darwin/'))
      runProgram('codesign', [...args, file], { purpose: 'sign the executable for macOS' })
  }
  copyFileSync(node.binary, file)
  chmodSync(file, 0o755)
  codesign('--remove-signature')
  await inject(file, 'NODE_SEA_BLOB', blob, {
    sentinelFuse: 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2',
    machoSegmentName: 'NODE_SEA',
  })
  // macOS kills a program without a valid signature. An ad hoc one needs no certificate.
  codesign('--sign', '-')
  return readFileSync(file)
}
