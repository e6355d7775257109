/** Runs Drover's own code in a container of the simulated cluster. */
import { whenAborted } from '../../base/abort.ts'
import type { Process } from '../../base/process.ts'
import type { Sandbox } from '../../sandbox/cluster.ts'
import { KILLED } from '../../sandbox/machines/container-process.ts'
import type { ProgramIo } from '../../sandbox/programs/program.ts'
import type { SpawnOptions } from '../../sandbox/spawn.ts'

/** Returns the exit code. When the container is killed, the code stops wherever it is. */
export async function runInContainer(
  sandbox: Sandbox,
  { sigkill }: ProgramIo,
  options: SpawnOptions,
  main: (process: Process) => Promise<number>,
): Promise<number> {
  let code = KILLED
  const spawned = sandbox.spawn(async (process) => {
    code = await main(process)
  }, options)
  if (sigkill !== undefined) void whenAborted(sigkill).then(() => spawned.crash())
  const ending = await spawned.done
  if (typeof ending === 'object') throw ending.error
  return code
}
