import { dirname, join } from 'node:path/posix'
import { parseSync } from '@swc/core'
import { packageOf, ROLLOUT, type Rules, rulesOf } from './packages.ts'

/** Files that serve HTTP. */
const LISTENERS = [/^src\/sandbox\/(?:.*\/)?listen(?:er)?\.ts$/]
const LISTENER_MODULES = ['node:http', 'node:net', 'node:stream']
const SOCKET_MODULES = [
  'node:http',
  'node:https',
  'node:http2',
  'node:net',
  'node:tls',
  'node:dgram',
  'node:dns',
  'node:dns/promises',
]
const TIMER_MODULES = ['node:timers', 'node:timers/promises', 'node:perf_hooks']

/** Node modules without I/O. */
const PURE_MODULES = [
  'node:assert',
  'node:buffer',
  'node:crypto',
  'node:events',
  'node:path',
  'node:path/posix',
  'node:util',
  'node:zlib',
]

/** Libraries that only one folder may import. */
const LIBRARY_OWNERS: Readonly<Record<string, string>> = {
  '@kubernetes/client-node': 'kube/client',
  pino: 'base',
  'prom-client': 'observability',
}

/** Exports that access the system. Their types may be imported anywhere. */
const SYSTEM_NAMES = ['systemClock', 'pinoLog']
/** Folders that pass these exports to the others. */
const EDGES = ['base', 'cli', 'kube/client', '']
/** Connects a command to the system, as `cli` does. */
const COMMAND_ENTRY = /^src\/commands\/[^/]+\/run\.ts$/

/** The modules through which commands reach the controller. */
const PUBLIC = /^src\/(?:rollout|controller)\/public\//

const GLOBALS = [
  'setTimeout',
  'setInterval',
  'setImmediate',
  'fetch',
  'performance',
  'WebSocket',
  'EventSource',
]
const MEMBERS = [
  'Date.now',
  'Math.random',
  'AbortSignal.timeout',
  'process.hrtime',
  'process.uptime',
  'crypto.randomUUID',
  'crypto.getRandomValues',
]
const RANDOM_IMPORTS = [
  'randomUUID',
  'randomBytes',
  'randomInt',
  'randomFillSync',
  'getRandomValues',
  'webcrypto',
]

/** Files that connect a package to the system, with what they may use for that. */
const EDGE_FILES: Readonly<Record<string, readonly string[]>> = {
  // Virtual time advances when nothing is left to run, which only the event loop can tell.
  'src/sandbox/clock.ts': ['setImmediate'],
  // These files create the Process that the others use.
  'src/commands/controller/run.ts': ['Math.random', 'randomUUID'],
  'src/cli/connect.ts': ['Math.random'],
  // Writes the kubeconfig for the address on which it listens.
  'src/sandbox/listen.ts': ['node:fs/promises'],
  // The files that users name on the command line.
  'src/commands/report/bundle/write.ts': ['node:fs/promises'],
  'src/commands/upgrade/image-lists.ts': ['node:fs'],
  'src/commands/validate/find-files.ts': ['node:fs', 'node:fs/promises'],
  'src/commands/validate/read-files.ts': ['node:fs', 'node:stream'],
  // Connects to several clusters, as cli/connect.ts does to one.
  'src/inspect/fleet/open-fleet.ts': ['node:v8', 'systemClock'],
  // Ends a process whose main thread hangs.
  'src/commands/status/watchdog.ts': ['node:worker_threads'],
  // Reads page.html, which it serves.
  'src/commands/view/page-server.ts': ['node:fs'],
  // The only files through which the payload accesses its machine.
  'src/payload/machine/linux-detach.ts': ['node:child_process', 'node:events', 'node:fs'],
  'src/payload/machine/linux-exec.ts': ['node:child_process'],
  'src/payload/machine/linux-fact-store.ts': ['node:fs'],
  'src/payload/machine/linux-facts.ts': ['node:fs'],
  'src/payload/machine/linux-fingerprint.ts': ['node:fs'],
  'src/payload/machine/linux-scan.ts': ['node:fs'],
  'src/payload/machine/linux-files.ts': ['node:fs', 'node:stream/promises'],
  'src/payload/machine/linux-grpc.ts': ['node:http2', 'node:tls'],
  'src/payload/machine/linux-host.ts': ['node:fs', 'node:http', 'node:https', 'node:net'],
  'src/payload/machine/linux-https.ts': ['node:events', 'node:http', 'node:https', 'node:tls'],
  'src/payload/machine/linux-lock.ts': ['node:child_process', 'node:fs', 'node:net'],
  // A sandbox can run in real time, and its caller has no clock to pass.
  'src/sandbox/cluster.ts': ['systemClock'],
}

