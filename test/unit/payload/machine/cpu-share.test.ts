/** The payload raises the CPU weight of its own pod, and of nothing else. */
import { expect, test } from '@jest/globals'
import { carry, NEW, rke2Machine, run } from '../../../support/payload/kit.ts'

const UID = '0b7e3a52-6f0c-4a57-9d1e-2c8f4b6a7d90'
const V1 = `/kubepods/burstable/pod${UID}`
const V2 = `/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod${UID.replaceAll('-', '_')}.slice`

test.each([
  ['cgroup v2', `0::${V2}/cri-containerd-1.scope`, `${V2}/cpu.weight`, '1', '39'],
  [
    'cgroup v1',
    `5:cpuset:${V1}/1\n4:cpu,cpuacct:${V1}/1\n0::/`,
    `/cpu,cpuacct${V1}/cpu.shares`,
    '2',
    '1024',
  ],
  ['a higher weight', `0::${V2}/1.scope`, `${V2}/cpu.weight`, '79', '79'],
  ['a process outside a pod', '0::/system.slice/ssh.service', '/system.slice/cpu.weight', '1', '1'],
])('%s', async (_name, membership, file, before, after) => {
  const machine = rke2Machine()
  carry(machine, { version: NEW })
  machine.carried('/proc/self/cgroup', `${membership}\n`)
  machine.file(`/sys/fs/cgroup${file}`, before)
  expect((await run(machine, 'prepare')).code).toBe(0)
  expect(machine.host.machine.text(`/sys/fs/cgroup${file}`)).toBe(after)
})
