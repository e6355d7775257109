/**
 * Scenarios that share one cluster and one controller. They run in parallel, because most of a
 * rollout is waiting.
 */
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { type Cluster, type ClusterOptions, startCluster } from './cluster.ts'
import { leftovers } from './leftovers.ts'
import { lacking, type Need } from './needs.ts'
import { release } from './releases.ts'
import { createScenario, type Scenario } from './scenario.ts'

/**
 * The version of the only server. It is above every Plan's, because no agent may be newer than a
 * server.
 */
const AHEAD = release(90)
const LIMIT_MS = 6 * 60_000
/**
 * Time for the cleanup after a scenario's last step. Orphaned pods are collected a minute after
 * their node is gone.
 */
const TIDY_S = 150

export interface SharedOptions extends ClusterOptions {
  /** Controller settings that override those of `Cluster.controller`. */
  readonly env?: Readonly<Record<string, string>>
}

type Tell = (
  id: string,
  what: string,
  tell: (s: Scenario) => Promise<void>,
  nodes?: number,
  needs?: readonly Need[],
) => void

export interface Shared {
  /**
   * Declares a scenario with `nodes` machines (default 2) that runs in parallel with the others. It
   * must leave nothing behind.
   */
  readonly scenario: Tell
  /** Declares a scenario that disturbs others. It runs after all scenarios above it. */
  readonly alone: Tell
}

/** Call once, at the top of a test file. */
export function shareCluster({ env = {}, ...options }: SharedOptions = {}): Shared {
  let cluster: Cluster | undefined

  beforeAll(async () => {
    cluster = await startCluster({ agents: 0, serverVersion: AHEAD, ...options })
    // By default messages may take up to half a minute, which is too long for tests.
    await cluster.controller({ env: { DROVER_STATUS_DELAY: '1s', ...env } })
  }, 180_000)

  afterAll(async () => {
    try {
      if (cluster !== undefined) expect(await leftovers(cluster.api)).toEqual([])
    } finally {
      await cluster?.stop()
    }
  }, 120_000)

  const told =
    (id: string, tell: (s: Scenario) => Promise<void>, nodes: number) =>
    async (): Promise<void> => {
      if (cluster === undefined) throw new Error('the cluster did not start')
      const s = await createScenario(cluster, id, nodes)
      await tell(s)
      const { api } = cluster
      const look = (): Promise<readonly string[]> => leftovers(api, { nodes: s.nodes, plans: [id] })
      await s
        .until('nothing is left behind', async () => (await look()).length === 0, TIDY_S)
        .catch(async (error: Error) => {
          throw new Error(`left behind: ${(await look()).join('; ')}\n${error.message}`)
        })
    }

  const add =
    (alone: boolean): Tell =>
    (id, what, tell, nodes = 2, needs = []) => {
      if (lacking(what, needs)) test.skip(what, told(id, tell, nodes))
      else if (alone) test(what, told(id, tell, nodes), LIMIT_MS)
      else test.concurrent(what, told(id, tell, nodes), LIMIT_MS)
    }
  return { scenario: add(false), alone: add(true) }
}
