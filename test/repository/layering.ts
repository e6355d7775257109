import { dirname, join } from 'node:path/posix'
import { parseSync } from '@swc/core'

/** What the files in a folder of src/ may use. */
interface Room {
  /** Other folders that they may import. */
  readonly rooms: readonly string[]
  /** Node modules: only those without I/O, or any. */
  readonly node: 'pure' | 'any'
  /** May read clocks, draw random numbers, start timers and open sockets. */
  readonly world?: true
}

/**
 * The rules for imports. rollout decides without I/O so that it can be tested and replayed. The
 * sandbox is used to test rollout and must not import it. kube/client and observability could serve
 * another controller. No source file imports a test.
 */
const ROOMS: Readonly<Record<string, Room>> = {
  base: { rooms: [], node: 'any', world: true },
  'kube/objects': { rooms: ['base'], node: 'pure' },
  'kube/client': { rooms: ['base', 'kube/objects'], node: 'any', world: true },
  api: { rooms: ['base', 'kube/objects'], node: 'pure' },
  suc: { rooms: ['api', 'base', 'kube/objects'], node: 'pure' },
  rollout: { rooms: ['api', 'base', 'kube/objects', 'suc'], node: 'pure' },
  'commands/cluster': {
    rooms: ['api', 'base', 'controller', 'kube/client', 'rollout'],
    node: 'pure',
  },
  'commands/files': { rooms: ['api', 'base', 'kube/objects'], node: 'pure' },
  'commands/validate': {
    rooms: ['api', 'base', 'kube/objects', 'commands/files', 'rollout', 'suc'],
    node: 'pure',
  },
  observability: { rooms: ['base'], node: 'pure' },
  controller: {
    rooms: ['api', 'base', 'kube/client', 'kube/objects', 'observability', 'rollout', 'suc'],
    node: 'pure',
  },
  'commands/view': {
    rooms: [
      'api',
      'base',
      'commands/cluster',
      'controller',
      'kube/client',
      'kube/objects',
      'commands/rehearsal',
      'rollout',
      'suc',
    ],
    node: 'pure',
  },
  'commands/rehearsal': {
    rooms: [
      'api',
      'base',
      'commands/cluster',
      'controller',
      'kube/client',
      'kube/objects',
      'rollout',
      'suc',
    ],
    node: 'pure',
  },
  'commands/check': {
    rooms: [
      'api',
      'base',
      'commands/cluster',
      'controller',
      'kube/client',
      'kube/objects',
      'rollout',
      'suc',
      'commands/view',
    ],
    node: 'pure',
  },
  'commands/operations': {
    rooms: [
      'api',
      'base',
      'commands/cluster',
      'controller',
      'kube/client',
      'kube/objects',
      'rollout',
      'suc',
      'commands/view',
    ],
    node: 'pure',
  },
  // Runs in a browser.
  'commands/fleet/page': { rooms: ['commands/fleet'], node: 'pure', world: true },
  'commands/fleet': {
    rooms: ['api', 'base', 'controller', 'kube/client', 'rollout', 'suc', 'commands/view'],
    node: 'pure',
  },
  sandbox: { rooms: ['base', 'kube/objects'], node: 'pure' },
  'commands/demo': {
    rooms: [
      'api',
      'base',
      'controller',
      'commands/fleet',
      'kube/client',
      'rollout',
      'sandbox',
      'commands/view',
    ],
    node: 'pure',
  },
  'commands/upgrade': {
    rooms: [
      'api',
      'base',
      'commands/cluster',
      'controller',
      'kube/client',
      'kube/objects',
      'commands/check',
      'commands/rehearsal',
      'rollout',
      'suc',
      'commands/view',
    ],
    node: 'pure',
  },
  'commands/install': {
    rooms: [
      'api',
      'base',
      'controller',
      'kube/client',
      'kube/objects',
      'rollout',
      'commands/upgrade',
      'commands/view',
    ],
    node: 'pure',
  },
  payload: { rooms: ['api', 'base'], node: 'pure' },
  cli: { rooms: ['*'], node: 'any' },
  '': { rooms: ['base', 'cli'], node: 'any' }, // src/main.ts
}

/**
 * Folders of `src/rollout/` in the order of a pass. Each imports only folders to its left; files in
 * `src/rollout/` itself import all.
 */
const ROLLOUT = [
  'policy',
  'reconcile',
  'supervision',
  'health',
  'plans',
  'guards',
  'stages',
  'status',
] as const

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

/** Packages that only one folder may import. */
const PACKAGE_ROOMS: Readonly<Record<string, string>> = {
  '@kubernetes/client-node': 'kube/client',
  pino: 'base',
  'prom-client': 'observability',
}

/** Exports that access the system. Their types may be imported anywhere. */
const WORLDLY_NAMES = ['systemClock', 'pinoLog']
/** Folders that pass these exports to the others. */
const EDGES = ['base', 'cli', 'kube/client', '']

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

