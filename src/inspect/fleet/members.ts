/** Reads the Plans of many clusters. A cluster that fails or hangs delays no other. */
import { setMaxListeners } from 'node:events'
import pLimit from 'p-limit'
import * as z from 'zod'
import { plansPath } from '../../api/names.ts'
import { withDeadline } from '../../base/abort.ts'
import { cachedByObject } from '../../base/cached.ts'
import type { Clock } from '../../base/clock.ts'
import { DroverError, messageOf, notFound } from '../../base/errors.ts'
import type { JsonObject } from '../../base/json.ts'
import { bounded } from '../../base/plain-text.ts'
import type { Process } from '../../base/process.ts'
import { describeValidationError } from '../../base/validation-error.ts'
import { DEFAULT_NAMESPACE, findNamespace } from '../../cli/find-namespace.ts'
import { planView } from '../../controller/public/reads.ts'
import { isForbidden, isNotFound } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import { listReduced } from '../../kube/client/list-reduced.ts'
import type { PlanView } from '../../rollout/public/state.ts'
import { limitedClient } from './limited-client.ts'

/** Polling costs less than a watch that is renewed every 15 seconds, and needs only `list`. */
export const MEMBER_POLL_MS = 10_000

/** How many clusters are read at once. More need more memory, and slow down each TLS handshake. */
const CONCURRENCY = 200

export interface Member {
  readonly name: string
  /** Another context, which the kubeconfig says leads to the same cluster. */
  readonly endpointOf?: string | undefined
  /** Returns the same connection each time, once it has succeeded. */
  connect(): Promise<Process>
}

export interface Fleet {
  readonly members: readonly Member[]
  readonly clock: Clock
  /** Undefined: it is looked up in each cluster. */
  readonly namespace: string | undefined
  /** The controller's name. */
  readonly controller: string
  /** Names of Plans; empty for all. */
  readonly plans: readonly string[]
  /** How long a cluster may take to respond. */
  readonly timeoutMs: number
  /** The limit of this process's heap. With a large one, a cluster may have more Plans. */
  readonly heapBytes?: number
}

export interface Plans {
  readonly namespace: string
  readonly plans: readonly PlanView[]
  /** Including those that were not named, which the others may wait for. */
  readonly all?: readonly PlanView[]
}

/** What is known about a cluster. While it fails, `value` is from the last time that it worked. */
export interface Reading<T> {
  readonly name: string
  /** All the contexts that reach the cluster, if there are several. */
  readonly contexts?: readonly string[]
  readonly value?: T | undefined
  /** `since` is wall-clock time. */
  readonly failure?: { readonly error: unknown; readonly since: number }
}

export type MemberReader<T> = (member: Member, signal: AbortSignal, last?: T) => Promise<T>

/** The message may quote what the cluster sent. */
export const failureText = (error: unknown): string => bounded(messageOf(error), 500)

const limitOf = cachedByObject((_fleet: Fleet) => pLimit(CONCURRENCY))

/** Waits for the cluster's turn, and then for no longer than the fleet's timeout. */
export async function ask<T>(
  fleet: Fleet,
  member: Member,
  signal: AbortSignal,
  work: (client: Client, inTime: AbortSignal) => Promise<T>,
): Promise<T> {
  const process = await member.connect()
  const run = (inTime: AbortSignal) => work(limitedClient(process, inTime, fleet.heapBytes), inTime)
  return limitOf(fleet)(() => withDeadline(fleet.clock, fleet.timeoutMs, signal, run))
}

/** Reads only Plans, unless it has to look for the namespace. */
export const plansReader =
  (fleet: Fleet): MemberReader<Plans> =>
  async (member, signal, last) => {
    const locate = (client: Client) => locatePlans(client, fleet, last?.namespace)
    const { namespace, plans } = await ask(fleet, member, signal, locate)
    const named = fleet.plans.map((name) => {
      const found = plans.find((view) => view.name === name)
      if (found === undefined) throw notFound('plan', name, namespace, plans)
      return found
    })
    return { namespace, plans: named.length === 0 ? plans : [...new Set(named)], all: plans }
  }

const objectName = z.string().max(253)
const namedObject = z.object({
  metadata: z.object({
    name: objectName,
    namespace: objectName,
    uid: objectName.optional(),
  }),
})

/** `planView` decodes the rest, but trusts the API server with the metadata. */
function checkedPlanView(raw: JsonObject): PlanView | undefined {
  const { error } = namedObject.safeParse(raw)
  if (error === undefined) return planView(raw)
  const message = `the list of Plans is invalid: ${describeValidationError(error, '')}`
  throw new DroverError('BadAnswer', message, { retry: 'never' })
}

async function locatePlans(client: Client, fleet: Fleet, likely = DEFAULT_NAMESPACE) {
  const list = async (namespace: string): Promise<Plans> => ({
    namespace,
    plans: await listReduced(client, plansPath(namespace), checkedPlanView).catch(
      (error: unknown) => {
        // The cluster lacks the CRD.
        if (isNotFound(error) && error.reason === '') return []
        throw error
      },
    ),
  })
  if (fleet.namespace !== undefined) return list(fleet.namespace)
  const found = await list(likely).catch((error: unknown) => {
    if (!isForbidden(error)) throw error
  })
  return found?.plans.length ? found : list(await findNamespace(client, fleet.controller))
}

export interface Polling<T> {
  /** In the order of the members. A cluster has neither value nor failure before its first read. */
  readings(): readonly Reading<T>[]
  /** Resolves when every cluster has been tried once. */
  readonly tried: Promise<void>
}

/** Reads each cluster again and again, until the signal aborts. */
export function poll<T>(
  { members, clock }: Pick<Fleet, 'members' | 'clock'>,
  read: MemberReader<T>,
  signal: AbortSignal,
  { once = false } = {},
): Polling<T> {
  setMaxListeners(0, signal)
  const readings: Reading<T>[] = members.map(({ name }) => ({ name }))
  const readAgain = async (member: Member, index: number): Promise<void> => {
    const { name } = member
    const { value, failure } = readings[index] ?? {}
    try {
      readings[index] = { name, value: await read(member, signal, value) }
    } catch (error) {
      readings[index] = { name, value, failure: { error, since: failure?.since ?? clock.wall() } }
    }
  }
  const keepReading = async (member: Member, index: number): Promise<void> => {
    // The first wait differs, so that the requests of later rounds are spread out.
    for (let waitMs = (MEMBER_POLL_MS * (index + 1)) / members.length; ; waitMs = MEMBER_POLL_MS) {
      await clock.sleep(waitMs, signal)
      await readAgain(member, index)
    }
  }
  const firstReads = members.map(async (member, index) => {
    await readAgain(member, index)
    if (!once) keepReading(member, index).catch(() => undefined)
  })
  return { readings: () => [...readings], tried: Promise.all(firstReads).then(() => undefined) }
}
