import { whenAborted } from '../../base/abort.ts'
import { kubectlProgram } from './kubectl.ts'
import type { ImageProgram } from '../machines/model.ts'
import { payloadStub } from './payload-stub.ts'
import { scriptProgram } from './script.ts'
import { upgradeProgram } from './upgrade.ts'

/** Without the command `payload`, the image runs the controller, which does not touch its machine. */
export const droverProgram: ImageProgram = async (pod, machine, io) => {
  if (io.args.includes('payload')) return payloadStub(pod, machine, io)
  await whenAborted(io.killed)
  return 0
}

/** The programs that every sandbox has, by image repository. */
export function standardPrograms(): Map<string, ImageProgram> {
  return new Map<string, ImageProgram>([
    ['rancher/rke2-upgrade', upgradeProgram('rke2')],
    ['rancher/k3s-upgrade', upgradeProgram('k3s')],
    ['drover', droverProgram],
    ['rancher/kubectl', kubectlProgram],
    ['rancher/kuberlr-kubectl', kubectlProgram],
    ['registry.suse.com/bci/bci-base', scriptProgram],
    ['alpine', scriptProgram],
    ['busybox', scriptProgram],
    ['ubuntu', scriptProgram],
  ])
}
