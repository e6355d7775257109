import { admissionOf } from './admission.ts'
import { type Checker, type HistoryWrite, took, whoIs } from './fact.ts'
import type { Mirror } from './mirror.ts'
import { isTakenUnheard, type Truth } from './plans.ts'
import { endedBy, planOf } from './policy-gates.ts'
import type { Rule } from './policy-seen.ts'
import { recordOf, type SeenNode, type SeenRecord } from './seen.ts'
import { touchesOf } from './touch.ts'
import { type Witness, witnessing } from './witness.ts'

type When = 'before' | 'after'

const STARTS = new Set<string>(['prepare', 'cordon', 'evict', 'begin', 'run'])

/**
 * Hooks of a policy. A node is neither prepared nor cordoned before each hook in `before` has
 * acknowledged this very attempt, and not completed before each hook in `after` has.
 *
 * While several controllers lead, one may have given the node back and taken it anew. Until another
 * one hears of that, it makes Jobs and evicts pods for the attempt before, to which the hooks have
 * agreed.
 */
export function policyHooks(
  mirror: Mirror,
  witness: Witness = witnessing(),
  truth?: Truth,
): Checker {
  /** The hooks that every possible policy asked for when the node was admitted, by node UID. */
  const asked = new Map<string, ReadonlySet<When>>()
  /**
   * Every acknowledgement that was ever there, by node UID. A late one for an attempt before may
   * overwrite it.
   */
  const acknowledged = new Map<string, Set<string>>()
  /**
   * Node UIDs and tokens of attempts to which all hooks before the cordon had agreed. An edit of
   * the policy counts from the next node on.
   */
  const agreed = new Set<string>()
  let checks = 0

  function noteAcknowledgements(write: HistoryWrite): void {
    const { metadata } = (write.after ?? write.before) as SeenNode
    const known = acknowledged.get(metadata.uid) ?? new Set()
    for (const [name, value] of Object.entries(metadata.annotations ?? {}))
      if (/^(before|after)\//.test(value)) known.add(`${name}=${value}`)
    acknowledged.set(metadata.uid, known)
  }

  /** Nothing but the node's own PATCH fails when the node has changed. */
  function isOfEarlier(node: SeenNode, write: HistoryWrite): boolean {
    return (
      write.ref.resource !== 'nodes' &&
      truth !== undefined &&
      isTakenUnheard(mirror, truth, node, write)
    )
  }

  /** Judges the write that says that the hooks before the cordon have agreed. */
  function noteAgreement(write: HistoryWrite): void {
    const node = write.after as SeenNode | undefined
    const work = recordOf(node)?.work
    if (
      node === undefined ||
      work?.hookedAt === undefined ||
      recordOf(write.before as SeenNode | undefined)?.work?.hookedAt !== undefined
    )
      return
    if (missing(node, 'before', write) === undefined)
      agreed.add(`${node.metadata.uid}|${tokenOf('before', work)}`)
  }

  function missing(node: SeenNode, when: When, write: HistoryWrite): string | undefined {
    const work = recordOf(node)?.work
    const plan = work === undefined ? undefined : planOf(work, mirror)
    if (
      work === undefined ||
      plan === undefined ||
      asked.get(node.metadata.uid)?.has(when) !== true
    )
      return undefined
    // Its Job was deleted and is made again. The node has been cordoned ever since, so nobody is
    // asked again.
    if (when === 'before' && work.deletions !== undefined) return undefined
    const token = tokenOf(when, work)
    if (agreed.has(`${node.metadata.uid}|${token}`)) return undefined
    const known = [...(acknowledged.get(node.metadata.uid) ?? [])]
    const isEnough = isOfEarlier(node, write)
      ? (ack: string, wanted: string) => ack.startsWith(`${wanted}=${when}/`)
      : undefined
    const words = mirror.policies.rules(plan, write.mono).map((rule) => {
      const hook = hooksOf(rule, when).find(
        ({ ackAnnotation }) =>
          !known.some(
            (ack) => ack === `${ackAnnotation}=${token}` || isEnough?.(ack, ackAnnotation) === true,
          ),
      )
      return hook === undefined ? undefined : `hook ${hook.name} has not acknowledged ${token}`
    })
    checks += 1
    witness.add(`hook ${when}`)
    return words.every((word) => word !== undefined) ? words.at(-1) : undefined
  }

  return {
    promise: '1 policy hooks',
    checks: () => checks,
    see(fact) {
      if (fact.kind !== 'write' || !took(fact.write)) return []
      const { write } = fact
      if (write.ref.resource === 'nodes') noteAcknowledgements(write)
      if (whoIs(write.user) !== 'drover') return []
      const admission = admissionOf(write, mirror)
      if (admission !== undefined) {
        const rules = mirror.policies.rules(admission.plan, write.mono)
        const both = (['before', 'after'] as const).filter((when) =>
          rules.every((rule) => hooksOf(rule, when).length > 0),
        )
        asked.set(admission.node.metadata.uid, new Set(both))
      }
      if (write.ref.resource === 'nodes') noteAgreement(write)
      const broken = touchesOf(write, mirror).flatMap(({ what, node: name }) => {
        const node = mirror.nodes.get(name)
        const word =
          node === undefined || !STARTS.has(what) ? undefined : missing(node, 'before', write)
        return word === undefined ? [] : [`${name}: ${what}, and ${word}`]
      })
      const ended = endedBy(write)
      const word =
        ended === undefined ? undefined : missing(write.before as SeenNode, 'after', write)
      return word === undefined
        ? broken
        : [...broken, `${ended?.node.metadata.name} is ended, and ${word}`]
    },
  }
}

const tokenOf = (
  when: When,
  { hash, attempt, claimedAt, claim }: NonNullable<SeenRecord['work']>,
): string =>
  `${when}/${hash?.slice(0, 8)}/${attempt}/${claimedAt?.replaceAll(/[-:]/g, '')}${claim === undefined ? '' : `/${claim}`}`

function hooksOf(
  rule: Rule,
  when: When,
): readonly { readonly name: string; readonly ackAnnotation: string }[] {
  return rule.kind === 'policy' ? (rule.policy.spec?.hooks?.[when] ?? []) : []
}
