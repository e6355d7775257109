/** What the pods of check and backup Jobs, and those that run ahead, have reported, as their kubelets wrote it. */
import { runsPayload } from './classify.ts'
import type { HistoryWrite } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { isServer, recordOf, type SeenNode, type SeenPod } from './seen.ts'
import { sameVersion } from './versions.ts'
import type { Witness } from './witness.ts'

/** A pod that has passed ahead stands for an agent's check Job for this long. */
const AHEAD_LASTS_MS = 300_000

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

export function preparations(mirror: Mirror, witness?: Witness): Preparations {
  const byNodeUID = new Map<string, readonly Preparation[]>()
  const seenPods = new Set<string>()
  /** The last pod that has passed ahead, by node UID. */
  const ahead = new Map<string, { readonly version: string; readonly mono: number }>()

  function notePod({ metadata, spec, status }: SeenPod, mono: number): void {
    const end = status?.containerStatuses?.[0]?.state?.terminated
    if (end?.exitCode !== 0 || !runsPayload(spec?.containers?.[0], 'prepare')) return
    const isAhead = metadata.labels?.['drover.io/role'] === 'prepare-ahead'
    const nodeName = isAhead ? spec?.nodeName : metadata.labels?.['drover.io/node']
    const node = mirror.nodes.get(nodeName ?? '')
    if (node === undefined || seenPods.has(metadata.uid)) return
    seenPods.add(metadata.uid)
    const { name, uid } = node.metadata
    const version = spec?.initContainers?.[0]?.image?.split(':').at(-1) ?? ''
    if (isAhead) return void ahead.set(uid, { version, mono })
    const preparation = {
      ...(JSON.parse(end.message ?? '{}') as Pick<Preparation, 'from' | 'snapshot'>),
      version,
      isCheck: spec?.nodeName === name,
    }
    byNodeUID.set(uid, [...(byNodeUID.get(uid) ?? []), preparation])
  }

  function noteNode(node: SeenNode, mono: number): void {
    const { uid } = node.metadata
    const work = recordOf(node)?.work
    if (work === undefined) return void byNodeUID.delete(uid)
    const passed = ahead.get(uid)
    if (passed === undefined || work.supervision === undefined) return
    ahead.delete(uid)
    witness?.add(isServer(node) ? 'server prepared ahead' : 'agent prepared ahead')
    if (isServer(node) || mono - passed.mono > AHEAD_LASTS_MS) return
    byNodeUID.set(uid, [...(byNodeUID.get(uid) ?? []), { version: passed.version, isCheck: true }])
  }

  const of = ({ metadata }: SeenNode, version: string): readonly Preparation[] =>
    (byNodeUID.get(metadata.uid) ?? []).filter((one) => sameVersion(one.version, version))

  return {
    see({ ref, after, mono }) {
      if (after === undefined) return
      if (ref.resource === 'pods') notePod(after as SeenPod, mono)
      if (ref.resource === 'nodes') noteNode(after as SeenNode, mono)
    },
    isChecked: (node, version) => of(node, version).some(({ isCheck }) => isCheck),
    hasSnapshot: (node, version) =>
      of(node, version).some(({ snapshot }) => snapshot !== undefined),
    wasInstalled: (node, version) =>
      of(node, version).some(({ from = '' }) => sameVersion(from, version)),
  }
}
