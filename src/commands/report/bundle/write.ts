/** `drover report --bundle FILE`. */
import { writeFile } from 'node:fs/promises'
import { codeOf, CommandError, messageOf } from '../../../base/errors.ts'
import { type CommandLine, invalidValue } from '../../../cli/command-line.ts'
import { openSession } from '../../../cli/connect.ts'
import { printResult, serialize } from '../../../cli/output.ts'
import { writeLines } from '../../../cli/terminal/write-lines.ts'
import { readBuild } from '../../install/read-shipped.ts'
import { collectBugReport } from './collect.ts'

/** @throws CommandError `InvalidFile` when the file exists or cannot be written */
export async function writeBugReport(
  line: CommandLine,
  file: string,
  signal: AbortSignal,
): Promise<number> {
  if (file === '-') throw invalidValue('bundle', file, 'the name of a file')
  const session = await openSession(line, signal)
  try {
    const report = await collectBugReport(session, readBuild(), signal)
    await writePrivately(file, await serialize('json', report))
    const { missing } = report
    if (session.output === 'text')
      for (const note of missing) writeLines(process.stderr, [`Warning: ${note}`])
    await printResult(session.output, { file, missing }, () => [
      `Wrote ${file}`,
      'Read it before you share it: it names your nodes and images, and a log may hold',
      'a secret that Drover cannot recognize.',
    ])
    return 0
  } finally {
    session.close()
  }
}

/** An existing file would keep its mode, and may be a link. */
async function writePrivately(file: string, text: string): Promise<void> {
  try {
    await writeFile(file, text, { mode: 0o600, flag: 'wx' })
  } catch (error) {
    const why =
      codeOf(error) === 'EEXIST' ? 'it exists; remove it or choose another name' : messageOf(error)
    throw new CommandError('InvalidFile', `cannot write ${file}: ${why}`)
  }
}
