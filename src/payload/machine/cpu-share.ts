/**
 * Gives the pod the CPU weight of one core. Without a request it has the lowest weight, and starves
 * on a busy machine. With one, a full node would reject it, or evict another pod for it.
 */
import { posix } from 'node:path'
import { messageOf } from '../../base/errors.ts'
import type { Host } from './host.ts'
import type { Run } from '../options.ts'

/** `ID:CONTROLLERS:PATH`. With cgroup v2, the controllers are empty. */
const MEMBERSHIP = /^\d+:([^:]*):(\/.*)$/

/** A pod's group, as the kubelet's cgroupfs and systemd drivers name it. */
const POD_GROUP = /pod[0-9a-f]{8}(?:[-_][0-9a-f]{4}){3}[-_][0-9a-f]{12}(?:\.slice)?$/

/** What the kubelet writes for a request of one core. */
const ONE_CORE = { 'cpu.shares': 1024, 'cpu.weight': 39 } as const

/** Changes only the pod's own group, and never lowers its weight. A failure is only logged. */
export function raiseCpuShare({ image, machine }: Host, { say }: Run): void {
  try {
    for (const line of (image.text('/proc/self/cgroup') ?? '').split('\n')) {
      const [, controllers, path] = MEMBERSHIP.exec(line) ?? []
      if (controllers === undefined || path === undefined) continue
      if (controllers !== '' && !controllers.split(',').includes('cpu')) continue
      const pod = posix.dirname(path)
      if (!POD_GROUP.test(pod)) continue
      const name = controllers === '' ? 'cpu.weight' : 'cpu.shares'
      const file = posix.join('/sys/fs/cgroup', controllers, pod, name)
      const weight = machine.text(file)
      if (weight !== undefined && Number(weight) < ONE_CORE[name])
        machine.setKernelValue(file, String(ONE_CORE[name]))
    }
  } catch (error) {
    say(`warning: cannot raise the pod's CPU weight: ${messageOf(error)}`)
  }
}
