#!/usr/bin/env node
import { manualFolders } from './base/executable.ts'
import { besideController } from './cli/beside-controller.ts'
import { isPlugin, isStartedAs } from './cli/command-prefix.ts'
import { dispatch } from './cli/dispatch.ts'
import { collectPages, findManual, pageLocations } from './cli/manual.ts'
import { widthOf } from './cli/terminal/wrap-message.ts'
import { GROUPS } from './commands/all-commands.ts'

// Set by bin/drover.
const isInPod = process.env['DROVER_BESIDE_CONTROLLER'] === 'true'

// The controller does not start without a namespace from a flag or a variable.
const isNewcomer =
  process.stdout.isTTY &&
  process.argv.length === 2 &&
  !Object.keys(process.env).some((name) => name.startsWith('SYSTEM_UPGRADE_'))

const stop = new AbortController()
let signalCount = 0
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.on(signal, () => {
    // A second signal ends the process at once, without a clean stop.
    if (++signalCount > 1) process.exit(signal === 'SIGINT' ? 130 : 143)
    stop.abort(new Error(`${signal} received`))
  })
}

// The reader has closed the pipe, as in `drover status --watch | head`. Exit as if killed by
// SIGPIPE.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error
  process.exit(141)
})

const pages = collectPages([process.stdout, process.stderr])

// kubectl completes `kubectl drover` by running `kubectl_complete-drover WORD…`.
const implied = isStartedAs('kubectl_complete-') ? ['__complete'] : []
const code = await dispatch(
  [...implied, ...process.argv.slice(2)],
  {
    groups: isInPod ? besideController(GROUPS) : GROUPS,
    // `kubectl drover -n NAMESPACE` with a forgotten command must not start a second controller.
    byDefault: isPlugin() || isInPod || isNewcomer ? 'help' : 'controller',
    errorWidth: widthOf(process.stderr),
    out: (text) => void process.stdout.write(text),
    err: (text) => void process.stderr.write(text),
  },
  stop.signal,
)
if (pages.size > 0 && process.stderr.isTTY)
  process.stderr.write(`${pageLocations(pages, findManual(manualFolders())).join('\n')}\n`)
// Exit explicitly, because kept-alive sockets would keep the process running, but only after
// standard output is flushed.
process.stdout.write('', () => process.exit(code))
