/** Jest's Node.js environment, without two costs that slow down the tests on virtual time. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { runInContext } from 'node:vm'
import { TestEnvironment } from 'jest-environment-node'

/**
 * Each read of a global passes through the interceptor of node:vm and a Proxy of Jest, unless the
 * context has a constant of that name. In return, a test cannot replace these globals, so Jest's
 * fake timers do not work: use the virtual clock.
 */
const GLOBALS = `
  AbortController, AbortSignal, Array, Boolean, Buffer, Date, Error, JSON, Map, Math, Number,
  Object, Promise, Reflect, RegExp, Set, String, Symbol, WeakMap, WeakSet, setImmediate,
  structuredClone`

/**
 * jest-circus creates an AsyncLocalStorage for each test file, and never disables or exports it.
 * Before Node.js 24, every new promise then does work for each file that the worker has run.
 */
const storages = new Set()
AsyncLocalStorage.prototype.run = new Proxy(AsyncLocalStorage.prototype.run, {
  apply(run, storage, args) {
    storages.add(storage)
    return Reflect.apply(run, storage, args)
  },
})

export default class Environment extends TestEnvironment {
  constructor(config, context) {
    super(config, context)
    runInContext(`const { ${GLOBALS} } = globalThis`, this.context)
  }

  async teardown() {
    for (const storage of storages) storage.disable()
    storages.clear()
    await super.teardown()
  }
}
