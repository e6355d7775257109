import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'
import { COMMON_FLAGS } from '../../cli/shared-flags.ts'

export const TEST_NOTIFY_DEFINITION = {
  about: "Send a test notification to a RolloutPolicy's webhooks",
  usage: ['test-notify [POLICY]'],
  description: [
    'Has the controller send one notification to each webhook of a RolloutPolicy, and prints the results. Exits with code 3 unless every webhook accepts it. You can omit POLICY if only one has webhooks. Needs permission to list and patch RolloutPolicies. See docs/reference/notifications.md.',
  ],
  flags: [
    flag('--timeout TIME', 'How long to wait for the results. Defaults to 30s.'),
    ...COMMON_FLAGS,
  ],
} as const satisfies CommandDefinition

export type TestNotifyFlag = FlagOf<typeof TEST_NOTIFY_DEFINITION>
