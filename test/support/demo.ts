/** Plays the demo from start to end, on virtual time. */
import { checkPromises } from '../demo/promises.ts'
import { noOutsideAccess } from '../../src/base/no-outside-access.ts'
import { readPayloadOptions } from '../../src/commands/demo/run.ts'
import { HEARTBEAT_MS, SEED } from '../../src/commands/demo/scenario.ts'
import { buildCluster, type DemoOptions, demoUpgrade } from '../../src/commands/demo/upgrade.ts'
import { openScreen } from '../../src/inspect/view/screen.ts'
import type { View } from '../../src/inspect/view/view.ts'
import { createSandbox, type Sandbox, type SandboxOptions } from '../../src/sandbox/cluster.ts'

interface DemoVariant extends SandboxOptions, Partial<Pick<DemoOptions, 'readPayloadOptions'>> {
  readonly onView?: (sandbox: Sandbox) => void
}

interface PlayedDemo {
  readonly code: number
  readonly text: string
  readonly views: readonly View[]
  readonly sandbox: Sandbox
}

export async function playDemo(variant: DemoVariant = {}): Promise<PlayedDemo> {
  const sandbox = createSandbox({ heartbeatMs: HEARTBEAT_MS, seed: SEED, ...variant })
  await buildCluster(sandbox)
  const written: string[] = []
  const write = (text: string): unknown => written.push(text)
  const showLines = openScreen({ write }, {})
  const views: View[] = []
  const code = await sandbox.finish(
    demoUpgrade({
      sandbox,
      show(view, notes) {
        views.push(view)
        showLines(view, notes)
        variant.onView?.(sandbox)
      },
      print: (lines) => write(lines.join('\n')),
      outside: noOutsideAccess,
      readPayloadOptions: variant.readPayloadOptions ?? readPayloadOptions,
      check: checkPromises,
      signal: new AbortController().signal,
    }),
  )
  await sandbox.stop()
  return { code, text: written.join(''), views, sandbox }
}
