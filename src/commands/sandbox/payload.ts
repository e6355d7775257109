/** Runs `drover payload` itself on the machines of a sandbox. */
import { COPY_CONTAINER } from '../../api/names.ts'
import type { PayloadCommand, PayloadResult } from '../../api/pods/payload-result.ts'
import { whenAborted } from '../../base/abort.ts'
import { messageOf } from '../../base/errors.ts'
import { readCommandLine } from '../../cli/parse-arguments.ts'
import type { Pod } from '../../kube/objects/types.ts'
import type { PayloadOptions } from '../../payload/options.ts'
import { standBy } from '../../payload/rollback/standby.ts'
import { runImageCheck, runPayload } from '../../payload/run.ts'
import { KILLED } from '../../sandbox/machines/container-process.ts'
import type { ImageProgram, Machine } from '../../sandbox/machines/model.ts'
import { PAYLOAD_START_MS, payloadStub } from '../../sandbox/programs/payload-stub.ts'
import type { ProgramIo } from '../../sandbox/programs/program.ts'
import { droverProgram } from '../../sandbox/programs/standard.ts'
import { pause } from '../../sandbox/timers.ts'
import { PAYLOAD_DEFINITION } from '../payload/definition.ts'
import { payloadOptions } from '../payload/run.ts'
import { copiedRelease } from './copied-release.ts'
import type { ImageContent } from './host/memory-files.ts'
import { nodeHost, type PayloadProcess } from './node/node-host.ts'

/** The parser of the payload's flags and variables. */
export type ReadPayloadOptions = (args: readonly string[], env: ProgramIo['env']) => PayloadOptions

export const readPayloadOptions: ReadPayloadOptions = (args, env) =>
  payloadOptions(readCommandLine(args, PAYLOAD_DEFINITION.flags), env).options

const COMMANDS: readonly PayloadCommand[] = ['upgrade', 'prepare', 'restart', 'prepare-restart']
const TERMINATED = 143

/** Drover's image, with the payload's default settings and with what `Trouble.payload` scripts. */
export const payloadProgram: ImageProgram = async (pod, machine, io) => {
  if (!io.args.includes('payload')) return droverProgram(pod, machine, io)
  if (isRefusalScripted(machine, io)) return payloadStub(pod, machine, io)
  if (!(await pause(io.clock, PAYLOAD_START_MS, io.killed))) return TERMINATED
  const leaveMessage = (line: string): void => io.leaveMessage(withScriptedWarnings(line, machine))
  return payloadProgramWith(readPayloadOptions, {})(pod, machine, { ...io, leaveMessage })
}

/** Where the machine can have the cause, the payload finds that by itself. */
function isRefusalScripted({ trouble, spec }: Machine, { args }: ProgramIo): boolean {
  if (args.includes('images')) return false
  switch (trouble.payload.refusal) {
    case undefined:
    case 'WritableByOthers':
    case 'NoPrivilege':
    case 'NotSupervised':
      return false
    case 'NoSpace':
    case 'CannotReplace':
      return args.includes('restart') || args.includes('prepare-restart')
    case 'SnapshotFailed':
      return !args.includes('prepare') || !spec.roles.includes('etcd')
    default:
      return true
  }
}

function withScriptedWarnings(line: string, { trouble }: Machine): string {
  const { warning, packageWarning } = trouble.payload
  const outcome = JSON.parse(line) as PayloadResult
  if (warning && outcome.result === 'Prepared') return JSON.stringify({ ...outcome, warning })
  if (packageWarning && outcome.result === 'Upgraded')
    return JSON.stringify({ ...outcome, packageWarning })
  return line
}

/** @param defaults variables that apply unless the pod sets them */
export function payloadProgramWith(
  readOptions: ReadPayloadOptions,
  defaults: ProgramIo['env'],
): ImageProgram {
  return async (pod, machine, io) => {
    const [given, ...args] = io.args.slice(io.args.indexOf('payload') + 1)
    const options = readOptions(args, { ...defaults, ...io.env })
    const process: PayloadProcess = {
      ...io,
      image: await containerFilesOf(pod, machine, io, options),
      startOutside: async ([, ...flags]) => spawnStandby(machine, process, readOptions(flags, {})),
    }
    const host = nodeHost(machine, process)
    const run = { options, say: io.log, signal: io.killed }
    if (given === 'images') return runImageCheck(host, run, args)
    const command = COMMANDS.find((name) => name === given)
    if (command === undefined) throw new Error(`drover payload ${given} is not simulated`)
    const exited = runPayload(host, command, run)
    if (io.sigkill === undefined) return exited
    return Promise.race([exited, whenAborted(io.sigkill).then(() => KILLED)])
  }
}

/** Returns its name. */
function spawnStandby(machine: Machine, parent: PayloadProcess, options: PayloadOptions): string {
  const host = nodeHost(machine, { ...parent, sigkill: undefined })
  const log = '/var/lib/drover/standby.log'
  const say = (line: string): void =>
    host.machine.write(log, `${host.machine.text(log) ?? ''}${line}\n`)
  const { signal } = new AbortController()
  standBy(host, { options, say, signal }).catch((error: unknown) => say(messageOf(error)))
  return 'unit drover-standby.service'
}

/** The pod's own information, and the release that its init container has copied. */
async function containerFilesOf(
  { spec }: Pod,
  machine: Machine,
  io: ProgramIo,
  { folder, podInfo }: PayloadOptions,
): Promise<ImageContent> {
  const files = new Map<string, string>()
  for (const path of [`${podInfo}/labels`, `${podInfo}/annotations`])
    files.set(path, (await io.read(path)) ?? '')
  const copy = spec?.initContainers?.find(({ name }) => name === COPY_CONTAINER)
  if (copy === undefined) return files
  for (const [name, data] of copiedRelease(copy, machine)) files.set(`${folder}/${name}`, data)
  return files
}
