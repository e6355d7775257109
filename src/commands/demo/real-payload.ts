/** Runs `drover payload` itself on simulated RKE2 machines, in place of the sandbox's model of it. */
import { COPY_CONTAINER } from '../../api/names.ts'
import type { PayloadCommand } from '../../api/pods/payload-result.ts'
import type { Pod } from '../../kube/objects/types.ts'
import type { PayloadOptions } from '../../payload/options.ts'
import { runImageCheck, runPayload } from '../../payload/run.ts'
import type { Sandbox } from '../../sandbox/cluster.ts'
import { splitImage } from '../../sandbox/machines/images.ts'
import type { ImageProgram } from '../../sandbox/machines/model.ts'
import type { ProgramIo } from '../../sandbox/programs/program.ts'
import { versionOfTag } from '../../sandbox/programs/upgrade.ts'
import { runInContainer } from '../sandbox/container.ts'
import { createMemoryFiles, EXECUTABLE_MODE, type MemoryFiles } from './host/memory-files.ts'
import { simulatedBinary } from './host/rke2-files.ts'
import { simulatedHost } from './host/simulated-host.ts'

/** The parser of the payload's flags and variables. */
export type ReadPayloadOptions = (args: readonly string[], env: ProgramIo['env']) => PayloadOptions

const COMMANDS: readonly PayloadCommand[] = ['upgrade', 'prepare', 'restart', 'prepare-restart']

/** @param defaults variables that apply unless the pod sets them */
export function realPayloadProgram(
  sandbox: Sandbox,
  readOptions: ReadPayloadOptions,
  defaults: ProgramIo['env'],
): ImageProgram {
  return async (pod, machine, io) => {
    const [given, ...args] = io.args.slice(io.args.indexOf('payload') + 1)
    const options = { ...readOptions(args, { ...defaults, ...io.env }), standby: false }
    const image = await containerFilesOf(pod, io, options)
    const { leaveMessage, log, killed, sigkill } = io
    const isAlive = (): boolean => sigkill?.aborted !== true
    return runInContainer(sandbox, io, { name: pod.metadata.name }, ({ clock }) => {
      const host = simulatedHost(sandbox, machine, { clock, image, leaveMessage, isAlive })
      const run = { options, say: log, signal: killed }
      if (given === 'images') return runImageCheck(host, run, args)
      const command = COMMANDS.find((name) => name === given)
      if (command === undefined) throw new Error(`drover payload ${given} is not simulated`)
      return runPayload(host, command, run)
    })
  }
}

/** The pod's own information, and the release that its init container has copied. */
async function containerFilesOf(
  { spec }: Pod,
  io: ProgramIo,
  { folder, podInfo }: PayloadOptions,
): Promise<MemoryFiles> {
  const files = createMemoryFiles(io.clock)
  for (const path of [`${podInfo}/labels`, `${podInfo}/annotations`])
    files.put(path, (await io.read(path)) ?? '')
  const image = spec?.initContainers?.find(({ name }) => name === COPY_CONTAINER)?.image
  if (image === undefined) return files
  const binary = `${folder}/rke2`
  files.put(binary, simulatedBinary(versionOfTag(splitImage(image).tag)), EXECUTABLE_MODE)
  files.put(`${folder}/SHA256SUMS`, `${await files.sha256(binary)}  rke2\n`)
  return files
}
