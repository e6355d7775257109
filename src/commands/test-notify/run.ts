/** `drover test-notify`: has the controller notify the webhooks of a RolloutPolicy. */
import type { WebhookResult } from '../../api/policy/notify.ts'
import { type CommandLine, unexpectedArgument } from '../../cli/command-line.ts'
import { openSession } from '../../cli/connect.ts'
import { durationOf } from '../../cli/flag-values.ts'
import { EXIT_TROUBLE, printResult } from '../../cli/output.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import { warnWithoutController } from '../../inspect/view/no-controller.ts'
import type { TestNotifyFlag } from './definition.ts'
import { testNotification, type TestResult } from './test-notification.ts'

export async function run(line: CommandLine<TestNotifyFlag>, signal: AbortSignal): Promise<number> {
  const [policy, extra] = line.positionals
  if (extra !== undefined) throw unexpectedArgument('test-notify', extra)
  const timeoutMs = durationOf('timeout', line.values['timeout'] ?? '30s')
  const session = await openSession(line, signal)
  try {
    const { settings, command } = session
    const requested = async (name: string): Promise<void> => {
      writeLines(process.stderr, [`Waiting for the controller to test RolloutPolicy ${name}.`])
      await warnWithoutController(session, signal)
    }
    const result = await testNotification(
      session.process,
      { namespace: settings.namespace, policy, timeoutMs, command, requested },
      signal,
    )
    await printResult(session.output, result, () => linesOf(result))
    return result.webhooks.every(isAccepted) ? 0 : EXIT_TROUBLE
  } finally {
    session.close()
  }
}

const isAccepted = ({ result }: WebhookResult): boolean => result === 'Accepted'

function linesOf({ policy, plans, webhooks }: TestResult): string[] {
  const lines = webhooks.map(
    ({ field, format, result, message }) =>
      `${field} (${format}): ${result}${message === '' ? '' : `: ${message}`}`,
  )
  if (webhooks.some(({ result }) => result === 'Refused'))
    lines.push('If a webhook refuses, check its format and that its URL is complete and current.')
  if (webhooks.some(({ result }) => result === 'Failed'))
    lines.push("After a failure, check the Secret and the controller's access to the webhook.")
  // A Teams workflow responds before it posts the card.
  if (webhooks.some(isAccepted))
    lines.push('Check that the message appears: a service can accept it and still not show it.')
  if (plans.length === 0)
    lines.push(`RolloutPolicy ${policy} applies to no Plan, so it sends nothing else yet.`)
  return lines
}
