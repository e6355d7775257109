/** Lets a simulated cluster run the pods of `drover install`, and those that its controller creates. */
import { UNPACK_CONTAINER } from '../../api/pods/bundle.ts'
import type { Log } from '../../base/log.ts'
import type { Outside } from '../../base/process.ts'
import { runController } from '../../controller/public/run.ts'
import { parseSettings } from '../../controller/public/settings.ts'
import type { Pod } from '../../kube/objects/types.ts'
import type { Sandbox } from '../../sandbox/cluster.ts'
import { splitImage } from '../../sandbox/machines/images.ts'
import type { ImageProgram } from '../../sandbox/machines/model.ts'
import { droverProgram } from '../../sandbox/programs/standard.ts'
import { controllerImageOf } from '../install/runtime.ts'
import { runInContainer } from './container.ts'
import { CONTROLLER } from './controller.ts'
import { payloadProgram } from './payload.ts'

export interface DroverPodOptions {
  readonly outside: Outside
  /** Returns a log that passes each line to `write`. */
  readonly logTo: (write: (line: string) => void) => Log
  /** Variables of the controller that apply unless its pod sets them. */
  readonly defaults?: Readonly<Record<string, string>>
  /** Default: the payload with its default settings. */
  readonly payload?: ImageProgram
  readonly onControllerStart?: () => void
}

/** Whichever image or bundle the pods name, they run the code of this process. */
export function runDroverPods(sandbox: Sandbox, options: DroverPodOptions): void {
  const controller = controllerProgram(sandbox, options)
  const { payload = payloadProgram } = options
  const program: ImageProgram = async (pod, machine, io) => {
    if (io.container.name === UNPACK_CONTAINER) return 0
    if (io.args.includes('payload')) return payload(pod, machine, io)
    const isController = io.container.name === 'drover' && io.container.args === undefined
    return (isController ? controller : droverProgram)(pod, machine, io)
  }
  sandbox.server.onWrite(({ ref, after }) => {
    const image = ref.resource === 'pods' ? controllerImageOf(after as Pod | undefined) : undefined
    if (image !== undefined) sandbox.programs.set(splitImage(image).repository, program)
  })
}

function controllerProgram(
  sandbox: Sandbox,
  { outside, logTo, defaults, onControllerStart }: DroverPodOptions,
): ImageProgram {
  return async ({ metadata }, _machine, io) => {
    const { settings } = parseSettings({ ...defaults, ...io.env, HOSTNAME: metadata.name }, [])
    const name = `${metadata.name}_${metadata.uid}`
    const log = logTo((line) => io.log(line.trimEnd()))
    onControllerStart?.()
    return runInContainer(
      sandbox,
      io,
      { name, user: CONTROLLER, outside, log },
      async (process) => {
        await runController(process, settings, io.killed)
        return 0
      },
    )
  }
}