const MAX_LINES = 500

type Node = { readonly type?: string } & Readonly<Record<string, unknown>>

/** Returns one sentence for each violation in a source file. */
export function violations(path: string, source: string): readonly string[] {
  const name = packageOf(path)
  if (name === undefined)
    return [`${path} is in no known package; add its folder to test/repository/packages.ts`]
  const rules = rulesOf(name)
  const wrong: string[] = []
  const lines = source.split('\n').length - (source.endsWith('\n') ? 1 : 0)
  if (lines > MAX_LINES) wrong.push(`${path} has ${lines} lines, ${MAX_LINES} are allowed`)
  const found = inspect(
    parseSync(source, { syntax: 'typescript', target: 'es2022' }) as unknown as Node,
  )
  if (found.defaultExport) wrong.push(`${path} has a default export`)
  if (found.any) wrong.push(`${path} says any`)
  for (const { specifier, names } of found.imports) {
    const reason = importViolation(path, name, rules, specifier, names)
    if (reason !== undefined) wrong.push(`${path} imports ${specifier}: ${reason}`)
  }
  const taken =
    rules.hasSystemAccess === true
      ? []
      : [...found.uses].filter((use) => !(EDGE_FILES[path] ?? []).includes(use))
  for (const use of taken)
    wrong.push(`${path} uses ${use}; pass in a clock, random numbers or a transport`)
  return wrong
}

function importViolation(
  path: string,
  name: string,
  rules: Rules,
  specifier: string,
  names: readonly string[],
): string | undefined {
  if (specifier.startsWith('.')) {
    const file = join(dirname(path), specifier)
    const target = packageOf(file)
    const systemName = names.find(
      (imported) => SYSTEM_NAMES.includes(imported) && !(EDGE_FILES[path] ?? []).includes(imported),
    )
    if (systemName !== undefined && !EDGES.includes(name) && !COMMAND_ENTRY.test(path))
      return `${systemName} must be passed in`
    if (PUBLIC.test(file) && !/^(?:cli|commands|inspect|operate)/.test(name))
      return 'that module is for commands'
    const order = orderViolation(path, file)
    if (order !== undefined) return order
    const isListed = rules.imports.some((allowed) => `${file}/`.startsWith(`src/${allowed}/`))
    if (target === name || isListed) return undefined
    if (rules.imports.includes(`${target}/public`)) return `use a module of src/${target}/public/`
    return `${name === '' ? 'main' : name} may not import ${target === '' ? 'main' : (target ?? 'what is outside src')}`
  }
  if (specifier.startsWith('node:')) {
    if (rules.hasSystemAccess === true || EDGE_FILES[path]?.includes(specifier)) return undefined
    if (LISTENERS.some((listener) => listener.test(path)) && LISTENER_MODULES.includes(specifier))
      return undefined
    if ([...SOCKET_MODULES, ...TIMER_MODULES].includes(specifier))
      return 'pass in a clock or a transport'
    if (
      specifier === 'node:crypto' &&
      names.some(
        (imported) =>
          RANDOM_IMPORTS.includes(imported) && !(EDGE_FILES[path] ?? []).includes(imported),
      )
    )
      return 'pass in random numbers'
    return rules.node === 'any' || COMMAND_ENTRY.test(path) || PURE_MODULES.includes(specifier)
      ? undefined
      : `${name} does no I/O`
  }
  // The named import adds half a megabyte of translations to every start of the controller.
  if (specifier === 'zod' && names.includes('z')) return 'take it as a namespace: import * as z'
  // Names the official client's types, and loads none of its code.
  if (
    path === 'src/kube/objects/types.ts' &&
    specifier === '@kubernetes/client-node' &&
    names.length === 0
  )
    return undefined
  const owner = Object.entries(LIBRARY_OWNERS).find(
    ([name]) => specifier === name || specifier.startsWith(`${name}/`),
  )?.[1]
  return owner === undefined || owner === name ? undefined : `only ${owner} may`
}

function orderViolation(path: string, target: string): string | undefined {
  const [from, to] = [placeOf(path), placeOf(target)]
  if (from === undefined || to === undefined || from >= to) return undefined
  return `${ROLLOUT[from]} comes before ${ROLLOUT[to] ?? 'the files at the root'}; the order is ${ROLLOUT.join(' < ')} < root`
}

/** Undefined outside of `src/rollout/`. */
function placeOf(path: string): number | undefined {
  const inside = /^src\/rollout\/(.*)$/.exec(path)?.[1]
  if (inside === undefined) return undefined
  return inside.includes('/') && !PUBLIC.test(path)
    ? ROLLOUT.findIndex((folder) => inside.startsWith(`${folder}/`))
    : ROLLOUT.length
}

