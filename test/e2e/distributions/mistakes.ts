/** The scenario for mistakes that are made in a server's configuration while it runs. */
import { setTimeout } from 'node:timers/promises'
import { expect } from '@jest/globals'
import type { Plan } from '../../../src/api/plan/plan.ts'
import type { RealCluster } from './cluster.ts'
import { writeDocumentedPlans } from './plans.ts'
import type { RealRelease } from './releases.ts'
import { note, until } from './until.ts'

/** kubectl competes with the cluster for the processor. */
const PAUSE_MS = 2000
const CHECK_SECONDS = 180
const CORDONED = 'the node was cordoned'

export interface Mistake {
  /** Is added to config.yaml. The mistake is in its last line. */
  readonly text: string
  readonly named: string
}

const COMMON: readonly Mistake[] = [
  { text: 'tls-san:\n\t- k8s.example.test', named: 'a tab is used' },
  { text: 'kubelet-arg+:\n  - max-pod=200', named: 'does not know the flag max-pod' },
  { text: 'etcd-snapshot-retention: many', named: 'value of etcd-snapshot-retention' },
  { text: 'kube-scheduler-arg: feature-gates=NodeSwop=true', named: 'feature gate NodeSwop' },
]

const UNUSUAL_BUT_VALID = [
  'no-such-key: 1',
  'kubelet-arg+: [housekeeping_interval=10s, node-labels+=a=b]',
  'kube-apiserver-arg: [--audit-log-mode=batch, feature-gates=APIServerIdentity=true]',
].join('\n')

/** Needs one server with supervision. */
export async function refuseMistakes(
  cluster: RealCluster,
  to: RealRelease,
  more: readonly Mistake[] = [],
): Promise<void> {
  const server = cluster.machine('server-1')
  const path = `/etc/rancher/${server.distribution}/config.yaml`
  const original = server.read(path)
  const invocation = await server.invocation()
  const retry = () => cluster.drover('retry', 'server-plan', '--yes').exitsWith(0)
  const seen = new Set<string>()
  const nextOutcome = () => until('the check ends', () => newOutcome(cluster, seen), CHECK_SECONDS)
  for (const { text, named } of [...COMMON, ...more]) {
    server.write(path, `${original}${text}\n`)
    await (seen.size === 0 ? writeDocumentedPlans(cluster, to) : retry())
    const refusal = await nextOutcome()
    note(refusal)
    seen.add(refusal)
    expect(refusal).toContain(`${path}, line ${(original + text).split('\n').length}: `)
    expect(refusal).toContain(named)
    expect(await cluster.drover('status').finalOutput()).toContain(named)
  }
  const events = () => cluster.kubectl('get', 'events', '--all-namespaces')
  expect(await events()).not.toMatch(/Cordoned|NodeNotSchedulable/)
  expect(await server.invocation()).toBe(invocation)

  server.write(path, `${original}${UNUSUAL_BUT_VALID}\n`)
  await retry()
  expect(await nextOutcome()).toBe(CORDONED)
  expect(await events()).toMatch(new RegExp(`ConfigurationChanged.* started: ${path}$`, 'm'))
  expect(await cluster.drover('status').finalOutput()).toContain('the upgrade also applies')
}

async function newOutcome(
  cluster: RealCluster,
  seen: ReadonlySet<string>,
): Promise<string | false> {
  await setTimeout(PAUSE_MS)
  const plans = await cluster.list<Plan>('plans', '--namespace=system-upgrade')
  const node = await cluster.kubectl('get', 'node/server-1')
  if (node.includes('SchedulingDisabled')) return CORDONED
  const statuses = JSON.stringify(plans.map(({ status }) => status?.nodeStatuses))
  const refusal = /InvalidConfiguration: .*?(?=\. Correct)/.exec(statuses)?.[0]
  return refusal !== undefined && !seen.has(refusal) && refusal
}