/** Files that connect a room to the real world, with what they may use for that. */
const EDGE_FILES: Readonly<Record<string, readonly string[]>> = {
  // Virtual time advances when nothing is left to run, which only the event loop can tell.
  'src/sandbox/clock.ts': ['setImmediate'],
  // These files create the Process that the others use.
  'src/cli/controller.ts': ['Math.random', 'randomUUID'],
  'src/cli/connect.ts': ['Math.random'],
  // Writes the kubeconfig for the address on which it listens.
  'src/sandbox/listen.ts': ['node:fs/promises'],
  // Reads page.html, which it serves.
  'src/commands/view/page-server.ts': ['node:fs'],
  // The only files through which the payload accesses its machine.
  'src/payload/machine/linux-detach.ts': ['node:child_process', 'node:events', 'node:fs'],
  'src/payload/machine/linux-exec.ts': ['node:child_process'],
  'src/payload/machine/linux-files.ts': ['node:fs', 'node:stream/promises'],
  'src/payload/machine/linux-grpc.ts': ['node:http2', 'node:tls'],
  'src/payload/machine/linux-host.ts': ['node:fs', 'node:http', 'node:https', 'node:net'],
  'src/payload/machine/linux-lock.ts': ['node:child_process', 'node:fs', 'node:net'],
  // A sandbox can run in real time, and its caller has no clock to pass.
  'src/sandbox/cluster.ts': ['systemClock'],
}

const MAX_LINES = 500

type Node = { readonly type?: string } & Readonly<Record<string, unknown>>

/** Returns one sentence for each violation in a source file. */
export function violations(path: string, source: string): readonly string[] {
  const name = roomOf(path)
  const room = name === undefined ? undefined : ROOMS[name]
  if (name === undefined || room === undefined)
    return [`${path} stands in no room of the house; add the room to test/repository/layering.ts`]
  const wrong: string[] = []
  const lines = source.split('\n').length - (source.endsWith('\n') ? 1 : 0)
  if (lines > MAX_LINES) wrong.push(`${path} has ${lines} lines, ${MAX_LINES} are allowed`)
  const found = inspect(
    parseSync(source, { syntax: 'typescript', target: 'es2022' }) as unknown as Node,
  )
  if (found.defaultExport) wrong.push(`${path} has a default export`)
  if (found.any) wrong.push(`${path} says any`)
  for (const { specifier, names } of found.imports) {
    const reason = importViolation(path, name, room, specifier, names)
    if (reason !== undefined) wrong.push(`${path} imports ${specifier}: ${reason}`)
  }
  const taken =
    room.world === true
      ? []
      : [...found.uses].filter((use) => !(EDGE_FILES[path] ?? []).includes(use))
  for (const use of taken)
    wrong.push(`${path} uses ${use}; time, chance and sockets are given, not taken`)
  return wrong
}

function roomOf(path: string): string | undefined {
  const inside = path.replace(/^src\//, '')
  if (!inside.includes('/')) return ''
  return Object.keys(ROOMS).find((room) => room !== '' && inside.startsWith(`${room}/`))
}

function importViolation(
  path: string,
  name: string,
  room: Room,
  specifier: string,
  names: readonly string[],
): string | undefined {
  if (specifier.startsWith('.')) {
    const target = roomOf(join(dirname(path), specifier))
    const worldly = names.find(
      (imported) =>
        WORLDLY_NAMES.includes(imported) && !(EDGE_FILES[path] ?? []).includes(imported),
    )
    if (worldly !== undefined && !EDGES.includes(name))
      return `${worldly} is given by the edge, not imported`
    const order = orderViolation(path, join(dirname(path), specifier))
    if (order !== undefined) return order
    if (
      target === name ||
      room.rooms.includes('*') ||
      (target !== undefined && room.rooms.includes(target))
    )
      return undefined
    return `${name === '' ? 'main' : name} may not know ${target === '' ? 'main' : (target ?? 'what is outside src')}`
  }
  if (specifier.startsWith('node:')) {
    if (room.world === true || EDGE_FILES[path]?.includes(specifier)) return undefined
    if (LISTENERS.some((listener) => listener.test(path)) && LISTENER_MODULES.includes(specifier))
      return undefined
    if ([...SOCKET_MODULES, ...TIMER_MODULES].includes(specifier))
      return 'time and sockets are given, not taken'
    if (
      specifier === 'node:crypto' &&
      names.some(
        (imported) =>
          RANDOM_IMPORTS.includes(imported) && !(EDGE_FILES[path] ?? []).includes(imported),
      )
    )
      return 'chance is given, not taken'
    return room.node === 'any' || PURE_MODULES.includes(specifier)
      ? undefined
      : `${name} does no I/O`
  }
  // The named import adds half a megabyte of translations to every start of the controller.
  if (specifier === 'zod' && names.includes('z')) return 'take it as a namespace: import * as z'
  const owner = Object.entries(PACKAGE_ROOMS).find(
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
  return inside.includes('/')
    ? ROLLOUT.findIndex((room) => inside.startsWith(`${room}/`))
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

function children(node: Node): readonly Node[] {
  return Object.values(node)
    .flat()
    .filter((child): child is Node => typeof child === 'object' && child !== null)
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
