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
    "Namespace of the Plans. Defaults to system-upgrade. If the command runs in a pod and uses the pod's service account, defaults to the pod's namespace.",
  ),
  flag('--name NAME', 'Name of the controller. Defaults to system-upgrade-controller.'),
  flag(
    '--kubeconfig FILE',
    "Path to the kubeconfig file. Defaults to the first of these that is available: $KUBECONFIG, ~/.kube/config, the pod's service account. In the controller's pod, the service account comes first.",
  ),
]

const OUTPUT = flag('-o, --output json', 'Print JSON.')
const REASON = flag('--reason TEXT', 'Reason for this action, to be shown by "drover status".')
const YES = flag('--yes', 'Do not ask for confirmation.')
const DRY_RUN = flag(
  '--dry-run',
  'Print what would happen and the equivalent kubectl command, without changing anything.',
)

/** Of the deprecated `drover release` without a node. */
export const RELEASE_ALL_FLAGS = [
  flag(
    '--all',
    'Also delete what Drover has recorded about failed nodes, rollouts and upgrades in progress. Running upgrade Jobs continue. Valid only if no node is specified.',
  ),
  flag(
    '--force',
    'Continue even if a controller still holds the leader election Lease. Valid only if no node is specified.',
  ),
]

export const HELP = {
  status: {
    usage: ['status [PLAN…]'],
    description: [
      'Shows the progress of rollouts, when they will finish, what blocks them and how to unblock them.',
    ],
    flags: [
      flag(
        '-w, --watch',
        'Watch for changes. If the output is not a terminal, print one line per change.',
      ),
      OUTPUT,
      ...CONNECTION_FLAGS,
    ],
  },
  view: {
    usage: ['view [PLAN…]'],
    description: [
      'Serves the status as a live, read-only web page on localhost until you press Ctrl-C. Other users of this machine can also open the page.',
    ],
    flags: [flag('--port N', 'Port to listen on. Defaults to any free port.'), ...CONNECTION_FLAGS],
  },
  explain: {
    usage: ['explain node NAME', 'explain plan NAME', 'explain controller'],
    description: [
      'Lists everything that blocks a node or a Plan. "explain controller" shows which controller replica is the leader. It fails if there is no leader, or if you lack permission to read the resources that the controller reads.',
    ],
    flags: CONNECTION_FLAGS,
  },
  rehearse: {
    usage: ['rehearse [PLAN…]'],
    description: [
      'Simulates rollouts without changing the cluster, and prints their order, duration and blockers.',
    ],
    flags: [
      flag(
        '-f, --file FILE',
        'Simulate as if the Plans and RolloutPolicies in this YAML file had been applied.',
      ),
      OUTPUT,
      ...CONNECTION_FLAGS,
    ],
  },
  pause: {
    usage: ['pause PLAN…'],
    description: [
      'Pauses a Plan. Upgrade Jobs that have started finish. Nodes that are being prepared or drained stay as they are, even if they are cordoned.',
    ],
    flags: [REASON, DRY_RUN, ...CONNECTION_FLAGS],
  },
  resume: {
    usage: ['resume PLAN…'],
    description: [
      'Resumes a Plan that was paused or aborted. If the Plan is blocked because its RolloutPolicy was deleted, lets the Plan continue without that policy.',
    ],
    flags: [YES, DRY_RUN, ...CONNECTION_FLAGS],
  },
  approve: {
    usage: ['approve PLAN…'],
    description: [
      'Approves a wave (a group of nodes in a RolloutPolicy), so that the rollout continues with the next wave.',
    ],
    flags: [
      flag(
        '--wave NAME',
        'Name of the wave (group of nodes) to approve. Defaults to the wave that is awaiting approval.',
      ),
      YES,
      DRY_RUN,
      ...CONNECTION_FLAGS,
    ],
  },
  retry: {
    usage: ['retry PLAN…'],
    description: [
      'Retries the upgrade on failed or quarantined nodes, and runs failed gates (checks defined in the RolloutPolicy) again. If the Plan is blocked because etcd may have been restored from a snapshot, lets the Plan continue.',
    ],
    flags: [YES, DRY_RUN, ...CONNECTION_FLAGS],
  },
  abort: {
    usage: ['abort PLAN…'],
    description: [
      'Aborts the current rollout of a Plan. Upgrade Jobs that have started finish. Nodes that Drover has cordoned but not started to upgrade are uncordoned.',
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
      'Removes the hold that "drover hold" put on a node, so that Plans can upgrade the node again.',
      'Running this command without a node is deprecated; use "drover uninstall" instead. In that form, it uncordons the nodes that Drover cordoned, stops counting them toward their Plans\' concurrency, and releases the kured reboot lock if Drover holds it. Stop the controller first.',
    ],
    flags: [YES, DRY_RUN, ...RELEASE_ALL_FLAGS, ...CONNECTION_FLAGS],
  },
  uninstall: {
    usage: ['uninstall'],
    description: [
      "Waits for node upgrades in progress to finish. Then removes Drover's cordons, annotations, labels and Jobs, releases the kured reboot lock if Drover holds it, and scales the controller's Deployment to 0. Upgraded nodes keep the labels that mark them as upgraded. If you interrupt the command while it is waiting, the uninstall is canceled and the controller resumes.",
    ],
    flags: [
      flag(
        '--timeout TIME',
        'How long to wait for node upgrades in progress to finish. If they take longer, the uninstall is canceled and the controller resumes. Defaults to 15m.',
      ),
      flag(
        '--now',
        'Do not wait for node upgrades in progress. Their Jobs keep running, but Drover does not verify the results.',
      ),
      flag(
        '--keep-failures',
        'Keep the annotations that record failed upgrades on nodes, so that Drover does not retry those nodes immediately if you reinstall it.',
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
    description: [
      'Runs a simulated cluster, with its API server on localhost, until you press Ctrl-C.',
    ],
    flags: [
      flag('--port N', 'Port to listen on. Defaults to any free port.'),
      flag('--servers N', 'Number of server nodes, from 0 to 9. Defaults to 3.'),
      flag('--agents N', 'Number of agent nodes, from 0 to 1000. Defaults to 3.'),
      flag('--version VERSION', 'Initial RKE2 or K3s version. Defaults to v1.33.3+rke2r1.'),
      flag(
        '--kubeconfig FILE',
        'Where to write the kubeconfig file for the simulated cluster. Defaults to ./sandbox.kubeconfig.',
      ),
      flag(
        '--fast',
        'Shorten simulated image pulls, restarts and kubelet heartbeat intervals to about one second each.',
      ),
    ],
  },
  payload: {
    usage: ['payload upgrade', 'payload prepare [PLAN]', 'payload standby'],
    description: [
      'Runs in the privileged pod of an upgrade Job. "upgrade" replaces the RKE2 or K3s binary, restarts and verifies the service, and rolls back on failure. "prepare" only runs the checks, pulls images and takes an etcd snapshot. If you pass the name of another Plan as PLAN, the controller first waits for that Plan to complete. "standby" is a helper process that runs outside the pod and takes over if the "upgrade" process is killed.',
      'You can also set each flag with an environment variable, such as DROVER_PAYLOAD_ALLOW_SKIP=true. The last output line and /dev/termination-log contain the result as JSON. See docs/payload.md for exit codes.',
    ],
    flags: [
      flag(
        '--host DIR',
        "Directory where the machine's root filesystem is mounted. Defaults to /host.",
      ),
      flag(
        '--folder DIR',
        'Directory that contains the new RKE2 or K3s binary, the SHA256SUMS file and the images/ directory. Defaults to /opt.',
      ),
      flag(
        '--pod-info DIR',
        "Directory where the downward API volume with the pod's labels and annotations is mounted. Defaults to /run/system-upgrade/pod.",
      ),
      flag(
        '--unit NAME',
        'Name of the systemd unit to upgrade. Required if several RKE2 or K3s services are running on the machine.',
      ),
      flag('--allow-downgrade', 'Allow installing an older version.'),
      flag(
        '--allow-skip',
        'Allow upgrading a server node by more than one Kubernetes minor version at once.',
      ),
      flag(
        '--rpm refuse|replace',
        'Whether to refuse the upgrade or replace the binary anyway if the installed binary belongs to an RPM package. Defaults to refuse.',
      ),
      flag(
        '--force',
        'Install the release even if an earlier upgrade to it failed on this machine.',
      ),
      flag('--no-rollback', 'Do not roll back a release that fails to start.'),
      flag(
        '--no-standby',
        'Do not start the helper process that takes over the upgrade if the pod is killed.',
      ),
      flag(
        '--snapshot on|off',
        'Whether the "prepare" command takes an etcd snapshot. Defaults to on.',
      ),
      flag(
        '--stable TIME',
        'How long the restarted RKE2 or K3s service must stay healthy for the upgrade to succeed. Defaults to 10s.',
      ),
      flag(
        '--timeout TIME',
        'The upgrade fails if the restarted RKE2 or K3s service makes no progress in starting up for this long. Maximum 24h. Defaults to 4m.',
      ),
      flag(
        '--rollback-timeout TIME',
        'A rollback fails if the restored version makes no progress in starting up for this long. Defaults to 3m.',
      ),
      flag(
        '--max-wait TIME',
        'Maximum time to wait for the restarted service to become healthy, even if it is making progress. If the value of --timeout is greater, that value is used instead. Defaults to 15m.',
      ),
      flag(
        '--down TIME',
        'The upgrade fails if, after the restart, the RKE2 or K3s service has no running process for this long. Defaults to 20s.',
      ),
      flag(
        '--max-crashes N',
        'Number of service crashes after which the upgrade fails, provided that they span at least the duration given by --down. Set to 0 to disable this check. Defaults to 4.',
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
