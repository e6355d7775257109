import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'

export const UNINSTALL_DEFINITION = {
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
} as const satisfies CommandDefinition

export type UninstallFlag = FlagOf<typeof UNINSTALL_DEFINITION>
