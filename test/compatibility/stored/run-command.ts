import type { Story } from '../../support/controller/story-kit.ts'
import { HOUR } from '../../support/time.ts'
import type { Program } from '../behavior/program.ts'

/** Runs a command line of that build as the operator, and returns its standard output. */
export async function runOrThrow(
  { sandbox }: Story,
  build: Pick<Program, 'runCommand'>,
  line: string,
): Promise<string> {
  const running = build.runCommand(sandbox.process('drover-cli', 'operator'), line, '')
  const { exitCode, stdout, stderr } = await sandbox.finish(running, HOUR)
  if (exitCode !== 0) throw new Error(`drover ${line} exited with ${exitCode}:\n${stdout}${stderr}`)
  return stdout
}
