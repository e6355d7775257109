/**
 * The usage and flags of each command. The parser, `--help` and docs/cli.md all use these
 * definitions.
 */

export interface Flag {
  /** Without the dashes. */
  readonly name: string
  readonly short?: string
  /** Placeholder for the flag's value. Missing if it takes none. */
  readonly value?: string
  readonly description: string
}

export interface Help {
  /** The forms of the command line, without `drover`. */
  readonly usage: readonly string[]
  /** Paragraphs. */
  readonly description: readonly string[]
  readonly flags: readonly Flag[]
}

/** @param spelling such as `--yes` or `-o, --output json` */
function flag(spelling: string, description: string): Flag {
  const [, short, name = '', value] = /^(?:-(\w), )?--(\S+)(?: (\S+))?$/.exec(spelling) ?? []
  return {
    name,
    ...(short === undefined ? {} : { short }),
    ...(value === undefined ? {} : { value }),
    description,
  }
}

export const CONNECTION_FLAGS = [
  flag(
    '--namespace NS',
    "Namespace of the Plans. Defaults to system-upgrade, or the pod's namespace when using its service account.",
  ),
  flag('--name NAME', 'Name of the controller. Defaults to system-upgrade-controller.'),
  flag('--kubeconfig FILE', "Defaults to KUBECONFIG, ~/.kube/config or the pod's service account."),
]

const OUTPUT = flag('-o, --output json', 'Print JSON.')
const REASON = flag('--reason TEXT', 'Reason to show in the status.')
const YES = flag('--yes', 'Do not ask for confirmation.')
const DRY_RUN = flag('--dry-run', 'Only print the effect and the equivalent kubectl command.')

/** Of the deprecated `drover release` without a node. */
export const RELEASE_ALL_FLAGS = [
  flag(
    '--all',
    'Without a node: also forget failures, rollout state and upgrades in progress (their Jobs continue).',
  ),
  flag('--force', 'Without a node: continue even if a controller holds the Lease.'),
]

