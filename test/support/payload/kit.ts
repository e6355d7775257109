import {
  parsePayloadResult,
  type PayloadCommand,
  type PayloadResult,
} from '../../../src/api/pods/payload-result.ts'
import { payloadOptions } from '../../../src/commands/payload/run.ts'
import { DEFAULTS, type PayloadOptions } from '../../../src/payload/options.ts'
import { standBy } from '../../../src/payload/rollback/standby.ts'
import { runPayload } from '../../../src/payload/run.ts'
import { lineOf } from '../cli/line.ts'
import {
  Crash,
  createMachine,
  imagesOf,
  type Machine,
  type Program,
  program,
  sha256,
  type StaticPod,
} from './machine.ts'

export const OLD = 'v1.33.4+rke2r1'
export const NEW = 'v1.33.5+rke2r1'
export const BINARY = '/usr/local/bin/rke2'

/** The files of a payload image, with correct checksums. */
export function carry(
  machine: Machine,
  about: Program,
  name = 'rke2',
  images: Readonly<Record<string, string>> = {},
): string {
  const data = program(about)
  machine.carried(`/opt/${name}`, data)
  for (const [file, content] of Object.entries(images))
    machine.carried(`/opt/images/${file}`, content)
  const sums = [
    `${sha256(data)}  ${name}`,
    ...Object.entries(images).map(([file, content]) => `${sha256(content)}  images/${file}`),
  ]
  machine.carried('/opt/SHA256SUMS', `${sums.join('\n')}\n`)
  return data
}

/** A machine with systemd and a running RKE2 from the tarball. */
export function rke2Machine(
  role: 'agent' | 'server' = 'agent',
  version = OLD,
  pods: readonly StaticPod[] = role === 'server' ? ['etcd', 'kube-apiserver'] : [],
  registry = 'index.docker.io/',
): Machine {
  const machine = createMachine()
  Object.assign(machine.state, { pods, registry })
  for (const image of Object.values(imagesOf({ version })))
    machine.state.images.add(`${registry}${image}`)
  machine.addProcess({
    pid: 1,
    parent: 0,
    comm: 'systemd',
    exe: '/usr/lib/systemd/systemd',
    cmdline: '/sbin/init\0',
    startTicks: 1,
  })
  machine.file(
    BINARY,
    program({ version }),
    'root 0755 system_u:object_r:container_runtime_exec_t:s0 user.note=kept',
  )
  machine.file(`/usr/local/lib/systemd/system/rke2-${role}.service`, UNIT(role), 'root 0644')
  machine.serve({
    binary: BINARY,
    cmdline: `/usr/local/bin/rke2 ${role}\0`,
    unit: `rke2-${role}.service`,
    environ: 'HOME=/root\0PATH=/usr/bin\0',
  })
  if (pods.length > 0) machine.advance(10_000)
  return machine
}

const UNIT = (role: string) =>
  [
    '[Service]',
    'Type=notify',
    'EnvironmentFile=-/etc/default/%N',
    'EnvironmentFile=-/etc/sysconfig/%N',
    'EnvironmentFile=-/usr/local/lib/systemd/system/%N.env',
    'KillMode=process',
    `ExecStart=/usr/local/bin/rke2 ${role}`,
    '',
  ].join('\n')

export interface Ran {
  readonly code: number
  readonly result: PayloadResult
  readonly said: readonly string[]
}

export async function run(
  machine: Machine,
  command: PayloadCommand = 'upgrade',
  options: Partial<PayloadOptions> = {},
  signal: AbortSignal = new AbortController().signal,
): Promise<Ran> {
  const said: string[] = []
  const code = await runPayload(machine.host, command, {
    options: { ...DEFAULTS, ...options },
    say: (text) => void said.push(text),
    signal,
  })
  const result = parsePayloadResult(machine.state.messages.at(-1) ?? '')
  if (result === undefined) throw new Error(`no result: ${machine.state.messages.at(-1)}`)
  return { code, result, said }
}

/**
 * Runs the standby that the payload started last, with the options that it was given. Returns its
 * log.
 */
export async function runStandby(machine: Machine): Promise<readonly string[]> {
  const [command, ...flags] = machine.state.standbys.at(-1) ?? []
  if (command !== 'standby') throw new Error('no standby was started')
  const said: string[] = []
  const { options } = payloadOptions(lineOf('payload', flags), {})
  await standBy(machine.host, {
    options,
    say: (text) => void said.push(text),
    signal: new AbortController().signal,
  })
  return said
}

/** Runs the payload and kills it with SIGKILL after the first wait at whose end `when` applies. */
export async function runAndKill(
  machine: Machine,
  when: () => boolean,
  options: Partial<PayloadOptions> = {},
): Promise<void> {
  machine.state.onTime = () => {
    if (when()) machine.state.dead = true
  }
  const ended = await run(machine, 'upgrade', options).catch((error: unknown) => error)
  if (!(ended instanceof Crash))
    throw new Error(`the payload was not killed: ${JSON.stringify(ended)}`)
  machine.state.onTime = undefined
  machine.revive()
}

/** The steps that changed the machine, without the trial and the staged binary, which nothing uses. */
export const lastingSteps = ({ state }: Machine): readonly string[] =>
  state.steps.filter(
    (step) =>
      !/^sync |^folder \/var\/lib\/drover$|\.drover-staged$|[/-]trial(?:-link|\.next)?$/.test(step),
  )

export const versionIn = (file = ''): string | undefined => /"version":"(.+?)"/.exec(file)?.[1]

export const runningVersion = ({ procs, service }: Machine): string | undefined =>
  versionIn(procs.get(service?.pid ?? 0)?.inode?.data)

export const podInfo = (machine: Machine, planUID: string, attempt: number, retry: string): void =>
  machine.carried(
    '/run/system-upgrade/pod/annotations',
    `drover.io/attempt="${planUID}/${attempt}/${retry}"\nkubernetes.io/config.seen="2026"\n`,
  )

export const runningFile = (machine: Machine) =>
  machine.procs.get(machine.service?.pid ?? 0)?.inode?.data

export const installedFile = (machine: Machine) => machine.inodeAt(BINARY)?.data

export const wasRestarted = (machine: Machine) => machine.state.steps.includes('systemctl restart')
