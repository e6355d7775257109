/** Keeps broken code from changing files, starting processes and using the network. */

/** The modules of Node.js that reach outside the process, each with its harmless functions. */
const ALLOWED_FUNCTIONS: Readonly<Record<string, readonly string[]>> = {
  child_process: [],
  cluster: [],
  dgram: [],
  dns: [],
  'dns/promises': [],
  fs: ['createReadStream', 'existsSync', 'readdirSync', 'readFileSync', 'statSync'],
  'fs/promises': ['readdir', 'readFile', 'stat'],
  http: [],
  http2: [],
  https: [],
  net: ['BlockList', 'isIP', 'isIPv4', 'isIPv6'],
  tls: [],
  worker_threads: [],
}

/** Returns the module's exports, with a function that throws in place of each harmful one. */
export function isolated(moduleName: string, exports: object): object {
  const allowed = ALLOWED_FUNCTIONS[moduleName.replace(/^node:/, '')]
  if (allowed === undefined) return exports
  const members = Object.entries(exports).map(([name, value]: [string, unknown]) => {
    if (name === 'promises') return [name, isolated(`${moduleName}/promises`, value as object)]
    const isHarmless = typeof value !== 'function' || allowed.includes(name)
    return [name, isHarmless ? value : refusal(`${name} of ${moduleName}`)]
  })
  return Object.fromEntries(members) as object
}

export function refusal(what: string): () => never {
  // A class cannot extend an arrow function.
  return function refuse() {
    throw new Error(`a test of mutants must not use ${what}`)
  }
}
