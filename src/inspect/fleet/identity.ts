/**
 * Finds the contexts that reach the same cluster. Counting a cluster twice is harmless, but taking
 * two clusters for one hides a failure. So contexts are merged only on evidence, and none of it needs
 * more than the permission to list Plans.
 */
import { isDeepStrictEqual } from 'node:util'
import * as z from 'zod'
import { plansPath } from '../../api/names.ts'
import { groupedBy } from '../../base/cached.ts'
import { isForbidden, isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import {
  ask,
  type Fleet,
  type Member,
  type MemberReader,
  type Plans,
  poll,
  type Polling,
  type Reading,
} from './members.ts'

/** Like `poll`, but with one reading for each cluster: that of its first context that works. */
export function pollClusters<T extends Plans>(
  fleet: Fleet,
  read: MemberReader<T>,
  signal: AbortSignal,
  options: { readonly once?: boolean } = {},
): Polling<T> {
  const identities = createIdentities(fleet)
  const readAndIdentify: MemberReader<T> = async (member, inTime, last) => {
    const value = await read(member, inTime, last)
    await identities.identify(member, value, inTime)
    return value
  }
  const polling = poll(fleet, readAndIdentify, signal, options)
  return { ...polling, readings: () => merged(fleet.members, polling.readings(), identities) }
}

function merged<T>(
  members: readonly Member[],
  readings: readonly Reading<T>[],
  { firstOf }: Identities,
): readonly Reading<T>[] {
  const kinOf = new Map(members.map(({ name, endpointOf }) => [name, endpointOf ?? name]))
  const reached = readings.filter(({ value }) => value !== undefined)
  const reachedKin = groupedBy(reached, ({ name }) => kinOf.get(name))
  // Only the kubeconfig can tell where a context leads that has never responded.
  const clusterOf = ({ name, value }: Reading<T>): string => {
    if (value !== undefined) return firstOf(name)
    const kin = kinOf.get(name) ?? name
    return firstOf(reachedKin.get(kin)?.[0]?.name ?? kin)
  }
  return [...groupedBy(readings, clusterOf).values()].flatMap((all) => {
    const [best] = all.toSorted((a, b) => freshnessOf(b) - freshnessOf(a))
    if (best === undefined || all.length === 1) return all
    return { ...best, contexts: all.map(({ name }) => name) }
  })
}

/** Until when the reading was true. */
const freshnessOf = <T>({ value, failure }: Reading<T>): number =>
  value === undefined ? 0 : (failure?.since ?? Number.MAX_SAFE_INTEGER)

interface Identities {
  identify(member: Member, found: Plans, signal: AbortSignal): Promise<void>
  /** The first context that was seen to reach the same cluster. */
  readonly firstOf: (name: string) => string
}

function createIdentities(fleet: Fleet): Identities {
  /** An earlier member of the same cluster, or the member itself. Missing until that is known. */
  const sameAs = new Map<string, string>()
  const candidates = new Map<Member, Member>()
  const latestByUIDs = new Map<string, Member>()
  const lastPlans = new Map<string, Plans['plans']>()

  /** The latest other member with the same objects, so that no cluster gets many more requests. */
  async function candidateFor(member: Member, found: Plans, signal: AbortSignal): Promise<Member> {
    const ofPlans = (found.all ?? found.plans).map(({ uid }) => uid).join()
    const uids = ofPlans || (await ask(fleet, member, signal, namespaceUID))
    if (uids === undefined) return member
    const earlier = latestByUIDs.get(uids) ?? member
    latestByUIDs.set(uids, member)
    return earlier
  }

  async function compare(member: Member, found: Plans, signal: AbortSignal): Promise<Member> {
    const other = candidates.get(member) ?? (await candidateFor(member, found, signal))
    candidates.set(member, other)
    if (other === member) return member
    const sample = (of: Member): Promise<Sample> =>
      ask(fleet, of, signal, (client) => sampleOf(client, found.namespace))
    return agree(await sample(other), await sample(member), await sample(other)) ? other : member
  }

  function firstOf(name: string): string {
    const earlier = sameAs.get(name) ?? name
    return earlier === name ? name : firstOf(earlier)
  }

  /** An address can come to lead elsewhere, so contexts that disagree are compared again. */
  function isSettled(name: string): boolean {
    const other = sameAs.get(name)
    if (other === undefined) return false
    return other === name || isDeepStrictEqual(lastPlans.get(name), lastPlans.get(other))
  }

  return {
    firstOf,
    async identify(member, found, signal) {
      lastPlans.set(member.name, found.plans)
      if (fleet.members.length === 1 || isSettled(member.name)) return
      try {
        sameAs.set(member.name, (await compare(member, found, signal)).name)
      } catch (error) {
        // After a failed request nothing changes, and the next read tries again.
        if (error instanceof z.ZodError) sameAs.set(member.name, member.name)
      }
    },
  }
}

const withUID = z.object({ metadata: z.object({ uid: z.string().min(1).max(64) }) })
const list = z.object({
  metadata: z.object({ resourceVersion: z.string().regex(/^\d{1,20}$/) }),
  items: z.unknown(),
})

/** Undefined without the permission, which the roles for viewers and rings lack. */
async function namespaceUID(client: Client): Promise<string | undefined> {
  try {
    return withUID.parse(await client.get('/api/v1/namespaces/kube-system')).metadata.uid
  } catch (error) {
    if (isForbidden(error)) return undefined
    throw error
  }
}

interface Sample {
  readonly namespaceUID: string | undefined
  /** Of the whole datastore. It grows with every write, such as each renewal of a Lease. */
  readonly revision: bigint
  readonly items: unknown
}

async function sampleOf(client: Client, namespace: string): Promise<Sample> {
  const firstOf = (path: string): Promise<unknown> => client.get(path, { query: { limit: '1' } })
  const page = await firstOf(plansPath(namespace)).catch((error: unknown) => {
    // The cluster lacks the CRD.
    if (isNotFound(error)) return firstOf('/api/v1/namespaces')
    throw error
  })
  const { metadata, items } = list.parse(page)
  return {
    namespaceUID: await namespaceUID(client),
    revision: BigInt(metadata.resourceVersion),
    items,
  }
}

/**
 * Clusters that were cloned from one disk image or snapshot share all their UIDs. But only a context
 * of the same cluster sees a revision between two that were read before and after it.
 */
function agree(before: Sample, between: Sample, after: Sample): boolean {
  const uids = new Set([before, between].flatMap((sample) => sample.namespaceUID ?? []))
  if (uids.size > 1 || between.revision < before.revision || between.revision > after.revision)
    return false
  return before.revision < after.revision || isDeepStrictEqual(before.items, between.items)
}
