/**
 * Runs a test file with jest-circus, but outside Jest's sandbox. In the sandbox, each file loads
 * hundreds of modules again, and V8 optimizes them again, which takes longer than most tests.
 *
 * In return, a test must restore any global that it changes without `jest.spyOn`, and cannot mock
 * modules or timers.
 */
import asyncHooks from 'node:async_hooks'
import { createRequire } from 'node:module'
import { ModuleMocker } from 'jest-mock'
import { importTestFile } from './modules.js'

const require = createRequire(import.meta.url)
const { default: runWithCircus } = require('jest-circus/runner')

const TIMEOUT = Symbol.for('TEST_TIMEOUT_SYMBOL')
/** jest-circus keeps a file's state in globals with these symbols. */
const CIRCUS_STATE = new Set(['JEST_STATE_SYMBOL', 'EVENT_HANDLERS', TIMEOUT.description])

export default function runFile(globalConfig, config, sandbox, sandboxRuntime, ...rest) {
  // Shared modules are not instrumented, and are not loaded again after an edit.
  if (globalConfig.collectCoverage || globalConfig.watch || globalConfig.watchAll)
    return runWithCircus(globalConfig, config, sandbox, sandboxRuntime, ...rest)

  const jest = Object.assign(new ModuleMocker(globalThis), {
    setTimeout(ms) {
      globalThis[TIMEOUT] = ms
    },
  })
  const globals = { jest }
  const sourceMaps = sandboxRuntime.getSourceMaps()
  const runtime = {
    requireInternalModule: loadCircus,
    requireModule: require,
    setGlobalsForRuntime: (ofCircus) => Object.assign(globals, ofCircus),
    unstable_shouldLoadAsEsm: () => true,
    unstable_importModule: (path) => importTestFile(path, { config, globals, sourceMaps }),
    enterTestCode: () => sandboxRuntime.enterTestCode(),
    leaveTestCode: () => sandboxRuntime.leaveTestCode(),
  }
  const result = runWithCircus(globalConfig, config, { global: globalThis }, runtime, ...rest)
  // With `await`, Jest would quote this file as the place of a timeout.
  return result.finally(() => {
    jest.restoreAllMocks()
    for (const symbol of Object.getOwnPropertySymbols(globalThis))
      if (CIRCUS_STATE.has(symbol.description)) delete globalThis[symbol]
  })
}

/**
 * jest-circus tracks which test each promise belongs to, which is slow before Node.js 24. With this
 * storage, an uncaught error fails the whole file, and concurrent tests cannot use snapshots.
 */
class EmptyStorage {
  run(_store, callback) {
    return callback()
  }

  getStore() {
    return undefined
  }
}

function loadCircus(path) {
  const original = Object.getOwnPropertyDescriptor(asyncHooks, 'AsyncLocalStorage')
  delete require.cache[path]
  Object.defineProperty(asyncHooks, 'AsyncLocalStorage', { value: EmptyStorage })
  try {
    return require(path)
  } finally {
    Object.defineProperty(asyncHooks, 'AsyncLocalStorage', original)
  }
}