interface Found {
  readonly imports: { readonly specifier: string; readonly names: readonly string[] }[]
  readonly uses: Set<string>
  defaultExport: boolean
  any: boolean
}

function inspect(module: Node): Found {
  const found: Found = { imports: [], uses: new Set(), defaultExport: false, any: false }
  const declared = new Set<string>()
  declaredNames(module, declared)
  visit(module, found, declared)
  return found
}

const isNode = (value: unknown): value is Node => typeof value === 'object' && value !== null

/** A plain loop, because this runs for every syntax node of `src/`. */
function children(node: Node): readonly Node[] {
  const found: Node[] = []
  for (const key in node) {
    const value = node[key]
    if (Array.isArray(value)) found.push(...value.filter(isNode))
    else if (key !== 'span' && isNode(value)) found.push(value)
  }
  return found
}

/** Names that the file binds itself, which hide the global ones. */
function declaredNames(node: Node, into: Set<string>): void {
  const bound = [
    node['local'],
    node['identifier'],
    node['pat'],
    node['id'],
    node['param'],
    ...list(node['params']),
  ]
  if (node.type !== 'CallExpression')
    for (const pattern of bound) bindings(pattern as Node | undefined, into)
  for (const child of children(node)) declaredNames(child, into)
}

function bindings(pattern: Node | undefined, into: Set<string>): void {
  if (pattern?.type === 'Identifier') into.add(String(pattern['value']))
  else if (pattern?.type === 'ObjectPattern')
    for (const property of list(pattern['properties']))
      bindings((property['value'] ?? property['key']) as Node, into)
}

const list = (value: unknown): readonly Node[] => (Array.isArray(value) ? (value as Node[]) : [])
function valueOf(node: unknown): string {
  const value = (node as Node | null | undefined)?.['value']
  return typeof value === 'string' ? value : ''
}

function visit(node: Node, found: Found, declared: ReadonlySet<string>): void {
  switch (node.type) {
    case 'ImportDeclaration':
    case 'ExportNamedDeclaration':
    case 'ExportAllDeclaration': {
      const names =
        node['typeOnly'] === true
          ? []
          : list(node['specifiers']).flatMap((specifier) => importedName(specifier))
      if (node['source'] !== null && node['source'] !== undefined)
        found.imports.push({ specifier: valueOf(node['source']), names })
      if (
        list(node['specifiers']).some((specifier) => valueOf(specifier['exported']) === 'default')
      )
        found.defaultExport = true
      return
    }
    case 'ExportDefaultDeclaration':
    case 'ExportDefaultExpression':
      found.defaultExport = true
      break
    case 'TsImportType':
      found.imports.push({ specifier: valueOf(node['argument']), names: [] })
      break
    case 'CallExpression': {
      const callee = node['callee'] as Node
      if (callee.type === 'Import')
        found.imports.push({
          specifier: valueOf(list(node['arguments'])[0]?.['expression']),
          names: [],
        })
      if (callee.type === 'Identifier' && valueOf(callee) === 'Date') found.uses.add('Date()')
      break
    }
    case 'NewExpression':
      if (valueOf(node['callee']) === 'Date' && list(node['arguments']).length === 0)
        found.uses.add('new Date()')
      break
    case 'TsKeywordType':
      if (node['kind'] === 'any') found.any = true
      break
    case 'MemberExpression': {
      const object = node['object'] as Node
      const property = node['property'] as Node
      const path = `${valueOf(object)}.${valueOf(property)}`
      if (object.type === 'Identifier' && MEMBERS.includes(path)) found.uses.add(path)
      if (
        object.type === 'Identifier' &&
        valueOf(object) === 'globalThis' &&
        GLOBALS.includes(valueOf(property))
      )
        found.uses.add(valueOf(property))
      visit(object, found, declared)
      if (property.type === 'Computed') visit(property, found, declared)
      return
    }
    case 'Identifier':
      if (GLOBALS.includes(valueOf(node)) && !declared.has(valueOf(node)))
        found.uses.add(valueOf(node))
      break
    default:
  }
  const { key, ...rest } = node
  for (const child of children(rest)) visit(child, found, declared)
  if ((key as Node | undefined)?.type === 'Computed') visit(key as Node, found, declared)
}

function importedName(specifier: Node): string[] {
  if (specifier['isTypeOnly'] === true) return []
  if (specifier.type === 'ImportNamespaceSpecifier') return ['*']
  return [valueOf(specifier['imported'] ?? specifier['orig'] ?? specifier['local'])]
}
