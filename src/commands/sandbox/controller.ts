/** Runs a controller inside the simulated cluster. */
import type { Outside } from '../../base/process.ts'
import type { Settings } from '../../base/settings.ts'
import { runController } from '../../controller/public/run.ts'
import { parseSettings } from '../../controller/public/settings.ts'
import type { Sandbox } from '../../sandbox/cluster.ts'
import type { Spawned } from '../../sandbox/spawn.ts'

/** The controller's user name in the API server's history. */
export const CONTROLLER = 'drover'
/** Longest wait for a clean stop of the controller. */
const STOP_MS = 10_000

/** Runs a controller with the settings in `environment` until `work` ends. */
export async function withController<T>(
  { sandbox, outside }: { readonly sandbox: Sandbox; readonly outside: Outside },
  environment: Readonly<Record<string, string>>,
  work: (settings: Settings, controller: Spawned) => Promise<T>,
): Promise<T> {
  const { settings } = parseSettings(environment, [])
  const controller = sandbox.spawn((own, ended) => runController(own, settings, ended), {
    name: 'drover',
    user: CONTROLLER,
    outside,
  })
  try {
    return await work(settings, controller)
  } finally {
    controller.stop()
    await Promise.race([controller.done, sandbox.clock.sleep(STOP_MS)])
  }
}
