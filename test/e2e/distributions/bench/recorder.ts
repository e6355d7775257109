/** Samples every server during a rollout, and derives what each server's restart has cost. */
import type { RealCluster } from '../cluster.ts'
import type { RealMachine } from '../machine.ts'
import { connectToApi } from '../server-api.ts'
import { etcdStateOf } from './etcd-status.ts'

/** A request does not wait for the one before it, so a lost write does not prolong a stall. */
const SAMPLE_MS = 250

/** Times are in seconds, and cover the server's cordon. */
export interface Restart {
  readonly server: string
  /** True if it led etcd when it was cordoned. */
  readonly wasLeader: boolean
  /** The longest time without a confirmed write through one of the other servers. */
  readonly writeStall: number
  /** The longest time without an answer from its member of etcd. */
  readonly etcdAbsence: number
  readonly cordoned: number
}

/** The times at which something was seen, in seconds. */
interface Samples {
  readonly server: RealMachine
  readonly written: number[]
  readonly answered: number[]
  readonly led: number[]
  readonly cordoned: number[]
}

const now = (): number => performance.now() / 1000

/** Returns a function that stops recording, and returns the restarts in their order. */
export function startRecorder({ servers, signal }: RealCluster): () => readonly Restart[] {
  const all = servers.map(
    (server): Samples => ({ server, written: [], answered: [], led: [], cordoned: [] }),
  )
  const timers = all.map(({ server, written, answered, led }) => {
    const api = connectToApi(server, signal)
    async function write(): Promise<void> {
      if (await api.createConfigMap(`write-${server.name}-${Date.now()}`)) written.push(now())
    }
    async function askEtcd(): Promise<void> {
      const state = await etcdStateOf(server)
      if (state !== 'Absent') answered.push(now())
      if (state === 'Leads') led.push(now())
    }
    async function readCordons(): Promise<void> {
      const names = (await api.cordonedNodes()) ?? []
      for (const samples of all)
        if (names.includes(samples.server.name)) samples.cordoned.push(now())
    }
    return setInterval(() => void Promise.all([write(), askEtcd(), readCordons()]), SAMPLE_MS)
  })
  const stop = (): void => timers.forEach(clearInterval)
  signal.addEventListener('abort', stop)
  return () => {
    stop()
    return all
      .toSorted((a, b) => Math.min(...a.cordoned) - Math.min(...b.cordoned))
      .map((own) => restartOf(own, all))
  }
}

function restartOf(own: Samples, all: readonly Samples[]): Restart {
  const [from, to] = [own.cordoned.at(0), own.cordoned.at(-1)]
  if (from === undefined || to === undefined)
    throw new Error(`${own.server.name} was never seen cordoned.`)
  const longestGap = (times: readonly number[]): number => {
    const within = [from, ...times.filter((time) => time > from && time < to), to]
    return Math.max(...within.map((time, index) => time - (within[index - 1] ?? time)))
  }
  const lastLed = ({ led }: Samples): number => led.findLast((time) => time <= from) ?? 0
  const others = all.filter((samples) => samples !== own)
  return {
    server: own.server.name,
    wasLeader: others.every((other) => lastLed(other) < lastLed(own)),
    writeStall: Math.max(...others.map(({ written }) => longestGap(written))),
    etcdAbsence: longestGap(own.answered),
    cordoned: to - from,
  }
}
