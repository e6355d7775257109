import { replacesBinary, runsPayload } from './classify.ts'
import { etcdTooOld, leftTooFarBehind } from './excuses.ts'
import type { Checker } from './fact.ts'
import { isOffForWeeks, type Mirror } from './mirror.ts'
import { knownVersions } from './plans.ts'
import { mayGoBack, requestOf } from './rollback-seen.ts'
import { isServer, kubeletOf, type SeenJob, type SeenNode } from './seen.ts'
import { touchesOf } from './touch.ts'
import { readVersion, sameVersion } from './versions.ts'

/**
 * Before a server is upgraded, the controller reads the servers anew. More recent changes cannot be
 * known. In milliseconds.
 */
const LOOKED_AGO_MS = 30_000

/**
 * Promise 6. A Job with a known upgrade image may not take its node to a lower version, a server
 * over a skipped minor version or too far ahead of another node, an agent above the oldest server,
 * or a member to etcd 3.6 while some member's etcd is too old for it. A step that a policy allows
 * explicitly is exempt, and so is the one that the Plan's drover.io/rollback requests.
 */
export function forwardOnly(mirror: Mirror): Checker {
  let checks = 0
  return {
    promise: '6 forward only',
    checks: () => checks,
    see(fact) {
      if (fact.kind !== 'write') return []
      const broken: string[] = []
      for (const touch of touchesOf(fact.write, mirror)) {
        if (touch.what !== 'run') continue
        const job = fact.write.after as SeenJob
        const node = mirror.nodes.get(touch.node)
        const container = job.spec.template.spec?.containers?.[0]
        const target = readVersion(job.metadata.labels?.['upgrade.cattle.io/version'] ?? '')
        const from = readVersion(kubeletOf(node))
        if (
          node === undefined ||
          target === undefined ||
          from === undefined ||
          !replacesBinary(container)
        )
          continue
        checks += 1
        if (
          mirror.policies.allows(
            kubeletOf(node),
            job.metadata.labels?.['upgrade.cattle.io/version'] ?? '',
          )
        )
          continue
        const step = `run of ${touch.node} from ${kubeletOf(node)} to ${job.metadata.labels?.['upgrade.cattle.io/version']}`
        if (target.rank < from.rank && isRequested(node, job, fact.write.mono)) continue
        if (target.rank < from.rank) broken.push(`${step}: lower`)
        if (isServer(node) && target.minor > from.minor + 1)
          broken.push(`${step}: a server skips a minor`)
        const version = job.metadata.labels?.['upgrade.cattle.io/version'] ?? ''
        const isKnown = (member: SeenNode) =>
          knownSince(member, mirror.policies.known(fact.write.mono, LOOKED_AGO_MS))
        if (etcdTooOld(node, version, mirror, isKnown))
          broken.push(`${step}: an etcd member is too old for that`)
        if (isServer(node)) {
          const behind = leftTooFarBehind(node, version, mirror).find((other) =>
            counts(other, fact.write.mono),
          )
          if (behind !== undefined)
            broken.push(`${step}: too far ahead of ${behind.metadata.name} at ${kubeletOf(behind)}`)
          continue
        }
        const below = [...mirror.nodes.values()].find(
          (server) => isServer(server) && longBelow(server, target.rank, fact.write.mono),
        )
        if (below !== undefined)
          broken.push(`${step}: above server ${below.metadata.name} at ${kubeletOf(below)}`)
      }
      return broken
    },
  }

  /** By the Job's own Plan, in any version that the controller may know. */
  function isRequested(node: SeenNode, { metadata, spec }: SeenJob, mono: number): boolean {
    const { 'upgrade.cattle.io/plan': name, 'upgrade.cattle.io/version': version = '' } =
      metadata.labels ?? {}
    const isSupervised = runsPayload(spec.template.spec?.containers?.[0], 'upgrade')
    return knownVersions(mirror, `${metadata.namespace}/${name}`, mirror.policies.known(mono))
      .map(requestOf)
      .some(
        (request) =>
          mayGoBack(node, request, { isSupervised }) && sameVersion(request?.to ?? '', version),
      )
  }

  /** For agents, the controller knows the servers from a watch. */
  function longBelow(server: SeenNode, rank: number, mono: number): boolean {
    const version = readVersion(kubeletOf(server))
    return version !== undefined && version.rank < rank && counts(server, mono)
  }

  function counts(node: SeenNode, mono: number): boolean {
    const known = mirror.policies.known(mono)
    return knownSince(node, known) && !isOffForWeeks(mirror, node, known)
  }

  /** The node has reported its version since that time at least. */
  function knownSince({ metadata }: SeenNode, mono: number): boolean {
    const last = mirror.node(metadata.uid).versions.at(-1)
    return last !== undefined && last.mono <= mono
  }
}
