/** The payload in a container of runc, with the privileges and mounts of an upgrade pod. */
import { type PayloadResult, parsePayloadResult } from '../../../src/api/pods/payload-result.ts'
import type { RELEASES } from './disk.ts'
import type { Guest } from './guest.ts'

type Command = 'prepare' | 'upgrade'
type ReleaseName = keyof typeof RELEASES

const POD = '/var/lib/pod'
/** A part of what a privileged container has. */
const CAPABILITIES = [
  'CHOWN',
  'DAC_OVERRIDE',
  'DAC_READ_SEARCH',
  'FOWNER',
  'FSETID',
  'KILL',
  'SETFCAP',
  'SYS_ADMIN',
  'SYS_CHROOT',
  'SYS_PTRACE',
  'SYS_RESOURCE',
].map((name) => `CAP_${name}`)

/** Without namespaces for processes, IPC and the network, the container shares the machine's. */
const specOf = (command: Command): object => ({
  ociVersion: '1.0.2',
  root: { path: 'rootfs' },
  process: {
    args: ['node', '/drover/dist/main.js', 'payload', command, '--folder', '/release'],
    env: ['PATH=/usr/bin'],
    cwd: '/',
    selinuxLabel: 'system_u:system_r:unconfined_execmem_t:s0',
    user: { uid: 0, gid: 0 },
    capabilities: { bounding: CAPABILITIES, effective: CAPABILITIES, permitted: CAPABILITIES },
  },
  mounts: [
    { destination: '/proc', type: 'proc', source: 'proc' },
    { destination: '/dev', type: 'tmpfs', source: 'tmpfs' },
    { destination: '/sys', type: 'sysfs', source: 'sysfs' },
    { destination: '/host', type: 'bind', source: '/', options: ['rbind', 'rprivate'] },
    { destination: '/release', type: 'bind', source: `${POD}/release`, options: ['rbind'] },
  ],
  linux: { cgroupsPath: '/pods/payload', namespaces: [{ type: 'mount' }] },
})

const creation = (command: Command, release: ReleaseName): string => `
  mkdir ${POD}; cd ${POD}; mkdir rootfs upper work release
  unconfined-mount -t overlay -o lowerdir=/srv/image,upperdir=upper,workdir=work overlay rootfs
  mount -t tmpfs tmpfs release
  cp /srv/releases/${release}/* release
  echo '${JSON.stringify(specOf(command))}' >config.json`

/** Returns the result, or the output if that has none. */
export async function runPayload(
  guest: Guest,
  command: Command,
  release: ReleaseName,
): Promise<PayloadResult | string> {
  await guest.run(creation(command, release))
  const output = await guest.run(`runc run --keep --bundle ${POD} payload || true`)
  await deleteContainer(guest)
  return parsePayloadResult(output.split('\n').at(-1) ?? '') ?? output
}

export async function startUpgrade(guest: Guest, release: ReleaseName): Promise<void> {
  await guest.run(creation('upgrade', release))
  await guest.run(`runc run --detach --bundle ${POD} payload >${POD}/log 2>&1`)
}

export const containerLog = (guest: Guest): Promise<string> => guest.run(`cat ${POD}/log`)

/** Kills the container's control group, and removes its writable layer and its volume. */
export async function deleteContainer(guest: Guest): Promise<void> {
  await guest.run(`test -e ${POD} || exit 0
    runc delete --force payload
    rm ${POD}/release/*
    umount ${POD}/release ${POD}/rootfs
    rm -r ${POD}`)
}
