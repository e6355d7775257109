/** The payload's `Host` in memory, for the demo, the sandbox and all tests. */
import { dirname } from 'node:path/posix'
import type { Host } from '../../../payload/machine/host.ts'
import { type HostContext, type HostedService, runMachineCommand } from './machine-commands.ts'
import { type ImageContent, memoryImageFiles, memoryMachineFiles } from './memory-files.ts'
import { runSimulatedBinary } from './simulated-binary.ts'
import { LATE_PROBES } from './static-pod-files.ts'

/** What depends on other processes and other machines. */
type Surroundings = Pick<
  Host,
  'lock' | 'kill' | 'startOutside' | 'getHttps' | 'callGrpc' | 'leaveMessage'
>

const ETCD_HEALTH = 'http://127.0.0.1:2381/health?serializable=true'
const API_SERVER_READY = /^https:\/\/(?:127\.0\.0\.1|\[::1\]):6443\/readyz$/

export function memoryHost(
  context: HostContext,
  image: ImageContent,
  surroundings: Surroundings,
): Host {
  const { clock, machine, service } = context
  const files = {
    machine: memoryMachineFiles(machine, image),
    image: memoryImageFiles(image, machine.facts),
  }
  return {
    ...surroundings,
    ...files,
    clock,
    lock(path, owner) {
      machine.lockFolders.add(machine.disk.real(dirname(path)))
      return surroundings.lock(path, owner)
    },
    runOnMachine: async (command, timeoutMs) => runMachineCommand(context, command, timeoutMs),
    runBinary: async (where, path, name, args) =>
      runSimulatedBinary(files[where].text(path), name, args),
    httpStatus: async (url) => statusAt(service, url),
    async getHttps(request) {
      if (!API_SERVER_READY.test(request.url)) return await surroundings.getHttps(request)
      if (!service.answers('kube-apiserver')) throw new Error('connect ECONNREFUSED')
      return { status: 200, body: 'ok' }
    },
    accepts: async () => false,
  }
}

function statusAt(service: HostedService, url: string): number | undefined {
  if (url.includes(':10248/')) return service.kubeletHealth()
  const pod =
    url === ETCD_HEALTH ? 'etcd' : [...LATE_PROBES].find(([, probe]) => probe === url)?.[0]
  return pod !== undefined && service.answers(pod) ? 200 : undefined
}
