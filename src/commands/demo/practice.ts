/** `drover demo --keep`: the cluster after the demo, for the user to upgrade and break. */
import { whenAborted } from '../../base/abort.ts'
import { formatTime } from '../../base/clock.ts'
import type { Sandbox, SandboxOptions } from '../../sandbox/cluster.ts'
import { etcdSnapshot, snapshotDefinition } from '../../sandbox/etcd-snapshots.ts'
import { ANNOTATION_FAULT } from '../../sandbox/node-faults.ts'
import { apply } from '../../sandbox/standard-cluster.ts'
import { withController } from './controller.ts'
import { BLOCKING_WORKLOAD, ENVIRONMENT, PLANS } from './scenario.ts'
import type { DemoOptions } from './upgrade.ts'

export const NEXT_VERSION = 'v1.33.6+rke2r1'

/** A node that is down becomes NotReady after 15 s instead of 40 s. */
export const PRACTICE_CLUSTER: SandboxOptions = {
  nodeLifecycle: { graceMs: 15_000, periodMs: 1000 },
}

/** A node takes about 20 s: slow enough to intervene, and nobody waits 15 minutes for a failure. */
const SETTINGS = {
  ...ENVIRONMENT,
  DROVER_VERIFY_MIN_READY: '10s',
  DROVER_VERIFY_TIMEOUT: '1m',
  SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '1',
}
const SLOWER_RESTART_MS = 5000
const SNAPSHOT_AGE_MS = 3_600_000

const scale = (replicas: number): string =>
  `kubectl scale deployment ${BLOCKING_WORKLOAD} --replicas=${replicas}`
const breakNode = (node: string, fault: string): string =>
  `kubectl annotate node ${node} ${ANNOTATION_FAULT}=${fault}`
const repair = (node: string): string => `kubectl annotate node ${node} ${ANNOTATION_FAULT}-`

const EXERCISES: Readonly<Record<string, readonly string[]>> = {
  'Start an upgrade. It takes about 3 minutes. Once it runs, Ctrl-C gives you the prompt back:': [
    `drover check --to ${NEXT_VERSION}`,
    `drover upgrade --to ${NEXT_VERSION}`,
  ],
  'While the servers are upgraded, cause trouble. "drover status" shows what happens:': [
    `drover pause ${PLANS.agent}`,
    'drover hold agent-1',
    `${scale(1)}    # its PodDisruptionBudget blocks a drain`,
    breakNode('agent-2', 'upgrade-fails'),
    breakNode('agent-3', 'down'),
  ],
  'Then fix one thing at a time:': [
    `drover resume ${PLANS.agent}`,
    'drover release agent-1',
    scale(2),
    repair('agent-3'),
    'drover logs agent-2    # after its upgrade has failed',
    repair('agent-2'),
    `drover retry ${PLANS.agent}`,
  ],
  'Finally, pretend that the release is bad, and undo it. This also works halfway:': [
    'drover rollback',
  ],
}

export function instructions(exportLine: string): string[] {
  return [
    '',
    'The cluster and its controller keep running until you press Ctrl-C here. In a second terminal:',
    `  ${exportLine}`,
    ...Object.entries(EXERCISES).flatMap(([title, commands]) => [
      '',
      title,
      ...commands.map((command) => `  ${command}`),
    ]),
    '',
    'To start over, upgrade to a later patch version. Here, every version has an image.',
  ]
}

/** Runs a controller until the signal aborts. @throws when the controller fails */
export async function practice(
  options: Pick<DemoOptions, 'sandbox' | 'outside' | 'signal'>,
): Promise<void> {
  slowDown(options.sandbox)
  await listSnapshot(options.sandbox)
  await withController(options, SETTINGS, async (_, controller) => {
    const ending = await Promise.race([controller.done, whenAborted(options.signal)])
    if (typeof ending === 'object') throw ending.error
  })
}

function slowDown({ machines }: Sandbox): void {
  for (const { trouble } of machines.values()) trouble.kubeletStartMs = SLOWER_RESTART_MS
}

/** A rollback needs a recent etcd snapshot, which RKE2 takes twice a day. */
async function listSnapshot(sandbox: Sandbox): Promise<void> {
  const takenAt = formatTime(sandbox.clock.wall() - SNAPSHOT_AGE_MS)
  const snapshot = etcdSnapshot('etcd-snapshot-server-1', takenAt)
  for (const object of [snapshotDefinition, snapshot]) await apply(sandbox, object)
}
