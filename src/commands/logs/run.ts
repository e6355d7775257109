/** `drover logs`: prints the logs of a node's upgrade. It only reads. */
import { once } from 'node:events'
import { stripControlCharacters } from '../../base/plain-text.ts'
import { type CommandLine, invalidValue, unexpectedArgument } from '../../cli/command-line.ts'
import { openSession } from '../../cli/connect.ts'
import { type OutputFormat, serialize } from '../../cli/output.ts'
import { nameIn } from '../../cli/references.ts'
import { plainLogLine } from '../../cli/terminal/format.ts'
import { writeLines } from '../../cli/terminal/write-lines.ts'
import { createClient } from '../../kube/client/client.ts'
import { onlyFailedNode } from '../../operate/actions/only-failed-node.ts'
import type { LogsFlag } from './definition.ts'
import { type LogEvent, nodeLogs } from './node-logs.ts'

/** @throws DroverError `LogUnavailable` when a log is missing */
export async function run(line: CommandLine<LogsFlag>, signal: AbortSignal): Promise<number> {
  const [named, extra] = line.positionals
  if (extra !== undefined) throw unexpectedArgument('logs', extra)
  const { plan, tail = '-1' } = line.values
  if (!/^(-1|\d{1,9})$/.test(tail)) throw invalidValue('tail', tail, 'a number of lines')
  const planName = plan === undefined ? undefined : nameIn(plan, 'plan')
  const query = {
    ...(named === undefined
      ? await failedUpgrade(line, planName, signal)
      : { node: named, plan: planName }),
    follow: line.flags['follow'] === true,
    tail: tail === '-1' ? undefined : Number(tail),
  }
  const session = await openSession(line, signal)
  try {
    const client = createClient(session.process, { signal })
    const { namespace } = session.settings
    const events = nodeLogs(client, session.process.clock, { ...query, namespace }, signal)
    for await (const event of events) {
      if ('note' in event) writeLines(process.stderr, [event.note])
      else if (!process.stdout.write(await format(event, session.output)))
        await once(process.stdout, 'drain', { signal })
    }
    return 0
  } catch (error) {
    if (signal.aborted && query.follow) return 0
    throw error
  } finally {
    session.close()
  }
}

async function failedUpgrade(
  line: CommandLine,
  plan: string | undefined,
  signal: AbortSignal,
): Promise<{ node: string; plan: string | undefined }> {
  const { node, plans } = await onlyFailedNode(line, { command: 'logs', plan }, signal)
  writeLines(process.stderr, [`Showing ${node}, the only failed node.`])
  // Otherwise another Plan that is running on the node would come first.
  return { node, plan: plans.length === 1 ? plans[0] : plan }
}

async function format(
  event: Exclude<LogEvent, { note: string }>,
  output: OutputFormat,
): Promise<string> {
  if ('heading' in event)
    return output === 'text' ? `==> ${stripControlCharacters(event.heading)} <==\n` : ''
  let result = ''
  for (const text of event.lines.map(plainLogLine)) {
    if (output === 'text') result += `${text}\n`
    else if (output === 'json') result += `${JSON.stringify({ ...event.source, text })}\n`
    else result += `---\n${await serialize(output, { ...event.source, text })}`
  }
  return result
}
