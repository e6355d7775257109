/** What the pods of check and backup Jobs have reported, as their kubelets wrote it. */
import { runsPayload } from './classify.ts'
import type { HistoryWrite } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { recordOf, type SeenNode, type SeenPod } from './seen.ts'
import { sameVersion } from './versions.ts'

interface Preparation {
  readonly version: string
  /** A backup Job runs on another node, and checks nothing. */
  readonly isCheck: boolean
  readonly from?: string
  readonly snapshot?: string
}

/** Each answer is about the node's current work. */
interface Preparations {
  see(write: HistoryWrite): void
  isChecked(node: SeenNode, version: string): boolean
  hasSnapshot(node: SeenNode, version: string): boolean
  /** The check found that the machine already runs this version. */
  wasInstalled(node: SeenNode, version: string): boolean
}

export function preparations(mirror: Mirror): Preparations {
  const byNodeUID = new Map<string, readonly Preparation[]>()
  const seenPods = new Set<string>()

  function notePod({ metadata, spec, status }: SeenPod): void {
    const end = status?.containerStatuses?.[0]?.state?.terminated
    if (end?.exitCode !== 0 || !runsPayload(spec?.containers?.[0], 'prepare')) return
    const node = mirror.nodes.get(metadata.labels?.['drover.io/node'] ?? '')
    if (node === undefined || seenPods.has(metadata.uid)) return
    seenPods.add(metadata.uid)
    const { name, uid } = node.metadata
    const preparation = {
      ...(JSON.parse(end.message ?? '{}') as Pick<Preparation, 'from' | 'snapshot'>),
      version: spec?.initContainers?.[0]?.image?.split(':').at(-1) ?? '',
      isCheck: spec?.nodeName === name,
    }
    byNodeUID.set(uid, [...(byNodeUID.get(uid) ?? []), preparation])
  }

  function noteNode(node: SeenNode): void {
    if (recordOf(node)?.work === undefined) byNodeUID.delete(node.metadata.uid)
  }

  const of = ({ metadata }: SeenNode, version: string): readonly Preparation[] =>
    (byNodeUID.get(metadata.uid) ?? []).filter((one) => sameVersion(one.version, version))

  return {
    see({ ref, after }) {
      if (after === undefined) return
      if (ref.resource === 'pods') notePod(after as SeenPod)
      if (ref.resource === 'nodes') noteNode(after as SeenNode)
    },
    isChecked: (node, version) => of(node, version).some(({ isCheck }) => isCheck),
    hasSnapshot: (node, version) =>
      of(node, version).some(({ snapshot }) => snapshot !== undefined),
    wasInstalled: (node, version) =>
      of(node, version).some(({ from = '' }) => sameVersion(from, version)),
  }
}
