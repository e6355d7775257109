/** Answers the payload's questions to systemd, the kubelet and containerd from the sandbox. */
import type { RunResult } from '../../../payload/machine/host.ts'
import type { ImageRegistry } from '../../../sandbox/machines/images.ts'
import type { Machine } from '../../../sandbox/machines/model.ts'
import type { HostedService } from '../host/machine-commands.ts'
import type { MirroredMachine } from './mirrored-machine.ts'

export function sandboxService(
  machine: Machine,
  mirror: MirroredMachine,
  registry: ImageRegistry | undefined,
): HostedService {
  // Every image of the registry counts as pulled.
  const hasImage = (image: string): boolean =>
    machine.images.has(image) || registry?.refusal(image) === undefined
  return {
    unit: () => ({
      name: mirror.paths.unit,
      type: 'notify',
      state: machine.service === 'up' && machine.controlPlaneUp ? 'active' : 'activating',
    }),
    restart() {
      machine.restartService()
      mirror.refresh()
    },
    kubeletHealth: () => (machine.service === 'up' ? 200 : undefined),
    answers: (pod) =>
      machine.staticPods.get(pod)?.ready === true && !machine.unfinishedPods.includes(pod),
    hasImage,
    pull: (image) => (hasImage(image) ? 'Pulled' : 'NotFound'),
    intercept: (command) =>
      command[0] === 'journalctl' ? journalOf(machine) : failureOf(command, machine),
  }
}

function failureOf(command: readonly string[], { trouble }: Machine): RunResult | undefined {
  const { refusal } = trouble.payload
  if (refusal === 'SnapshotFailed' && command.includes('etcd-snapshot'))
    return { code: 1, stdout: '', stderr: 'level=fatal msg="simulated failure"' }
  if (refusal === 'NotSupervised' && command.includes('--property=LoadState'))
    return { code: 0, stdout: 'not-found\n', stderr: '' }
  return undefined
}

function journalOf({ timeline, spec }: Machine): RunResult {
  const lines = timeline.flatMap(({ what, detail }) => {
    const starting = `level=info msg="Starting ${spec.distro} ${detail}"`
    if (what === 'startFailed') return [starting, 'level=fatal msg="simulated crash"']
    return what === 'serviceUp' ? [starting] : []
  })
  return { code: 0, stdout: lines.join('\n'), stderr: '' }
}
