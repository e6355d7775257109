/** Runs the Plan of `--nodes N` with a real system-upgrade-controller, for comparison. */
import { readFileSync } from 'node:fs'
import { parseCpuMs } from '../../../bench/controller-process.ts'
import type { Figure } from '../../../bench/figure.ts'
import { systemClock } from '../../../src/base/clock.ts'
import type { Lease } from '../../../src/kube/objects/types.ts'
import { auditEntries } from './audit.ts'
import { type Cluster, LEASE, NEW } from './cluster.ts'
import { ADMIN } from './control-plane.ts'
import { lastUncordonIn } from './slots.ts'

const LEAST_SPEED = 1.7
const MOST_CPU = 0.4
const SAMPLE_MS = 500

/** From SUC's manifest. */
const MANIFEST_ENV = {
  SYSTEM_UPGRADE_CONTROLLER_NAME: 'system-upgrade-controller',
  SYSTEM_UPGRADE_CONTROLLER_LEADER_ELECT: 'true',
  SYSTEM_UPGRADE_JOB_ACTIVE_DEADLINE_SECONDS: '900',
  SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '99',
}

export interface RolloutCost {
  /** From applying the Plan until the last uncordon. */
  readonly seconds: number
  /** Of the controller, during the rollout. */
  readonly cpuSeconds: number
}

interface SucRun {
  readonly program: string
  readonly plan: object
  readonly restMs: number
  readonly timeoutSeconds: number
}

export async function rollOutWithSuc(
  cluster: Cluster,
  { program, plan, restMs, timeoutSeconds }: SucRun,
): Promise<RolloutCost> {
  // SUC writes its own CRD, which Drover's account may not do.
  const { child } = await cluster.controller({ program, user: ADMIN, env: MANIFEST_ENV })
  const cpuMs = (): number => parseCpuMs(readFileSync(`/proc/${child.pid}/stat`, 'utf8'))
  await cluster.until('SUC leads', async () =>
    Boolean((await cluster.api.get<Lease>(LEASE)).spec?.holderIdentity),
  )
  await systemClock.sleep(restMs)
  const before = { cpuMs: cpuMs(), wall: Date.now() }
  await cluster.apply(plan)
  await cluster.until('SUC has upgraded all nodes', () => isFinished(cluster), timeoutSeconds)
  const cpuSeconds = (cpuMs() - before.cpuMs) / 1000
  const end = await lastUncordonIn(auditEntries(cluster.plane.auditLog))
  return { seconds: (end - before.wall) / 1000, cpuSeconds }
}

async function isFinished(cluster: Cluster): Promise<boolean> {
  await systemClock.sleep(SAMPLE_MS)
  if (!(await cluster.condition('agents', 'Complete')).startsWith('True')) return false
  return (await cluster.nodes()).every(
    ({ spec, status }) => !spec?.unschedulable && status?.nodeInfo?.kubeletVersion === NEW,
  )
}

export const costsAgainstSuc = (drover: RolloutCost, suc: RolloutCost): readonly Figure[] => [
  { name: 'time of Drover', measured: drover.seconds, unit: ' s' },
  { name: 'speed, against SUC', measured: suc.seconds / drover.seconds, unit: ' times' },
  {
    name: 'time, against SUC',
    measured: drover.seconds / suc.seconds,
    unit: ' times',
    limit: 1 / LEAST_SPEED,
  },
  {
    name: 'CPU, against SUC',
    measured: drover.cpuSeconds / suc.cpuSeconds,
    unit: ' times',
    limit: MOST_CPU,
  },
]
