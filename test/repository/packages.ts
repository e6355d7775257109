/** Which folder of src/ may import which. layering.ts checks the files against this. */

/** What the files in a folder of src/ may use. */
export interface Rules {
  /** Other files and folders that they may import. */
  readonly imports: readonly string[]
  /** Node modules: only those without I/O, or any. */
  readonly node: 'pure' | 'any'
  /** May read clocks, draw random numbers, start timers and open sockets. */
  readonly hasSystemAccess?: true
}

const OFFLINE = ['api', 'base', 'kube/objects', 'suc', 'rollout/public']
const FOR_COMMANDS = [...OFFLINE, 'kube/client', 'controller/public']

/** The parts of cli that cannot connect to a cluster. */
const OFFLINE_CLI = [
  'cli/command-line.ts',
  'cli/command.ts',
  'cli/default-signals.ts',
  'cli/flag.ts',
  'cli/help.ts',
  'cli/output.ts',
  'cli/shared-flags.ts',
  'cli/terminal',
]

const belowCommands = (...others: readonly string[]): Rules => ({
  imports: [...FOR_COMMANDS, ...OFFLINE_CLI, ...others],
  node: 'pure',
})

const command = (...others: readonly string[]): Rules => ({
  imports: [...FOR_COMMANDS, 'cli', 'inspect', 'operate', 'user-files', ...others],
  node: 'pure',
})

/**
 * The rules for imports. rollout decides without I/O so that it can be tested and replayed. The
 * sandbox is used to test rollout and must not import it. kube/client and observability could serve
 * another controller. No source file imports a test.
 */
const PACKAGES: Readonly<Record<string, Rules>> = {
  base: { imports: [], node: 'any', hasSystemAccess: true },
  'kube/objects': { imports: ['base'], node: 'pure' },
  'kube/client': { imports: ['base', 'kube/objects'], node: 'any', hasSystemAccess: true },
  api: { imports: ['base', 'kube/objects'], node: 'pure' },
  suc: { imports: ['api', 'base', 'kube/objects'], node: 'pure' },
  rollout: { imports: ['api', 'base', 'kube/objects', 'suc'], node: 'pure' },
  observability: { imports: ['base'], node: 'pure' },
  controller: {
    imports: ['api', 'base', 'kube/client', 'kube/objects', 'observability', 'rollout', 'suc'],
    node: 'pure',
  },
  sandbox: { imports: ['base', 'kube/objects'], node: 'pure' },
  payload: { imports: ['api', 'base'], node: 'pure' },
  cli: { imports: FOR_COMMANDS, node: 'any' },

  'user-files': {
    imports: ['api', 'base', 'kube/objects', 'cli/nearest-name.ts'],
    node: 'pure',
  },
  'inspect/cluster': belowCommands(),
  'inspect/rehearsal': belowCommands('inspect/cluster'),
  'inspect/view': belowCommands('cli', 'inspect/cluster', 'inspect/rehearsal'),
  'inspect/fleet': belowCommands('cli', 'inspect/view'),
  'operate/actions': belowCommands('cli', 'inspect/cluster', 'inspect/fleet', 'inspect/view'),
  'operate/planning': belowCommands('inspect/cluster', 'inspect/view'),
  'operate/execution': belowCommands(
    'cli',
    'inspect/cluster',
    'operate/planning',
    'inspect/rehearsal',
    'inspect/view',
  ),

  // A command that is not listed has the rules of `command()`.
  'commands/channel': command('observability'),
  'commands/check': command(
    'commands/install/needed-images.ts',
    'commands/install/read-shipped.ts',
  ),
  'commands/controller': command('observability'),
  'commands/demo': command('commands/channel', 'commands/install', 'commands/sandbox', 'sandbox'),
  'commands/payload': command('payload'),
  'commands/rehearse': command('commands/validate'),
  'commands/report': command('commands/history', 'commands/install'),
  'commands/restart': command('commands/check', 'commands/upgrade'),
  'commands/rollback': command('commands/check', 'commands/upgrade', 'payload/rollback'),
  'commands/sandbox': command('commands/install', 'commands/payload', 'payload', 'sandbox'),
  'commands/uninstall': command('commands/install'),
  'commands/upgrade': command('commands/check', 'commands/install'),
  'commands/validate': {
    imports: [...OFFLINE, ...OFFLINE_CLI, 'user-files'],
    node: 'pure',
  },
  'commands/version': command('commands/install'),
  // Runs in a browser.
  'commands/view/page': { imports: ['inspect/fleet'], node: 'pure', hasSystemAccess: true },

  commands: { imports: ['cli', 'commands'], node: 'pure' }, // The list of all commands
  '': { imports: ['base', 'cli', 'commands/all-commands.ts'], node: 'any' }, // src/main.ts
}

/** The innermost package of a file. Each command's folder is one. */
export function packageOf(path: string): string | undefined {
  const inside = path.replace(/^src\//, '')
  if (!inside.includes('/')) return ''
  const listed = Object.keys(PACKAGES).find((folder) => inside.startsWith(`${folder}/`))
  if (listed !== 'commands') return listed
  return /^commands\/[^/]+(?=\/)/.exec(inside)?.[0] ?? listed
}

export const rulesOf = (name: string): Rules => PACKAGES[name] ?? command()

/**
 * Folders of `src/rollout/` in the order of a pass. Each imports only folders to its left; files in
 * `src/rollout/` itself import all.
 */
export const ROLLOUT = [
  'policy',
  'reconcile',
  'helper-pods',
  'supervision',
  'probe',
  'images',
  'health',
  'workloads',
  'verdict',
  'plans',
  'history',
  'guards',
  'stages',
  'status',
] as const
