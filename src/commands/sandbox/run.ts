/** `drover sandbox`: serves a simulated cluster for kubectl until it is interrupted. */
import { readFileSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseVersion } from '../../api/releases/version.ts'
import { useValue } from '../../api/schema/fault.ts'
import { suggestVersion } from '../../api/schema/suggest.ts'
import { whenAborted } from '../../base/abort.ts'
import { type Log, silentLog } from '../../base/log.ts'
import { pinoLog } from '../../base/pino-log.ts'
import { shellCommand, shellQuote } from '../../base/shell.ts'
import { plural } from '../../base/text.ts'
import { type CommandLine, invalidValue, UsageError } from '../../cli/command-line.ts'
import { countOf } from '../../cli/flag-values.ts'
import { printLines } from '../../cli/output.ts'
import { createOutside } from '../../kube/client/outside.ts'
import { createSandbox } from '../../sandbox/cluster.ts'
import { openToUser } from '../../sandbox/interactive.ts'
import { kubeconfig as kubeconfigFor, listen } from '../../sandbox/listen.ts'
import { ANNOTATION_FAULT } from '../../sandbox/node-faults.ts'
import { standardCluster } from '../../sandbox/standard-cluster.ts'
import type { SandboxFlag } from './definition.ts'
import { runDroverPods } from './drover-pods.ts'
import { payloadProgram } from './payload.ts'

const FAST = {
  heartbeatMs: 1000,
  machine: { pullMs: 200, restartMs: [300, 1000], replaceMs: [200, 1000], lateReplaceMs: 500 },
} as const

export interface SandboxFlags {
  readonly port: number
  readonly servers: number
  readonly agents: number
  readonly version: string
  readonly kubeconfig: string
  readonly fast: boolean
}

/** @throws UsageError */
export function parseSandboxFlags({ values, flags }: CommandLine<SandboxFlag>): SandboxFlags {
  const port = countOf('port', values['port'] ?? '0', 65_535)
  const servers = countOf('servers', values['servers'] ?? '3', 9)
  const agents = countOf('agents', values['agents'] ?? '3', 1000)
  const { version = 'v1.33.3+rke2r1', kubeconfig = 'sandbox.kubeconfig' } = values
  if (servers + agents === 0) throw new UsageError('--servers and --agents cannot both be 0')
  if (parseVersion(version) === undefined)
    throw invalidValue(
      'version',
      version,
      'an RKE2 or K3s version, such as v1.33.3+rke2r1',
      useValue(suggestVersion(version, 'rke2')),
    )
  return { port, servers, agents, version, kubeconfig, fast: flags['fast'] ?? false }
}

export const logTo = (write: (line: string) => void): Log => pinoLog({ write })

export const exportKubeconfig = (path: string): string => `export KUBECONFIG=${shellQuote(path)}`

/**
 * Every other command only reads the file of `--kubeconfig`, which may hold the only credentials of
 * a real cluster.
 */
function requireReplaceable(path: string): void {
  const file = statSync(path, { throwIfNoEntry: false })
  if (file === undefined || !file.isFile() || file.size === 0) return
  const text = readFileSync(path, 'utf8')
  const [url = ''] = /http:\/\/127\.0\.0\.1:\d+/.exec(text) ?? []
  if (text === kubeconfigFor(url)) return
  throw new UsageError(
    `cannot write the sandbox's kubeconfig: ${path} exists and has other contents`,
    'Delete it, or choose another file with --kubeconfig',
  )
}

export async function run(line: CommandLine<SandboxFlag>, signal: AbortSignal): Promise<number> {
  const flags = parseSandboxFlags(line)
  const kubeconfigPath = resolve(flags.kubeconfig)
  requireReplaceable(kubeconfigPath)
  const sandbox = createSandbox({
    clock: 'real',
    ...(flags.fast ? { heartbeatMs: FAST.heartbeatMs } : {}),
  })
  const listener = await listen(sandbox.server, { port: flags.port, kubeconfigPath })
  try {
    const { servers, agents, version, fast } = flags
    await standardCluster(sandbox, {
      servers,
      agents,
      version,
      ...(fast ? { machine: (spec) => ({ ...spec, ...FAST.machine }) } : {}),
    })
    openToUser(sandbox, (text) => printLines([text]))
    const outside = createOutside({ clock: sandbox.clock, log: silentLog, env: process.env })
    sandbox.programs.set('drover', payloadProgram)
    runDroverPods(sandbox, { outside, logTo })
    printLines([
      `Simulating a cluster of ${plural(servers, 'server')} and ${plural(agents, 'agent')} with version ${version} at ${listener.url}`,
      '',
      `  ${exportKubeconfig(kubeconfigPath)}`,
      '',
      `To run a controller: ${shellCommand('drover', ['controller'], { '--namespace': 'system-upgrade', '--kubeconfig': kubeconfigPath })}`,
      `To break a node:     kubectl annotate node NAME ${ANNOTATION_FAULT}=upgrade-fails`,
      `To repair it:        kubectl annotate node NAME ${ANNOTATION_FAULT}-`,
    ])
    await whenAborted(signal)
  } finally {
    await listener.close()
    await sandbox.stop()
  }
  return 0
}
