/** Faults that need no special build of a release. */
import type { RealMachine } from './machine.ts'
import type { RealRelease } from './releases.ts'

export const REJECTED_FLAG = 'no-such-flag'
export const REJECTED_VALUE = 'no-such-network'
const SCRIPT = '/root/reject-flag.sh'

/**
 * Imitates a release that has dropped a flag: whenever that release starts, the component gets a
 * flag that it does not know. Returns a function that ends the fault.
 */
export const rejectFlagIn = (
  machine: RealMachine,
  release: RealRelease,
  component: string,
): Promise<() => void> =>
  configureOnly(machine, release, `${component}-arg: [${REJECTED_FLAG}=true]`)

/** Like `rejectFlagIn`, but RKE2 or K3s itself rejects a setting, and exits at once. */
export const rejectSettingIn = (machine: RealMachine, release: RealRelease): Promise<() => void> =>
  configureOnly(machine, release, `cluster-cidr: ${REJECTED_VALUE}`)

async function configureOnly(
  machine: RealMachine,
  release: RealRelease,
  setting: string,
): Promise<() => void> {
  const folder = `/etc/rancher/${machine.distribution}/config.yaml.d`
  const clear = `mkdir -p ${folder} && rm -f ${folder}/fault.yaml`
  const script = [
    clear,
    `if ${machine.binary} --version | grep -qF '${release.version} '; then`,
    `  echo '${setting}' >${folder}/fault.yaml`,
    'fi',
  ]
  machine.write(SCRIPT, script.join('\n'))
  machine.write(
    `/etc/systemd/system/${machine.unit}.service.d/fault.conf`,
    `[Service]\nExecStartPre=/bin/sh ${SCRIPT}\n`,
  )
  await machine.on('systemctl', 'daemon-reload')
  return () => machine.write(SCRIPT, clear)
}
