/** The programs that the payload runs on a machine in memory. */
import type { Clock } from '../../../base/clock.ts'
import type { StaticPod } from '../../../payload/find/static-pods.ts'
import type { RunResult } from '../../../payload/machine/host.ts'
import { checksumOfData } from './memory-files.ts'
import type { MemoryMachine } from './memory-machine.ts'

/** How the machine's RKE2 or K3s behaves: as in a simulated cluster, or as a test scripts it. */
export interface HostedService {
  unit(): {
    readonly name: string | undefined
    readonly type: 'notify' | 'simple'
    readonly state: 'active' | 'activating' | 'failed'
  }
  restart(): void
  /** The HTTP status of the kubelet's health check; undefined if nothing listens. */
  kubeletHealth(): number | undefined
  answers(pod: StaticPod): boolean
  hasImage(image: string): boolean
  pull(image: string, timeoutMs: number): 'Pulled' | 'NotFound' | 'TimedOut'
  /** Gets each command first. Returns undefined to leave it to the usual program. */
  intercept(command: readonly string[]): RunResult | undefined
}

export interface HostContext {
  readonly clock: Clock
  readonly machine: MemoryMachine
  readonly service: HostedService
}

const NO_SUCH_PROGRAM: RunResult = { code: undefined, stdout: '', stderr: 'not found' }
const CRICTL = /^(\S+)(?:\/data\/current)?\/bin\/crictl --config \1\/agent\/etc\/crictl\.yaml /

const succeed = (stdout = ''): RunResult => ({ code: 0, stdout, stderr: '' })
const fail = (stderr: string): RunResult => ({ code: 1, stdout: '', stderr })

/** The content of an etcd snapshot: the database and its checksum. */
export const simulatedSnapshot = (database = 'keys'.repeat(128)): string =>
  database + Buffer.from(checksumOfData(database), 'hex').toString('latin1')

export function runMachineCommand(
  context: HostContext,
  command: readonly string[],
  timeoutMs: number,
): RunResult {
  const { service } = context
  const intercepted = service.intercept(command)
  if (intercepted !== undefined) return intercepted
  const line = command.join(' ')
  if (command[0] === 'systemctl') return systemctl(service, line)
  if (command[1] === 'etcd-snapshot') return etcdSnapshot(context, command)
  if (CRICTL.test(line)) return crictl(context, command, timeoutMs)
  return NO_SUCH_PROGRAM
}

function systemctl(service: HostedService, line: string): RunResult {
  const { name, type, state } = service.unit()
  if (line.startsWith('systemctl restart') && line.endsWith(` ${name}`)) {
    service.restart()
    return succeed()
  }
  if (line === `systemctl show --property=LoadState --value ${name}`) return succeed('loaded\n')
  if (line.startsWith('systemctl show --property=ActiveState,'))
    return succeed(
      `Type=${type}\nRestart=always\nRestartUSec=5s\nActiveState=${state}\nJob=\nStartLimitIntervalUSec=10s\nStartLimitBurst=5\n`,
    )
  return line.startsWith('systemctl reset-failed') ? succeed() : NO_SUCH_PROGRAM
}

/** With the words of its real messages. */
function crictl(
  { machine, service }: HostContext,
  command: readonly string[],
  timeoutMs: number,
): RunResult {
  if (command.includes('version')) return succeed()
  const image = command.at(-1) ?? ''
  if (command.includes('inspecti')) {
    const size = machine.facts.sizes.get(image) ?? 0
    return service.hasImage(image)
      ? succeed(`{"status":{"size":"${size}"}}`)
      : fail('no such image')
  }
  const name = image.replace('index.', '')
  switch (service.pull(image, timeoutMs)) {
    case 'Pulled':
      return succeed(`Image is up to date for ${image}\n`)
    case 'TimedOut':
      return { code: 124, stdout: '', stderr: '' }
    case 'NotFound':
      return fail(
        `FATA[0000] pulling image: rpc error: code = NotFound desc = failed to pull and unpack image "${name}": failed to resolve reference "${name}": ${name}: not found\n`,
      )
  }
}

function etcdSnapshot(
  { clock, machine }: HostContext,
  [, , action, ...args]: readonly string[],
): RunResult {
  const { disk } = machine
  const folder = args.map((arg) => /^--(?:etcd-snapshot-)?dir=(.*)/.exec(arg)?.[1]).find(Boolean)
  if (action === 'delete') for (const name of args) disk.entries.delete(`${folder}/${name}`)
  if (action !== 'save' || folder === undefined) return succeed()
  const name = `${args[1]}-${machine.name}-${Math.floor(clock.wall() / 1000)}`
  disk.put(`${disk.real(folder)}/${name}`, { inode: disk.newInode(simulatedSnapshot()) })
  return { code: 0, stdout: '', stderr: `level=info msg="Snapshot ${name} saved."` }
}
