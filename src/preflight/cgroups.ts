/**
 * From 1.35, the kubelet refuses to start on cgroup v1 by default. No API object says which version
 * a node uses: the kubelet's CgroupV1 event is sent only at its start and expires after an hour, and
 * its metric needs access to nodes/proxy (kubernetes v1.36, pkg/kubelet/kubelet_linux.go).
 */
import { parseCore } from '../api/version.ts'
import { plural } from '../base/text.ts'
import type { Outcome } from './result.ts'
import type { Upgrade } from './upgrade.ts'

const FIRST_MINOR = 35

export function checkCgroups({ to, pending }: Upgrade): Outcome {
  const crossing = [...pending].filter(
    ({ kubeletVersion }) => (parseCore(kubeletVersion)?.minor ?? 0) < FIRST_MINOR,
  )
  if (to === undefined || to.minor < FIRST_MINOR || crossing.length === 0) return {}
  return {
    notChecked:
      `from v1.${FIRST_MINOR}, the kubelet does not start on cgroup v1 by default, and Node ` +
      `objects do not show the cgroup version; on the ${plural(crossing.length, 'older node')}, ` +
      '"stat -fc %T /sys/fs/cgroup" should print cgroup2fs',
  }
}
