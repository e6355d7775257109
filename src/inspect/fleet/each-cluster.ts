/** Runs a command's work once in each cluster of a fleet. */
import pLimit from 'p-limit'
import { messageOf } from '../../base/errors.ts'
import type { Session } from '../../cli/connect.ts'
import { isForbidden } from '../../kube/client/api-error.ts'
import { pollClusters } from './identity.ts'
import { type Member, plansReader, poll, type Reading } from './members.ts'
import type { OpenFleet } from './open-fleet.ts'

/** The work may read all pods of a cluster. */
export const WORKERS = 8

/** Some clusters have failed, and others have not. */
export const EXIT_PARTIAL = 4

/** Clusters that do not respond fail quickly, before they take the place of one that does. */
export async function inEachCluster<T>(
  fleet: OpenFleet,
  work: (session: Session) => Promise<T>,
  signal: AbortSignal,
): Promise<readonly Reading<T>[]> {
  const limit = pLimit(WORKERS)
  const located = pollClusters(fleet, plansReader(fleet), signal, { once: true })
  await located.tried
  const clusters = new Map(located.readings().map((reading) => [reading.name, reading]))
  const read = async ({ name }: Member): Promise<T> => {
    const { value, failure } = clusters.get(name) ?? {}
    if (failure !== undefined && !isForbidden(failure.error)) throw failure.error
    return limit(work, await fleet.sessionOf(name, value?.namespace))
  }
  const members = fleet.members.filter(({ name }) => clusters.has(name))
  const polling = poll({ ...fleet, members }, read, signal, { once: true })
  await polling.tried
  signal.throwIfAborted()
  return polling.readings()
}

/** 0 if no cluster has failed, 1 if all have. */
export const exitCodeOf = (failed: number, all: number): number =>
  failed === 0 ? 0 : failed === all ? 1 : EXIT_PARTIAL

/** The JSON of each cluster is that of the command for one cluster, or an `error`. */
export const clusterData = <T>({ name, value, failure }: Reading<T>) =>
  ({ ...(failure ? { error: messageOf(failure.error) } : value), cluster: name }) as Partial<T> & {
    cluster: string
    error?: string
  }
