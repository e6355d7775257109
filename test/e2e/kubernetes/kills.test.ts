/**
 * The controller is killed between a write and its response, repeatedly and for every kind of
 * write.
 */
import { afterEach, describe, expect } from '@jest/globals'
import { agentPlan, type Cluster, type Controller, NAMESPACE, startCluster } from './cluster.ts'
import { endsWell, limited } from './ending.ts'
import { testNeeding } from './needs.ts'
import { type Asked, isWrite, type Proxy, startProxy } from './proxy.ts'
import { type SeenPlan, slotsOf } from '../../simulation/checkers/seen.ts'

const test = testNeeding('audit-log')

const AGENTS = 100
const CONCURRENCY = 10
const KILLS = 50
/**
 * Each controller makes at least this many writes. A rollout has about nine for each node, and must
 * not end before the kills do.
 */
const WRITES_BETWEEN = 4
/**
 * If no write of the wanted kind has come after this many, the controller is killed at any other.
 */
const PATIENCE = 12
/** How often each kind of write must be interrupted. */
const EACH = 2
const LEASE = `/apis/coordination.k8s.io/v1/namespaces/${NAMESPACE}/leases/system-upgrade-controller`

let cluster: Cluster | undefined
let proxy: Proxy | undefined

afterEach(async () => {
  await cluster?.stop()
  await proxy?.close()
  cluster = undefined
})

type Kind =
  /** Also when the same write releases slots. */
  | 'claim'
  | 'release'
  | 'cordon'
  | 'mark start'
  | 'done'
  | 'create Job'
  | 'start Job'
  | 'other Job write'
  | 'create pod'
  | 'delete pod'

const WANTED = [
  'claim',
  'cordon',
  'create Job',
  'mark start',
  'start Job',
  'done',
  'other Job write',
  'create pod',
  'delete pod',
] as const satisfies readonly Kind[]

describe('a controller that is killed between request and answer', () => {
  test(`${KILLS} times over ${AGENTS} nodes: limits hold, each node is upgraded once, nothing is left`, async () => {
    cluster = await startCluster({
      agents: AGENTS,
      audit: 'Request',
      heartbeatMs: 5000,
      nodeGraceSeconds: 60,
    })
    const { api, plane } = cluster
    proxy = await startProxy(plane)
    const kills: (Kind | undefined)[] = []
    let controller: Controller | undefined
    let dead = 0
    /** Writes of this controller. Undefined when it is not to be killed. */
    let writes: number | undefined
    const kindOf = kinds()

    proxy.decide((asked) => {
      if (!isWrite(asked)) return { is: 'passed' }
      const kind = kindOf(asked)
      if (writes === undefined) return { is: 'passed' }
      writes += 1
      // First the kinds that were not interrupted often enough, then all in turn.
      const rare = WANTED.filter((one) => kills.filter((other) => other === one).length < EACH)
      const wanted =
        rare.length > 0
          ? rare.some((one) => one === kind)
          : kind === WANTED[kills.length % WANTED.length]
      if (writes < WRITES_BETWEEN || (!wanted && writes < PATIENCE)) return { is: 'passed' }
      writes = undefined
      kills.push(kind)
      return { is: 'swallowed', answered: () => void controller?.kill().then(() => (dead += 1)) }
    })

    await cluster.apply(agentPlan({ concurrency: CONCURRENCY }))
    while (dead < KILLS) {
      const before = dead
      writes = 0
      controller = await cluster.controller({ server: proxy.url, env: limited(CONCURRENCY) })
      await cluster.until(`controller ${before} is killed`, async () => dead > before)
      // A killed controller cannot release its Lease. This saves waiting until it expires.
      await api.mergePatch(LEASE, { spec: { holderIdentity: '' } })
    }
    await cluster.controller({ server: proxy.url, env: limited(CONCURRENCY) })
    await endsWell(cluster, { agents: AGENTS, concurrency: CONCURRENCY, seconds: 600 })
    for (const kind of WANTED) {
      const times = kills.filter((one) => one === kind).length
      expect({ kind, times, enough: times >= EACH }).toEqual({ kind, times, enough: true })
    }
  }, 1_200_000)
})

/**
 * Returns a function that tells what a write is for. It compares the slots with those of earlier
 * writes to distinguish claims from releases.
 */
function kinds(): (asked: Asked) => Kind | undefined {
  let applying: readonly string[] = []
  return ({ method, path, body }) => {
    const json = JSON.parse(body === '' ? '{}' : body) as Body
    if (/\/plans\/[^/]+\/status/.test(path)) {
      const before = applying
      applying = json.status?.applying === undefined ? before : slotsOf(json)
      if (applying.some((name) => !before.includes(name))) return 'claim'
      return before.some((name) => !applying.includes(name)) ? 'release' : undefined
    }
    if (/\/nodes\//.test(path)) {
      if (json.spec?.unschedulable === true) return 'cordon'
      return Object.keys(json.metadata?.labels ?? {}).some((key) =>
        key.startsWith('plan.upgrade.cattle.io/'),
      )
        ? 'done'
        : 'mark start'
    }
    if (/\/jobs/.test(path))
      return method === 'POST'
        ? 'create Job'
        : json.spec?.parallelism === 1
          ? 'start Job'
          : 'other Job write'
    if (/\/pods/.test(path)) return method === 'POST' ? 'create pod' : 'delete pod'
    return undefined
  }
}

interface Body extends Pick<SeenPlan, 'status'> {
  readonly metadata?: { readonly labels?: Readonly<Record<string, unknown>> }
  readonly spec?: { readonly unschedulable?: boolean | null; readonly parallelism?: number }
}
