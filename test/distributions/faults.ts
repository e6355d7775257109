/** Faults that need no special build of a release. */
import type { RealMachine } from './machine.ts'
import type { RealRelease } from './releases.ts'

export const REJECTED_FLAG = 'no-such-flag'
const SCRIPT = '/root/reject-flag.sh'

/**
 * Imitates a release that has dropped a flag: whenever that release starts, the component gets a
 * flag that it does not know. Returns a function that ends the fault.
 */
export async function rejectFlagIn(
  machine: RealMachine,
  release: RealRelease,
  component: string,
): Promise<() => void> {
  const folder = `/etc/rancher/${machine.distribution}/config.yaml.d`
  const clear = `mkdir -p ${folder} && rm -f ${folder}/fault.yaml`
  const script = [
    clear,
    `if ${machine.binary} --version | grep -qF '${release.version} '; then`,
    `  echo '${component}-arg: [${REJECTED_FLAG}=true]' >${folder}/fault.yaml`,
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
