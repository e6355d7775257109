/** Only ends a run that a test's real timer or socket keeps alive. It never decides a verdict. */
const GIVE_UP_MS = 1_800_000

/**
 * Runs `work`, and waits until the process has nothing left to do. So nothing that it started runs
 * later, and a promise that never settles is recognized without a time limit.
 *
 * @throws what `work` or anything that it started throws
 */
export async function untilIdle<Result>(work: () => Promise<Result>): Promise<Result> {
  const errors: unknown[] = []
  const record = (error: unknown): void => void errors.push(error)
  let finished: { readonly result: Result } | undefined
  const watchdog = setTimeout(giveUp, GIVE_UP_MS).unref()
  process.on('uncaughtException', record)
  work().then((result) => {
    finished = { result }
  }, record)
  // The immediate revives the event loop, which would otherwise end.
  await new Promise((resolve) => process.once('beforeExit', () => setImmediate(resolve)))
  process.off('uncaughtException', record)
  clearTimeout(watchdog)
  if (errors.length > 0) throw errors[0]
  if (finished === undefined) throw new Error('a test waits for a promise that never settles')
  return finished.result
}

function giveUp(): void {
  console.error('A test keeps a real timer or socket open. Exclude it in test/mutants/scope.ts.')
  process.exit(1)
}
