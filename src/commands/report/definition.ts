import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { FLEET_FLAGS } from '../../cli/shared-flags.ts'

export const REPORT_DEFINITION = {
  about: 'Report a rollout, for a change ticket or a bug report',
  usage: ['report [PLAN…]', 'report --rollout ID', 'report --bundle FILE'],
  description: [
    'Prints the versions, outcome and times of the current or last rollout, with each node, failure and hold. The report says what the cluster no longer records. The default format is Markdown, which you can also request with "-o markdown".',
  ],
  flags: [
    flag('--rollout ID', 'Report this rollout. "drover history" lists the IDs.'),
    flag(
      '--bundle FILE',
      "Write a new JSON file for a bug report instead: builds, Plans, policies, records, events and logs, without Secrets' values or passwords. Read it before you share it.",
    ),
    ...FLEET_FLAGS,
  ],
  arguments: 'plan',
} as const satisfies CommandDefinition

export type ReportFlag = FlagOf<typeof REPORT_DEFINITION>
