import { kubectlProgram } from './kubectl.ts'
import type { ImageProgram } from '../machines/model.ts'
import { payloadProgram } from './payload.ts'
import { scriptProgram } from './script.ts'
import { upgradeProgram } from './upgrade.ts'

/** The programs that every sandbox has, by image repository. */
export function standardPrograms(): Map<string, ImageProgram> {
  return new Map<string, ImageProgram>([
    ['rancher/rke2-upgrade', upgradeProgram('rke2')],
    ['rancher/k3s-upgrade', upgradeProgram('k3s')],
    ['drover', payloadProgram],
    ['rancher/kubectl', kubectlProgram],
    ['rancher/kuberlr-kubectl', kubectlProgram],
    ['registry.suse.com/bci/bci-base', scriptProgram],
    ['alpine', scriptProgram],
    ['busybox', scriptProgram],
    ['ubuntu', scriptProgram],
  ])
}
