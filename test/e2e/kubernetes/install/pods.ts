/**
 * Lets simulated machines run Drover's pods for real: the init container's script unpacks the
 * ConfigMaps, and the controller runs from those files as a process with the pod's name.
 */
import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { bundleIn, UNPACK_CONTAINER } from '../../../../src/api/pods/bundle.ts'
import { whenAborted } from '../../../../src/base/abort.ts'
import { unlessMissing } from '../../../../src/commands/install/manifest.ts'
import type { ConfigMap, Pod } from '../../../../src/kube/objects/types.ts'
import type { ImageProgram } from '../../../../src/sandbox/machines/model.ts'
import { payloadProgram } from '../../../../src/commands/sandbox/payload.ts'
import type { ProgramIo } from '../../../../src/sandbox/programs/program.ts'
import { type Cluster, NAMESPACE } from '../cluster.ts'
import { root } from '../../../support/root.ts'

export interface Pods {
  /** Upgrade pods wait for this. */
  upgrades: Promise<void>
}

const asHost = (name: string): string =>
  `--import=data:text/javascript,import os from 'os';import m from 'module';os.hostname=()=>'${name}';m.syncBuiltinESMExports()`

export function runPodsForReal(cluster: Cluster, folder: string): Pods {
  const pods: Pods = { upgrades: Promise.resolve() }
  const folderOf = (pod: Pod, name: string): string => join(folder, pod.metadata?.uid ?? '', name)

  async function unpack(pod: Pod, io: ProgramIo): Promise<number> {
    const from = folderOf(pod, 'bundle')
    mkdirSync(from, { recursive: true })
    for (const name of bundleIn(pod.spec)?.configMaps ?? []) {
      const path = `/api/v1/namespaces/${NAMESPACE}/configmaps/${name}`
      const { binaryData = {} } = (await unlessMissing(cluster.api.get<ConfigMap>(path))) ?? {}
      for (const [key, value] of Object.entries(binaryData))
        writeFileSync(join(from, key), value, 'base64')
    }
    const script = io.args.slice(1, io.args.indexOf('--') + 2)
    // The script of a supervised pod goes on to run a command, here one that changes nothing.
    const args = [...script, from, folderOf(pod, 'code'), 'payload', 'help']
    const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
    io.leaveMessage(stderr)
    return status ?? 1
  }

  async function control(pod: Pod, io: ProgramIo): Promise<number> {
    const controller = await cluster.controller({
      folder: bundleIn(pod.spec) === undefined ? root : folderOf(pod, 'code'),
      flags: [asHost(pod.metadata?.name ?? '')],
      env: { ...io.env, DROVER_LEASE_RETRY: '1s', DROVER_STATUS_DELAY: '1s' },
    })
    await whenAborted(io.killed)
    return (await controller.stop()) ?? 1
  }

  const program: ImageProgram = async (pod, machine, io) => {
    if (io.container.name === UNPACK_CONTAINER) return unpack(pod, io)
    if (!io.args.includes('payload')) return control(pod, io)
    if (io.args.includes('--eval') && (await unpack(pod, io)) !== 0) return 1
    if (io.args.includes('upgrade')) await pods.upgrades
    return payloadProgram(pod, machine, io)
  }
  for (const image of ['node', 'mirror.test/node', 'drover'])
    cluster.machines.fleet.programs.set(image, program)
  return pods
}
