/** The sandbox's machines as nodes of another cluster: their kubelets use a real API server. */
import { execFileSync } from 'node:child_process'
import { setMaxListeners } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { systemClock } from '../../../src/base/clock.ts'
import { silentLog } from '../../../src/base/log.ts'
import type { Transport } from '../../../src/base/process.ts'
import { createFleet } from '../../../src/sandbox/machines/fleet.ts'
import type { MachineFleet } from '../../../src/sandbox/machines/model.ts'
import { createMachine } from '../../../src/sandbox/machines/machine.ts'
import type { Machine, MachineSpec } from '../../../src/sandbox/machines/model.ts'
import { payloadProgram } from '../../../src/commands/sandbox/payload.ts'
import { standardPrograms } from '../../../src/sandbox/programs/standard.ts'

export interface MachinesOptions {
  /** The API as a user: machines are `system:node:NAME`, containers use their service account. */
  as(user: string): Transport
  /** Default 2 s, because the 10 s of real kubelets would slow the tests down. */
  readonly heartbeatMs?: number
}

export interface Machines {
  readonly fleet: MachineFleet
  readonly all: ReadonlyMap<string, Machine>
  /** Powers a machine on. It registers shortly after (see `Machine.ready`). */
  add(spec: MachineSpec): Machine
  stop(): Promise<void>
}

/** Fast by default, or each upgrade in a test would take 10 seconds. */
export const QUICK: Pick<MachineSpec, 'pullMs' | 'restartMs' | 'bootMs' | 'lateReplaceMs'> = {
  pullMs: 200,
  restartMs: [300, 800],
  lateReplaceMs: 1000,
  bootMs: [1000, 2000],
}

export async function startMachines(options: MachinesOptions): Promise<Machines> {
  const life = new AbortController()
  setMaxListeners(0, life.signal)
  const logs = new Map<string, string[]>()
  const kubelet = await serveLogs((pod, container) =>
    logs.get(`${fleet.pods.get(pod)?.metadata.uid}/${container}`),
  )
  const fleet: MachineFleet = createFleet({
    clock: systemClock,
    random: Math.random,
    signal: life.signal,
    log: silentLog,
    programs: standardPrograms().set('drover', payloadProgram),
    as: (user) => options.as(user),
    appendLog(uid, container, line) {
      const key = `${uid}/${container}`
      const known = logs.get(key)
      if (known === undefined) logs.set(key, [line])
      else known.push(line)
    },
    heartbeatMs: options.heartbeatMs ?? 2000,
    kubeletEndpoint: { address: '127.0.0.1', port: kubelet.port },
  })
  await fleet.start()
  const all = new Map<string, Machine>()
  return {
    fleet,
    all,
    add(spec) {
      const machine = createMachine(fleet, { ...QUICK, ...spec })
      all.set(spec.name, machine)
      return machine
    },
    async stop() {
      life.abort()
      await kubelet.close()
    },
  }
}

/**
 * The only request that the API server sends to kubelets here:
 * `/containerLogs/NAMESPACE/POD/CONTAINER`. One port serves all machines.
 */
async function serveLogs(
  find: (pod: string, container: string) => readonly string[] | undefined,
): Promise<{ readonly port: number; close(): Promise<void> }> {
  const server = createServer(selfSigned(), (request, response) => {
    const url = new URL(request.url ?? '/', 'https://kubelet')
    const [, pod, container] = /^\/containerLogs\/([^/]+\/[^/]+)\/([^/]+)$/.exec(url.pathname) ?? []
    const lines = pod === undefined || container === undefined ? undefined : find(pod, container)
    if (lines === undefined) return void response.writeHead(404).end('no such container')
    const tail = Number(url.searchParams.get('tailLines') ?? lines.length)
    response.writeHead(200, { 'content-type': 'text/plain' }).end(
      lines
        .slice(-tail)
        .map((line) => `${line}\n`)
        .join(''),
    )
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return {
    port: (server.address() as AddressInfo).port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
      }),
  }
}

/**
 * The API server does not verify this certificate, since it runs without
 * `--kubelet-certificate-authority`.
 */
function selfSigned(): { readonly key: string; readonly cert: string } {
  const folder = mkdtempSync(join(tmpdir(), 'drover-kubelet-'))
  const [key, cert] = [join(folder, 'key.pem'), join(folder, 'cert.pem')]
  try {
    const curve = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes']
    execFileSync(
      'openssl',
      [
        'req',
        '-x509',
        ...curve,
        '-keyout',
        key,
        '-out',
        cert,
        '-days',
        '30',
        '-subj',
        '/CN=kubelet',
      ],
      {
        stdio: 'pipe',
      },
    )
    if (!existsSync(cert)) throw new Error('openssl made no certificate')
    return { key: readFileSync(key, 'utf8'), cert: readFileSync(cert, 'utf8') }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
