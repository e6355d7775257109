/** `drover status`: how far the rollouts are, what they wait for, and what to do. It only reads. */
import { linkedController } from '../base/abort.ts'
import { DroverError } from '../base/errors.ts'
import { createClient } from '../kube/client/client.ts'
import { follow } from '../view/follow.ts'
import { lookOf, openScreen } from '../view/screen.ts'
import { drawTerminal } from '../view/terminal.ts'
import { timesFrom } from '../view/times.ts'
import type { View } from '../view/view.ts'
import { CONNECTION_FLAGS, openSession } from './connect.ts'
import { startWatchdog } from './watchdog.ts'

const USAGE = `usage: drover status [PLAN…] [options]

Says how far the rollouts of the Plans are, when they end, what they wait for, who can end that, and the command for it. It writes nothing.

  -w, --watch        go on until you interrupt it. Without a terminal, print one line for each change
  -o, --output json  one JSON object
${CONNECTION_FLAGS}`

const WATCH_MS = 2_000
/**
 * In the controller's pod, a watch may go on when nobody is there any more, and it takes memory
 * from the controller.
 */
const MAX_WATCH_IN_POD_MS = 3_600_000
const MAX_HANG_IN_POD_MS = 60_000

/** Returns exit code 0, or 1 when a Plan does not exist. */
export async function run(argv: readonly string[], signal: AbortSignal): Promise<number> {
  if (argv.includes('--help')) {
    process.stdout.write(USAGE)
    return 0
  }
  const short: Readonly<Record<string, string>> = { '-o': '--output', '-w': '--watch' }
  const session = await openSession(
    argv.map((arg) => short[arg] ?? arg),
    ['watch'],
    ['output'],
  )
  // Ends the watches.
  const { controller: end, unlink } = linkedController(signal)
  try {
    const { positionals, texts, settings, flags, cluster } = session
    const { clock } = session.process
    if (texts['output'] !== undefined && texts['output'] !== 'json')
      throw new DroverError(
        'Usage',
        `--output is ${JSON.stringify(texts['output'])}; only json is known`,
        { retry: 'never' },
      )
    const client = createClient(session.process, { signal: end.signal })
    const follower = await follow(
      session.process,
      client,
      { settings, plans: positionals, cluster },
      end.signal,
    )
    const json = texts['output'] === 'json'
    const print = (lines: readonly string[]): boolean =>
      process.stdout.write(lines.map((line) => `${line}\n`).join(''))
    if (flags['watch'] !== true) {
      const view = follower.view()
      print(
        json
          ? [JSON.stringify(view, null, 2)]
          : drawTerminal(view, lookOf(process.stdout, process.env)),
      )
      return 0
    }
    const show = openScreen(process.stdout, process.env)
    let before: View | undefined
    const inPod = process.env['KUBERNETES_SERVICE_HOST'] !== undefined
    const last = clock.mono() + (inPod ? MAX_WATCH_IN_POD_MS : Number.POSITIVE_INFINITY)
    const alive = inPod ? startWatchdog(MAX_HANG_IN_POD_MS) : undefined
    while (!signal.aborted && clock.mono() < last) {
      alive?.()
      const view = follower.view()
      if (json)
        print(
          JSON.stringify({ ...view, now: '' }) === JSON.stringify({ ...before, now: '' })
            ? []
            : [JSON.stringify(view)],
        )
      else show(view, silence(follower.silentMs(), clock.wall()))
      before = view
      await clock.sleep(WATCH_MS, signal).catch(() => undefined)
    }
    return 0
  } finally {
    unlink()
    end.abort()
    session.close()
  }
}

/** Said above the view, because the view is what the API server said last. */
const silence = (ms: number, now: number): readonly string[] =>
  ms === 0
    ? []
    : [`No news since ${timesFrom(now).clock(now - ms)}: the API server does not answer`]
