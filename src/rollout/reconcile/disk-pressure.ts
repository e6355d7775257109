/** A node whose disk is beyond the kubelet's eviction threshold. */
import type { Plan } from '../../api/plan/plan.ts'
import type { NodeView } from './cluster-state.ts'

/** Kubernetes keeps this taint in step with the node's condition. */
export const DISK_PRESSURE_TAINT = 'node.kubernetes.io/disk-pressure'

/** No other class can have their priority. */
const CRITICAL_CLASSES: ReadonlySet<string> = new Set([
  'system-node-critical',
  'system-cluster-critical',
])

export const hasDiskPressure = ({ taints }: NodeView): boolean =>
  taints.some(({ key }) => key === DISK_PRESSURE_TAINT)

/** Only these are admitted, whatever they tolerate (`Admit` in pkg/kubelet/eviction). */
export const hasCriticalPods = ({ spec }: Plan): boolean =>
  CRITICAL_CLASSES.has(spec.priorityClassName ?? '')

/** The end of a message about a pod on the node. Empty without DiskPressure. */
export const diskPressureNote = (node: NodeView): string =>
  hasDiskPressure(node)
    ? `; node ${node.name} has DiskPressure; free disk space on it, ` +
      'and the kubelet ends the condition about five minutes later'
    : ''
