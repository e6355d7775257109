/** Exit codes of command lines. */
import type { Cli, Env } from './cli.ts'
import { UNKNOWN_FLAG } from './commands.ts'

export const USAGE_ERROR = 2

const WITHOUT_CLUSTER = [
  'help',
  '--help',
  '-h',
  'version',
  '--version',
  'no-such-command',
  UNKNOWN_FLAG,
  '--namespace',
  '--namespace system-upgrade',
  `explain ${UNKNOWN_FLAG}`,
  'explain plan patch',
  'sandbox --port many',
  'payload',
  'payload upgrade --timeout soon',
]

export function exitCodesWithoutCluster(cli: Cli): Promise<string[]> {
  return Promise.all(
    WITHOUT_CLUSTER.map(
      async (line) =>
        `drover ${line} exits ${(await cli.run(line.split(' '))).code} without a cluster`,
    ),
  )
}

/**
 * Runs valid command lines. A usage error means that the release does not have the feature, so it
 * is not recorded.
 * @param situation completes the entry, such as `during a rollout`
 */
export async function exitCodesIn(
  situation: string,
  cli: Cli,
  lines: readonly string[],
  env: Env,
): Promise<string[]> {
  const entries = await Promise.all(
    lines.map(async (line) => {
      const { code } = await cli.run(line.split(' '), env)
      return code === USAGE_ERROR ? [] : [`drover ${line} exits ${code} ${situation}`]
    }),
  )
  return entries.flat()
}
