/** How the model of the payload observes a restarted service. */
import { type Clock, formatTime } from '../../../base/clock.ts'
import type { LateStaticPod, Machine } from '../../machines/model.ts'
import { minorStepsOf } from '../../machines/release-order.ts'
import type { ModelBaseline } from './disk.ts'
import type { ModelStableRun } from './outcome.ts'

const POLL_MS = 1000
const STABLE_MS = 10_000
/** The payload's default for a start without progress. */
export const TIMEOUT_MS = 240_000

const FIRST = ['etcd', 'kube-apiserver']
const LATE: readonly LateStaticPod[] = [
  'kube-controller-manager',
  'kube-scheduler',
  'cloud-controller-manager',
  'kube-proxy',
]

const runsPod = (machine: Machine, pod: string): boolean =>
  !machine.unfinishedPods.includes(pod) && (machine.controlPlaneUp || !FIRST.includes(pod))

/**
 * Those that work before the restart. The payload always includes the late pods. The model does so
 * only in a server's minor step, so that their faults can stand for a release that fails after the
 * payload's verdict.
 */
function podsToVerify(machine: Machine, to: string): readonly string[] {
  const isMinorStep = machine.spec.role === 'server' && minorStepsOf(machine.running, to) > 0
  return (isMinorStep ? [...FIRST, ...LATE] : FIRST).filter((pod) => runsPod(machine, pod))
}

/** Only what the API server has stored counts, so one that does not answer is no evidence. */
const isNotReady = ({ ready, trouble }: Machine): boolean => trouble.notReady && !ready

export const baselineOf = (machine: Machine, to: string): ModelBaseline => ({
  pods: podsToVerify(machine, to),
  isReady: machine.ready,
})

/** Whether the running release writes to the datastore. K3s does so on every server. */
export function isServing(machine: Machine): boolean {
  const { distro, role, roles } = machine.spec
  if (machine.service !== 'up') return false
  if (distro === 'k3s') return role === 'server'
  return roles.includes('control-plane') && runsPod(machine, 'kube-apiserver')
}

/** Call it when `watchStart` has found the machine healthy. */
export function modelStableRunOf(
  { pods, isReady }: ModelBaseline,
  clock: Clock,
): ModelStableRun | undefined {
  if (!isReady) return undefined
  return { seconds: STABLE_MS / 1000, since: formatTime(clock.wall() - STABLE_MS), pods }
}

export async function watchStart(
  machine: Machine,
  { pods, isReady }: ModelBaseline,
  clock: Clock,
  onPoll?: () => void,
): Promise<'Healthy' | 'Unhealthy' | 'NotReady' | 'BinaryReplaced' | 'PowerLost'> {
  const { bootID, onDisk } = machine
  let mostPassed = 0
  let progressAt = clock.mono()
  let healthySince: number | undefined
  for (;;) {
    if (machine.power === 'off' || machine.bootID !== bootID) return 'PowerLost'
    if (machine.onDisk !== onDisk) return 'BinaryReplaced'
    onPoll?.()
    const now = clock.mono()
    const passed =
      machine.service === 'up' ? 1 + pods.filter((pod) => runsPod(machine, pod)).length : 0
    if (passed > mostPassed) {
      mostPassed = passed
      progressAt = now
    }
    const hasStarted = passed > pods.length
    const lacksReady = hasStarted && isReady && isNotReady(machine)
    healthySince = hasStarted && !lacksReady ? (healthySince ?? now) : undefined
    if (healthySince !== undefined && now - healthySince >= STABLE_MS) return 'Healthy'
    if (now - progressAt >= TIMEOUT_MS) return lacksReady ? 'NotReady' : 'Unhealthy'
    await clock.sleep(POLL_MS)
  }
}
