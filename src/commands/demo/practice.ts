/** `drover demo --keep`: the cluster after the demo, for the user to upgrade and break. */
import { whenAborted } from '../../base/abort.ts'
import { formatTime } from '../../base/clock.ts'
import { SIMULATED_CHANNELS_PATH } from '../../cli/simulated-channels.ts'
import type { Sandbox, SandboxOptions } from '../../sandbox/cluster.ts'
import { etcdSnapshot, snapshotDefinition } from '../../sandbox/etcd-snapshots.ts'
import { ANNOTATION_FAULT } from '../../sandbox/node-faults.ts'
import { apply } from '../../sandbox/standard-cluster.ts'
import { withController } from '../sandbox/controller.ts'
import { type DroverPodOptions, runDroverPods } from '../sandbox/drover-pods.ts'
import { payloadProgramWith } from '../sandbox/payload.ts'
import {
  DEMO_MINOR,
  DROVER_IMAGE,
  ENVIRONMENT,
  NEXT_VERSION,
  PLANS,
  SHORT_WAITS,
} from './scenario.ts'
import type { DemoOptions } from './upgrade.ts'

const CHANNELS = { stable: NEXT_VERSION, latest: NEXT_VERSION, [DEMO_MINOR]: NEXT_VERSION }

/** A node that is down becomes NotReady after 15 s instead of 40 s. */
export const PRACTICE_CLUSTER: SandboxOptions = {
  nodeLifecycle: { graceMs: 15_000, periodMs: 1000 },
}

/** A node takes about 20 s: slow enough to intervene, and nobody waits 15 minutes for a failure. */
const SETTINGS = {
  ...SHORT_WAITS.controller,
  DROVER_VERIFY_MIN_READY: '10s',
  DROVER_VERIFY_TIMEOUT: '1m',
  SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '1',
}
const PAYLOAD_SETTINGS = { ...SHORT_WAITS.payload, DROVER_PAYLOAD_DOWN: '10s' }
const SLOWER_RESTART_MS = 5000
const SNAPSHOT_AGE_MS = 3_600_000

const setBudget = (maxUnavailable: number): string =>
  `kubectl patch pdb shop -p '${JSON.stringify({ spec: { maxUnavailable } })}'`
const breakNode = (node: string, fault: string): string =>
  `kubectl annotate node ${node} ${ANNOTATION_FAULT}=${fault}`
const repair = (node: string): string => `kubectl annotate node ${node} ${ANNOTATION_FAULT}-`

const EXERCISES: Readonly<Record<string, readonly string[]>> = {
  'Start an upgrade of about 3 minutes. Once it runs, Ctrl-C returns to the prompt:': [
    'drover check --to stable',
    'drover install',
    'drover upgrade --to stable',
  ],
  'While the servers are upgraded, cause trouble. "drover status" shows it:': [
    `drover pause ${PLANS.agent}`,
    'drover hold agent-1',
    `${setBudget(0)}    # blocks a drain`,
    breakNode('agent-2', 'upgrade-fails'),
    breakNode('agent-3', 'down'),
  ],
  'Then fix one thing at a time:': [
    `drover resume ${PLANS.agent}`,
    'drover release agent-1',
    setBudget(2),
    repair('agent-3'),
    'drover logs agent-2    # after its upgrade has failed',
    repair('agent-2'),
    `drover retry ${PLANS.agent}`,
  ],
  'Finally, pretend that the release is bad, and undo it. This also works halfway:': [
    'drover rollback',
    'drover history',
  ],
}

export function instructions(exportLine: string): string[] {
  return [
    '',
    'The cluster keeps running until you press Ctrl-C here.',
    ...Object.entries(EXERCISES).flatMap(([title, commands]) => [
      '',
      title,
      ...commands.map((command) => `  ${command}`),
    ]),
    '',
    'To start over, upgrade to a later patch version. Each has an image here.',
    '',
    // Last, so that it is on the screen: without it, the commands reach the user's own cluster.
    'Use a second terminal, and run this first:',
    `  ${exportLine}`,
  ]
}

type PracticeOptions = Pick<DemoOptions, 'sandbox' | 'outside' | 'readPayloadOptions' | 'signal'> &
  Pick<DroverPodOptions, 'logTo'>

/**
 * Call this before users can reach the cluster, because they may not wait for the demo's end. The
 * result starts the practice. It runs until the signal aborts, and throws if its controller fails.
 */
export function preparePractice(options: PracticeOptions): () => Promise<void> {
  const { sandbox, outside, readPayloadOptions, logTo, signal } = options
  sandbox.server.serve(SIMULATED_CHANNELS_PATH, () => CHANNELS)
  const payload = payloadProgramWith(readPayloadOptions, PAYLOAD_SETTINGS)
  const installed = new Promise<void>((onControllerStart) => {
    runDroverPods(sandbox, { outside, logTo, payload, defaults: SETTINGS, onControllerStart })
  })

  return async () => {
    slowDown(sandbox)
    await listSnapshot(sandbox)
    sandbox.programs.set(DROVER_IMAGE, payload)
    const environment = { ...ENVIRONMENT, ...SETTINGS }
    // This controller has no pod. It releases the Lease as soon as an installed one starts.
    await withController({ sandbox, outside }, environment, async (_, controller) => {
      const ending = await Promise.race([controller.done, installed, whenAborted(signal)])
      if (typeof ending === 'object') throw ending.error
    })
    await whenAborted(signal)
  }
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
