import { installsKubernetes, runsPayload } from './classify.ts'
import { type Checker, type HistoryWrite, took } from './fact.ts'
import type { Mirror } from './mirror.ts'
import type { Truth } from './plans.ts'
import { preparations } from './preparations.ts'
import { isEtcd, isServer, kubeletOf, type SeenJob, type SeenNode } from './seen.ts'
import { touchesOf } from './touch.ts'
import { sameVersion } from './versions.ts'
import { type Witness, witnessing } from './witness.ts'

/**
 * With supervision, no stock script runs: nothing in these worlds is a reason to fall back. The
 * payload installs a release only where its check of that release has passed. An etcd member, and
 * the first server with a release, get it only after an etcd snapshot was taken for them.
 */
export function supervision(
  mirror: Mirror,
  truth: Truth,
  witness: Witness = witnessing(),
): Checker {
  const prepared = preparations(mirror, witness)
  let checks = 0

  function needsSnapshot(node: SeenNode, version: string): boolean {
    if (isEtcd(node)) return !prepared.wasInstalled(node, version)
    const nodes = [...mirror.nodes.values()]
    const isFirst = !nodes
      .filter(isServer)
      .some((server) => sameVersion(kubeletOf(server), version))
    return isServer(node) && isFirst && nodes.some(isEtcd)
  }

  function judgeRun(node: SeenNode, { metadata, spec }: SeenJob): readonly string[] {
    const { name } = node.metadata
    const container = spec.template.spec?.containers?.[0]
    if (truth.isSupervised === true && installsKubernetes(container))
      return [`${name} is upgraded by the stock script`]
    if (!runsPayload(container, 'upgrade')) return []
    checks += 1
    const version = metadata.labels?.['upgrade.cattle.io/version'] ?? ''
    if (!prepared.isChecked(node, version)) return [`${name} gets ${version} without a check`]
    if (!needsSnapshot(node, version)) return []
    witness.add(isEtcd(node) ? 'own snapshot' : 'snapshot on a member')
    return prepared.hasSnapshot(node, version) ? [] : [`${name} gets ${version} without a snapshot`]
  }

  function judge(write: HistoryWrite): readonly string[] {
    const run = touchesOf(write, mirror).find(({ what }) => what === 'run')
    const node = run && mirror.nodes.get(run.node)
    return node === undefined ? [] : judgeRun(node, write.after as SeenJob)
  }

  return {
    promise: 'supervision',
    checks: () => checks,
    see(fact) {
      if (fact.kind !== 'write' || !took(fact.write)) return []
      prepared.see(fact.write)
      return judge(fact.write)
    },
  }
}
