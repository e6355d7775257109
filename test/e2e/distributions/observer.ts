/**
 * Watches a cluster without Drover: writes through every server, and counts the members of etcd
 * that accept connections.
 *
 * Until a restore begins, no confirmed write may be lost. With three servers, a majority of the
 * members must accept connections at each sample, and writes may pause only for an election.
 */
import { connect } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { expect } from '@jest/globals'
import type { RealCluster } from './cluster.ts'
import type { RealMachine } from './machine.ts'
import { connectToApi, REQUEST_MS } from './server-api.ts'
import { note } from './until.ts'

const PAUSE_MS = 500
/** An election begins 5 to 10 s after the leader has gone, and a write may be pending then. */
const LONGEST_ELECTION_MS = 15_000
const ETCD_PORT = 2379

export interface Observer {
  /** Stops, and fails if a confirmed write is gone or, with three servers, quorum was lost. */
  expectNoHarm(): Promise<void>
}

interface Write {
  readonly name: string
  readonly server: string
  readonly confirmedAt: number
}

export function startObserver(cluster: RealCluster): Observer {
  const { servers } = cluster
  const startedAt = performance.now()
  const writes: Write[] = []
  const withoutMajority: string[] = []
  const hasQuorumToKeep = servers.length >= 3
  let isStopped = false

  async function repeat(action: () => Promise<void>): Promise<void> {
    while (!isStopped && !cluster.signal.aborted) {
      await action()
      await setTimeout(PAUSE_MS)
    }
  }

  async function writeThrough(server: RealMachine): Promise<void> {
    const api = connectToApi(server, cluster.signal)
    await repeat(async () => {
      const name = `write-${server.name}-${Date.now()}`
      if (await api.createConfigMap(name))
        writes.push({ name, server: server.name, confirmedAt: performance.now() })
    })
  }

  async function countMembers(): Promise<void> {
    const listening = await Promise.all(servers.map(etcdListens))
    if (listening.filter(Boolean).length <= servers.length / 2)
      withoutMajority.push(new Date().toISOString())
  }

  const loops = servers.map(writeThrough)
  if (hasQuorumToKeep) loops.push(repeat(countMembers))

  return {
    async expectNoHarm() {
      isStopped = true
      const stoppedAt = performance.now()
      await Promise.all(loops)
      const pauseMs = longestGap([
        startedAt,
        ...writes.map(({ confirmedAt }) => confirmedAt),
        stoppedAt,
      ])
      note(`${writes.length} confirmed writes; the longest pause was ${Math.round(pauseMs)} ms`)
      const stored = new Set(
        (await cluster.kubectl('get', 'configmaps', '--output=name')).split('\n'),
      )
      expect(writes.filter(({ name }) => !stored.has(`configmap/${name}`))).toEqual([])
      expect(new Set(writes.map(({ server }) => server)).size).toBe(servers.length)
      if (!hasQuorumToKeep) return
      expect(withoutMajority).toEqual([])
      expect(pauseMs).toBeLessThan(LONGEST_ELECTION_MS)
    },
  }
}

const longestGap = (times: readonly number[]): number =>
  Math.max(...times.map((time, index) => time - (times[index - 1] ?? time)))

function etcdListens({ address }: RealMachine): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({
      host: address,
      port: ETCD_PORT,
      signal: AbortSignal.timeout(REQUEST_MS),
    })
    socket.on('error', () => resolve(false))
    socket.on('connect', () => {
      socket.destroy()
      resolve(true)
    })
  })
}
