/** The pods that the controller creates itself, without a Job, by their role. */
import { AHEAD_ROLE, LABEL_ROLE } from '../names.ts'
import { IMAGE_CHECK_ROLE } from '../state/image-list.ts'
import { PROBE_ROLE } from './probe.ts'

export const HELPER_PODS = {
  pull: { kind: 'image pull', purpose: 'pre-pull an image' },
  [AHEAD_ROLE]: { kind: 'preparation', purpose: 'prepare a node ahead' },
  [PROBE_ROLE]: { kind: 'probe', purpose: 'probe the network' },
  [IMAGE_CHECK_ROLE]: { kind: 'image check', purpose: "check for a release's images" },
} as const

export type HelperRole = keyof typeof HELPER_PODS

export function helperRoleOf(labels: Readonly<Record<string, string>>): HelperRole | undefined {
  const role = labels[LABEL_ROLE] ?? ''
  return Object.hasOwn(HELPER_PODS, role) ? (role as HelperRole) : undefined
}
