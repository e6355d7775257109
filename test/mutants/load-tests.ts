/**
 * Compiles tests and the code under test into one function. Each call gives new instances of all
 * modules, so no cache or fixture carries one mutant's results to the next. Starting Jest for each
 * mutant would take a hundred times as long.
 */
import { createRequire } from 'node:module'
import { compileFunction } from 'node:vm'
import { jestExpect } from '@jest/expect'
import { build, type Plugin } from 'esbuild'
import { afterEach, beforeEach, describe, getState, resetState, test } from 'jest-circus'
import { ModuleMocker } from 'jest-mock'
import { BUILD_OPTIONS, type Changed, changedSources, root } from './bundle.ts'
import { isolated, refusal } from './isolation.ts'
import { SWITCHES, type Switches } from './switch.ts'

export interface Test {
  readonly name: string
  readonly run: () => unknown
}

/** Returns the tests of a file. Call it once for each file. */
export type LoadTests = (file: string) => Promise<readonly Test[]>
export type Instantiate = (switches: Switches) => LoadTests

type Block = ReturnType<typeof getState>['rootDescribeBlock']

const requirePackage = createRequire(import.meta.url)

/** These are bundled, because `require` would wrap their default export. */
const ES_MODULES: ReadonlySet<string> = new Set(['p-limit', 'yocto-queue'])

/** Packages are loaded once, outside the function. */
const sharedPackages: Plugin = {
  name: 'shared packages',
  setup(pluginBuild) {
    pluginBuild.onResolve({ filter: /^[^./]/ }, ({ path }) =>
      ES_MODULES.has(path) ? undefined : { path, namespace: 'package' },
    )
    pluginBuild.onLoad({ filter: /./, namespace: 'package' }, ({ path }) => ({
      contents: `module.exports = loadPackage(${JSON.stringify(path)})`,
    }))
  },
}

/** The tests of `install` describe the checkout, for which tools/checkout.js would start git. */
const withoutGit: Plugin = {
  name: 'without git',
  setup(pluginBuild) {
    pluginBuild.onLoad({ filter: /\/tools\/checkout\.js$/ }, () => ({
      contents: 'export const lastCommit = () => undefined',
    }))
  },
}

export async function compileTests(
  files: readonly string[],
  changed: Changed,
  realModules: readonly string[] = [],
): Promise<Instantiate> {
  const entries = files.map((file) => `testFiles.set('${file}', () => import('./${file}'))`)
  const { outputFiles } = await build({
    ...BUILD_OPTIONS,
    stdin: { contents: entries.join('\n'), resolveDir: root },
    write: false,
    banner: { js: "'use strict';" },
    plugins: [sharedPackages, withoutGit, changedSources(changed)],
  })
  const code = outputFiles.map(({ text }) => text).join('')
  const define = compileFunction(code, [SWITCHES, 'loadPackage', 'testFiles', 'fetch'])
  // A file that uses `beforeAll`, `afterAll` or snapshots fails without a mutant.
  const jestGlobals = {
    afterEach,
    beforeEach,
    describe,
    test,
    expect: jestExpect,
    jest: new ModuleMocker(globalThis),
  }
  function loadPackage(name: string): object {
    if (name === '@jest/globals') return jestGlobals
    const exports = requirePackage(name) as object
    return realModules.includes(name) ? exports : isolated(name, exports)
  }

  return (switches) => {
    jestGlobals.jest.restoreAllMocks()
    const testFiles = new Map<string, () => Promise<unknown>>()
    define(switches, loadPackage, testFiles, refusal('fetch'))
    return async (file) => {
      resetState()
      await testFiles.get(file)?.()
      return testsIn(getState().rootDescribeBlock)
    }
  }
}

function testsIn(block: Block): readonly Test[] {
  return block.children
    .filter(({ mode }) => mode !== 'skip' && mode !== 'todo')
    .flatMap((child) =>
      child.type === 'test' ? [{ name: child.name, run: child.fn as Test['run'] }] : testsIn(child),
    )
    .map(({ name, run }) => ({ name, run: () => runWithHooks(block, run) }))
}

async function runWithHooks({ hooks }: Block, run: Test['run']): Promise<void> {
  async function runHooks(type: 'beforeEach' | 'afterEach'): Promise<void> {
    for (const hook of hooks) if (hook.type === type) await (hook.fn as Test['run'])()
  }
  try {
    await runHooks('beforeEach')
    await run()
  } finally {
    await runHooks('afterEach')
  }
}
