/** Commands that run, test or remove Drover itself. */
import { type Commands, flag } from '../command.ts'
import { PAYLOAD } from '../../commands/payload/definition.ts'
import { COMMON_FLAGS, FLEET_FLAGS } from '../shared-flags.ts'
import { SIMULATE } from '../../commands/simulate/definition.ts'

export const OTHER = {
  'test-notify': {
    about: "Send a test notification to a RolloutPolicy's webhooks",
    usage: ['test-notify [POLICY]'],
    description: [
      'Has the controller send one notification to each webhook of a RolloutPolicy, and prints the results. Exits with code 3 unless every webhook accepts it. You can omit POLICY if only one has webhooks. Needs permission to list and patch RolloutPolicies. See docs/reference/notifications.md.',
    ],
    flags: [
      flag('--timeout TIME', 'How long to wait for the results. Defaults to 30s.'),
      ...COMMON_FLAGS,
    ],
    load: () => import('../../commands/test-notify/run.ts'),
  },
  uninstall: {
    about: 'Stop the controller, clean up, and optionally delete Drover',
    usage: ['uninstall [--delete]'],
    description: [
      "Waits for node upgrades in progress to finish. Then removes Drover's cordons, annotations, labels and Jobs, releases the kured reboot lock if Drover holds it, and scales the controller's Deployment to 0. Upgraded nodes keep the labels that mark them as upgraded. If you interrupt the command while it is waiting, the uninstall is canceled and the controller resumes. Asks for confirmation on a terminal, and always with --delete.",
    ],
    flags: [
      flag(
        '--delete',
        'Then delete what "drover install" creates. Your Plans and RolloutPolicies stay, with their CRDs and the namespace.',
      ),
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
      ...COMMON_FLAGS,
    ],
    arguments: 'none',
    load: () => import('../../commands/uninstall/run.ts'),
  },
  controller: {
    about: 'Run the controller',
    usage: ['controller [flags]'],
    description: [
      'Runs the controller, as "drover" without a command does in a pod or script. See docs/reference/settings.md for its flags and environment variables.',
    ],
    flags: [],
    arguments: 'unparsed',
    load: () => import('../../commands/controller/run.ts'),
  },
  channel: {
    about: 'Serve a ring of clusters as a release channel for the next ring',
    usage: ['channel [PLAN…]'],
    description: [
      'Serves the newest version that all selected clusters have qualified, at /v1-release/channels/stable, until you press Ctrl-C. It only lists their Plans. See docs/fleets.md.',
    ],
    flags: [
      flag('--tolerate N', 'Number of clusters that may be unreachable. Defaults to 0.'),
      flag(
        '--listen ADDRESS',
        'Address of the channel, as HOST:PORT or :PORT. Defaults to 127.0.0.1:8080.',
      ),
      flag(
        '--metrics-address ADDRESS',
        'Address for /healthz, /readyz and /metrics. By default, they are not served.',
      ),
      ...FLEET_FLAGS.filter(({ name }) => name !== 'output' && name !== 'yes'),
    ],
    arguments: 'plan',
    load: () => import('../../commands/channel/run.ts'),
  },
  payload: { ...PAYLOAD, isHidden: true, load: () => import('../../commands/payload/run.ts') },
  simulate: { ...SIMULATE, isHidden: true, load: () => import('../../commands/simulate/run.ts') },
  completion: {
    about: 'Print the completion script for bash, zsh or fish',
    usage: ['completion bash|zsh|fish'],
    description: [
      'Prints a script that completes commands, flags, contexts, and the names of namespaces, nodes and Plans. The comment at its top says how to load it.',
    ],
    flags: [],
    load: () => import('../../commands/completion/run.ts'),
  },
  version: {
    about: 'Print the versions of this command and of the controller',
    usage: ['version'],
    description: [
      "Prints the version and commit of this command, and the folder of its manual. If the cluster responds within two seconds and a controller is the leader, it also prints the controller's build or image.",
    ],
    flags: [
      flag('--client', 'Do not contact the cluster.'),
      flag('--short', 'Print only the first line, and do not contact the cluster.'),
      ...COMMON_FLAGS,
    ],
    load: () => import('../../commands/version/run.ts'),
  },
} as const satisfies Commands