export const HELP = {
  status: {
    usage: ['status [PLAN…]'],
    description: [
      'Shows the progress of rollouts, when they will finish, what blocks them and what to do.',
    ],
    flags: [
      flag('-w, --watch', 'Keep watching. Without a terminal, print one line per change.'),
      OUTPUT,
      ...CONNECTION_FLAGS,
    ],
  },
  view: {
    usage: ['view [PLAN…]'],
    description: [
      'Serves the status as a live, read-only web page on localhost until you press Ctrl-C. Other users of this machine can read it.',
    ],
    flags: [flag('--port N', 'Port to listen on. Defaults to any free port.'), ...CONNECTION_FLAGS],
  },
  explain: {
    usage: ['explain node NAME', 'explain plan NAME', 'explain controller'],
    description: [
      'Lists everything that blocks a node or a Plan. "explain controller" names the leader, and fails if there is none or if your account cannot read what the controller reads.',
    ],
    flags: CONNECTION_FLAGS,
  },
  rehearse: {
    usage: ['rehearse [PLAN…]'],
    description: [
      'Simulates rollouts without changing the cluster, and prints their order, duration and blockers.',
    ],
    flags: [
      flag('-f, --file FILE', 'Include unapplied Plans and RolloutPolicies from this YAML file.'),
      OUTPUT,
      ...CONNECTION_FLAGS,
    ],
  },
  pause: {
    usage: ['pause PLAN…'],
    description: ['Pauses a Plan. Upgrades in progress finish, and other nodes stay as they are.'],
    flags: [REASON, DRY_RUN, ...CONNECTION_FLAGS],
  },
  resume: {
    usage: ['resume PLAN…'],
    description: ['Resumes a Plan that was paused or aborted, or whose RolloutPolicy was deleted.'],
    flags: [YES, DRY_RUN, ...CONNECTION_FLAGS],
  },
  approve: {
    usage: ['approve PLAN…'],
    description: ['Approves a wave, so that the rollout continues after it.'],
    flags: [
      flag('--wave NAME', 'Wave to approve. Defaults to the one awaiting approval.'),
      YES,
      DRY_RUN,
      ...CONNECTION_FLAGS,
    ],
  },
  retry: {
    usage: ['retry PLAN…'],
    description: [
      'Retries failed nodes, quarantined nodes and failed gates, or continues after an etcd restore.',
    ],
    flags: [YES, DRY_RUN, ...CONNECTION_FLAGS],
  },
  abort: {
    usage: ['abort PLAN…'],
    description: [
      'Aborts the current rollout. Upgrades in progress finish, and other nodes are released.',
    ],
    flags: [DRY_RUN, ...CONNECTION_FLAGS],
  },
  hold: {
    usage: ['hold NODE…'],
    description: ['Puts a node on hold, so that no Plan starts to upgrade it.'],
    flags: [REASON, DRY_RUN, ...CONNECTION_FLAGS],
  },
  release: {
    usage: ['release NODE…'],
    description: [
      'Removes the hold from a node.',
      'Without a node (deprecated; use "drover uninstall"), releases all of Drover\'s cordons and slots, and kured\'s lock. Stop the controller first.',
    ],
    flags: [YES, DRY_RUN, ...RELEASE_ALL_FLAGS, ...CONNECTION_FLAGS],
  },
  uninstall: {
    usage: ['uninstall'],
    description: [
      "Waits for upgrades in progress, removes Drover's cordons, annotations, labels and Jobs, releases kured's lock, and scales the Deployment to 0. Upgraded nodes keep their Plan labels. If you interrupt the wait, the controller resumes.",
    ],
    flags: [
      flag('--timeout TIME', 'How long to wait before the controller resumes. Defaults to 15m.'),
      flag('--now', 'Do not wait. Running Jobs continue without Drover.'),
      flag(
        '--keep-failures',
        'Keep failure records, so that a reinstalled controller does not retry those nodes immediately.',
      ),
      ...CONNECTION_FLAGS,
    ],
  },
  demo: {
    usage: ['demo'],
    description: ['Upgrades a simulated cluster in less than a minute and shows the progress.'],
    flags: [],
  },
  sandbox: {
    usage: ['sandbox'],
    description: ['Serves a simulated cluster on localhost until you press Ctrl-C.'],
    flags: [
      flag('--port N', 'Port to listen on. Defaults to any free port.'),
      flag('--servers N', 'Number of servers, 0 to 9. Defaults to 3.'),
      flag('--agents N', 'Number of agents, 0 to 1000. Defaults to 3.'),
      flag('--version VERSION', 'Initial RKE2 or K3s version. Defaults to v1.33.3+rke2r1.'),
      flag('--kubeconfig FILE', 'Kubeconfig to write. Defaults to ./sandbox.kubeconfig.'),
      flag('--fast', 'Shorten pulls, restarts and heartbeats to about a second.'),
    ],
  },
  payload: {
    usage: ['payload upgrade', 'payload prepare [PLAN]', 'payload standby'],
    description: [
      'Runs in the privileged pod of an upgrade Job. "upgrade" replaces the RKE2 or K3s binary, restarts and verifies the service, and rolls back on failure. "prepare" only runs the checks, pulls images and takes an etcd snapshot; the controller waits for PLAN. "standby" runs outside the pod and takes over if "upgrade" is killed.',
      'Each flag is also a variable, such as DROVER_PAYLOAD_ALLOW_SKIP=true. The last output line and /dev/termination-log contain the result as JSON. See docs/payload.md for exit codes.',
    ],
    flags: [
      flag('--host DIR', "Mount point of the machine's root. Defaults to /host."),
      flag('--folder DIR', 'Location of the new binary, SHA256SUMS and images/. Defaults to /opt.'),
      flag(
        '--pod-info DIR',
        "Location of the pod's labels and annotations. Defaults to /run/system-upgrade/pod.",
      ),
      flag('--unit NAME', 'The systemd unit to upgrade, if several are running.'),
      flag('--allow-downgrade', 'Allow installing an older version.'),
      flag('--allow-skip', 'Allow a server to skip minor versions.'),
      flag(
        '--rpm refuse|replace',
        'What to do if an RPM package owns the binary. Defaults to refuse.',
      ),
      flag('--force', 'Install a release that already failed on this machine.'),
      flag('--no-rollback', 'Do not roll back a release that fails to start.'),
      flag('--no-standby', 'Do not start the standby process.'),
      flag('--snapshot on|off', 'Whether "prepare" takes an etcd snapshot. Defaults to on.'),
      flag('--stable TIME', 'How long the service must stay healthy. Defaults to 10s.'),
      flag(
        '--timeout TIME',
        'How long the start may make no progress. Maximum 24h. Defaults to 4m.',
      ),
      flag(
        '--rollback-timeout TIME',
        'Like --timeout, for the old version after a rollback. Defaults to 3m.',
      ),
      flag(
        '--max-wait TIME',
        'Total time allowed for the start, or --timeout if longer. Defaults to 15m.',
      ),
      flag('--down TIME', 'How long the service may have no process. Defaults to 20s.'),
      flag(
        '--max-crashes N',
        'Fail after this many crashes spanning at least --down; 0 disables this. Defaults to 4.',
      ),
    ],
  },
} as const satisfies Record<string, Help>

const WIDTH = 100

/** Returns the flag as the help shows it, such as `-o, --output json`. */
export const spellingOf = ({ name, short, value }: Flag): string =>
  `${short === undefined ? '' : `-${short}, `}--${name}${value === undefined ? '' : ` ${value}`}`

/** Returns the output of `drover COMMAND --help`. */
export function helpText({ usage, description, flags }: Help): string {
  const forms = usage.map(
    (form, index) =>
      `${index === 0 ? 'usage:' : '      '} drover ${form}${flags.length === 0 ? '' : ' [flags]'}`,
  )
  const column = Math.max(0, ...flags.map((one) => spellingOf(one).length)) + 4
  const rows = flags.flatMap((one) =>
    wrap(one.description, WIDTH - column).map(
      (line, index) => (index === 0 ? `  ${spellingOf(one)}` : '').padEnd(column) + line,
    ),
  )
  const blocks = [forms, ...description.map((paragraph) => wrap(paragraph, WIDTH))]
  if (rows.length > 0) blocks.push(['Flags:', ...rows])
  return `${blocks.map((lines) => lines.join('\n')).join('\n\n')}\n`
}

/** Breaks a text at spaces. A word that is longer than `width` gets a line of its own. */
export function wrap(text: string, width: number): string[] {
  const lines: string[] = []
  for (const word of text.split(' ')) {
    const last = lines.at(-1)
    if (last === undefined || last.length + 1 + word.length > width) lines.push(word)
    else lines[lines.length - 1] = `${last} ${word}`
  }
  return lines
}
