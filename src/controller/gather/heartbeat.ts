/**
 * Reads the Lease of a node, which its kubelet renews every 10 seconds. A watch can lag, so only
 * reads date a heartbeat. A short watch of that one Lease tells when to read again.
 */
import { messageOf } from '../../base/errors.ts'
import { isForbidden } from '../../kube/client/api-error.ts'
import type { Client } from '../../kube/client/client.ts'
import type { Question } from '../../rollout/reconcile/questions.ts'
import { isRefusal, type Reader, type Sources } from './reader.ts'

const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases'

const WATCH_SECONDS = 30

/** Each watch may take a connection. Further nodes are only polled. */
const MAX_WATCHES = 64

/** A watch gains nothing over reads that are this frequent. */
const FREQUENT_MS = 1000

/** The roles of an earlier release allow no watch, until they are updated. */
const REFUSED_PAUSE_MS = 600_000

interface Lease {
  readonly metadata?: { readonly resourceVersion?: string }
  readonly spec?: { readonly renewTime?: string; readonly leaseDurationSeconds?: number }
}

export function heartbeatReader({ process, client, caches, expire }: Sources): Reader<'heartbeat'> {
  const { clock, log } = process
  const watched = new Set<string>()
  /** The next read of these will probably end the wait, and so needs no watch. */
  const renewed = new Set<string>()
  let refusedUntil = Number.NEGATIVE_INFINITY

  async function expireAtRenewal(question: Question<'heartbeat'>, version: string): Promise<void> {
    const { about: node, maxAgeMs } = question
    if (expire === undefined || maxAgeMs <= FREQUENT_MS || clock.mono() < refusedUntil) return
    if (watched.has(node) || watched.size >= MAX_WATCHES) return
    watched.add(node)
    try {
      if (!(await isRenewedSoon(client, node, version))) return
      renewed.add(node)
      expire(question)
    } catch (error) {
      if (isForbidden(error)) refusedUntil = clock.mono() + REFUSED_PAUSE_MS
      log.debug('cannot watch the Lease of a node, will poll it', { node, error })
    } finally {
      watched.delete(node)
    }
  }

  return {
    async read(question) {
      const { about: node } = question
      const began = clock.mono()
      const followsRenewal = renewed.delete(node)
      try {
        const { metadata, spec } = await client.get<Lease>(`${LEASES}/${node}`)
        caches.heartbeats.sawLease(node, spec?.renewTime ?? '', began, spec?.leaseDurationSeconds)
        if (!followsRenewal) void expireAtRenewal(question, metadata?.resourceVersion ?? '')
        return true
      } catch (error) {
        if (isRefusal(error)) caches.heartbeats.refused(node, messageOf(error))
        throw error
      }
    },
  }
}

async function isRenewedSoon(
  client: Client,
  node: string,
  resourceVersion: string,
): Promise<boolean> {
  const fieldSelector = `metadata.name=${node}`
  const { events } = await client.watch(LEASES, {
    query: { fieldSelector, resourceVersion, timeoutSeconds: String(WATCH_SECONDS) },
  })
  for await (const event of events)
    if ((event as { readonly type?: string } | null)?.type === 'MODIFIED') return true
  return false
}
