/** The programs that the payload runs on a simulated machine. */
import { createHash } from 'node:crypto'
import { basename } from 'node:path/posix'
import type { RunResult } from '../../../payload/machine/host.ts'
import type { Sandbox } from '../../../sandbox/cluster.ts'
import type { Machine } from '../../../sandbox/machines/model.ts'
import type { MemoryFiles } from './memory-files.ts'

interface CommandContext {
  readonly sandbox: Sandbox
  readonly machine: Machine
  readonly files: MemoryFiles
}

type MachineCommand = (args: readonly string[], context: CommandContext) => RunResult

export const NO_SUCH_PROGRAM: RunResult = { code: undefined, stdout: '', stderr: 'not found' }

const succeed = (stdout = ''): RunResult => ({ code: 0, stdout, stderr: '' })
const fail = (stderr: string): RunResult => ({ code: 1, stdout: '', stderr })

const valueOfFlag = (args: readonly string[], flag: string): string | undefined =>
  args.find((arg) => arg.startsWith(`${flag}=`))?.slice(flag.length + 1)

const systemctl: MachineCommand = ([verb, ...args], { machine }) => {
  switch (verb) {
    case 'restart':
      machine.restartService()
      return succeed()
    case 'reset-failed':
      return succeed()
    case 'show':
      return succeed(unitProperties(args, machine))
    default:
      return fail(`systemctl ${verb} is not simulated`)
  }
}

function unitProperties(args: readonly string[], { service, controlPlaneUp }: Machine): string {
  const properties = {
    LoadState: 'loaded',
    ActiveState: service === 'up' && controlPlaneUp ? 'active' : 'activating',
    Type: 'notify',
    Restart: 'always',
  }
  const wanted = valueOfFlag(args, '--property')?.split(',') ?? []
  return Object.entries(properties)
    .filter(([name]) => wanted.includes(name))
    .map(([name, value]) => (args.includes('--value') ? `${value}\n` : `${name}=${value}\n`))
    .join('')
}

const journalctl: MachineCommand = (_args, { machine }) => {
  const lines = machine.timeline.flatMap(({ what, detail }) => {
    const starting = `level=info msg="Starting rke2 ${detail}"`
    if (what === 'startFailed') return [starting, 'level=fatal msg="simulated crash"']
    return what === 'serviceUp' ? [starting] : []
  })
  return succeed(lines.join('\n'))
}

/** The payload uses it only to ask whether the API server is ready. */
const kubectl: MachineCommand = (_args, { machine }) =>
  machine.controlPlaneUp ? succeed('ok') : fail('connection refused')

/** Every image of the registry counts as pulled. */
const crictl: MachineCommand = (args, { sandbox }) => {
  const refusal = sandbox.images.refusal(args.at(-1) ?? '')
  return refusal === undefined ? succeed('{"status":{"size":"0"}}') : fail(refusal)
}

const rke2: MachineCommand = ([command, action, ...args], { sandbox, machine, files }) => {
  const folder = valueOfFlag(args, '--etcd-snapshot-dir')
  if (command !== 'etcd-snapshot' || folder === undefined) return NO_SUCH_PROGRAM
  const names = args.filter((arg) => !arg.startsWith('--'))
  if (action === 'delete') {
    for (const name of names) files.remove(`${folder}/${name}`)
    return succeed()
  }
  const name = `${names[0]}-${machine.name}-${Math.floor(sandbox.clock.wall() / 1000)}`
  const database = Buffer.from(`written by ${machine.running}`)
  const checksum = createHash('sha256').update(database).digest()
  files.put(`${folder}/${name}`, Buffer.concat([database, checksum]))
  return succeed(`level=info msg="Snapshot ${name} saved."`)
}

const COMMANDS = new Map(Object.entries({ systemctl, journalctl, kubectl, crictl, rke2 }))

export const runMachineCommand: MachineCommand = ([program = '', ...args], context) =>
  COMMANDS.get(basename(program))?.(args, context) ?? NO_SUCH_PROGRAM
