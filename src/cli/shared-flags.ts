/** Flags that several commands share. */
import { flag, type ValueFlag } from './flag.ts'

export const OUTPUT = flag('-o, --output json|yaml', 'Print JSON or YAML instead of text.')

/** Every command that works with a cluster accepts these. */
export const COMMON_FLAGS = [
  OUTPUT,
  flag('-y, --yes', 'Do not ask for confirmation. Commands that never ask ignore this flag.'),
  flag(
    '-n, --namespace NS',
    "Namespace of the Plans. Defaults to system-upgrade, or to cattle-system if Drover runs only there, as it does under Rancher. If the command runs in a pod and uses the pod's service account, defaults to the pod's namespace.",
  ),
  flag(
    '--context NAME',
    'The kubeconfig context to use. Defaults to the current context. Commands that work with several clusters also take several names, or a pattern with * or ?. See docs/fleets.md.',
  ),
  flag(
    '--kubeconfig FILE',
    "Path to the kubeconfig file, or to a folder with one for each cluster. Defaults to the first of these that is available: $KUBECONFIG, ~/.kube/config, the pod's service account. In the controller's pod, the service account comes first.",
  ),
  flag('--name NAME', 'Name of the controller. Defaults to system-upgrade-controller.'),
]

export type CommonFlag = (typeof COMMON_FLAGS)[number]

/** For the commands that can work with several clusters at once. */
export const FLEET_FLAGS = [
  ...COMMON_FLAGS,
  flag(
    '--timeout TIME',
    'With several clusters: how long each may take to respond. Defaults to 5s.',
  ),
]

export type FleetFlag = (typeof FLEET_FLAGS)[number]

export const FILE: ValueFlag<'file'> = {
  ...flag(
    '-f, --file PATH',
    'A YAML or JSON file with Plans and RolloutPolicies, a directory of such files, or - for standard input. Can be repeated, and can be written as --filename.',
  ),
  alias: 'filename',
}

export const RECURSIVE = flag(
  '-R, --recursive',
  'Also read the subdirectories of a directory given with -f.',
)

export const EXIT_CODE = flag(
  '--exit-code',
  'Exit with code 3 if a rollout has failed or is stalled, if the cluster is degraded, or if a rehearsal leaves nodes that are not upgraded.',
)
