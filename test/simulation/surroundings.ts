/**
 * What policies look at outside of Drover: objects for gates, an agent that acknowledges hooks, a
 * simulated kured, and etcd snapshots.
 */
import { formatTime } from '../../src/base/clock.ts'
import { seededRandom } from '../../src/base/random.ts'
import { snapshotDefinition } from '../../src/sandbox/etcd-snapshots.ts'
import type { ApplyObject } from '../../src/sandbox/standard-cluster.ts'
import { MINUTE } from '../support/time.ts'
import { BROKEN_ADD_ON } from './add-ons.ts'
import { type HistoryWrite, took } from './checkers/fact.ts'
import type { SeenNode } from './checkers/seen.ts'
import { ACK_AFTER, ACK_BEFORE, OPS } from './policy-surroundings.ts'
import { type Action, NAMESPACE, type Scenario, type Surroundings } from './scenario.ts'
import { person, type Stage } from './stage.ts'
import { WEBHOOKS } from './webhooks.ts'

export const KURED_LOCK = 'weave.works/kured-node-lock'

const KURED_PATH = '/apis/apps/v1/namespaces/kube-system/daemonsets/kured'

const SNAPSHOTS_PATH = '/apis/k3s.cattle.io/v1/etcdsnapshotfiles'

const REQUEST = 'drover.io/hook-request'

const MERGE = 'application/merge-patch+json'

/**
 * How often an operator takes a snapshot after the calm. By a clock that is ten minutes ahead, each
 * is still younger than every `maxAge`.
 */
export const SNAPSHOT_EVERY_MS = 5 * MINUTE

export type SurroundingAction = Extract<
  Action,
  { do: 'gateRed' | 'turnGate' | 'kuredLock' | 'etcdSnapshot' }
>

/** Objects that exist before the controllers start. */
export function surroundingObjects({
  gateObjects = [],
  kured,
  snapshots,
  slack,
  brokenAddOn,
}: Surroundings): readonly ApplyObject[] {
  return [
    ...(gateObjects.length === 0
      ? []
      : [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: OPS } }]),
    ...gateObjects.map((name) => {
      const object = {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name, namespace: OPS },
        data: { state: 'green' },
      }
      return object
    }),
    ...(kured === true ? [kuredDaemonSet()] : []),
    ...(snapshots === true ? [snapshotDefinition] : []),
    ...(slack === true ? [slackSecret()] : []),
    ...(brokenAddOn === true ? [BROKEN_ADD_ON] : []),
  ]
}

export function surroundingAct(stage: Stage, action: SurroundingAction): void {
  switch (action.do) {
    case 'gateRed':
      turn(stage, action.object, 'red')
      return stage.later(action.undoAfterMs, () => turn(stage, action.object, 'green'))
    case 'turnGate':
      return turn(stage, action.object, action.state)
    case 'kuredLock':
      return lockKured(stage, action.holder, action.undoAfterMs, 20)
    case 'etcdSnapshot':
      return takeSnapshot(stage, action.usable)
  }
}

function turn(stage: Stage, name: string, state: 'red' | 'green'): void {
  person(stage, {
    method: 'PATCH',
    path: `/api/v1/namespaces/${OPS}/configmaps/${name}`,
    body: { data: { state } },
    contentType: MERGE,
  })
}

/**
 * Takes the lock as kured does: only when it is free, by compare and swap, tried again every
 * minute.
 */
function lockKured(stage: Stage, nodeID: string, forMs: number, tries: number): void {
  const seen = stage.sandbox.server.peek('daemonsets.apps', 'kured', 'kube-system')
  if (seen === undefined || tries === 0 || stage.calm()) return
  if (seen.metadata.annotations?.[KURED_LOCK] !== undefined)
    return stage.later(MINUTE, () => lockKured(stage, nodeID, forMs, tries - 1))
  const created = formatTime(stage.sandbox.clock.wall())
  const set = (value: string | null, resourceVersion?: string) =>
    person(stage, {
      method: 'PATCH',
      path: KURED_PATH,
      body: {
        metadata: {
          annotations: { [KURED_LOCK]: value },
          ...(resourceVersion === undefined ? {} : { resourceVersion }),
        },
      },
      contentType: MERGE,
    })
  set(
    JSON.stringify({ nodeID, metadata: { unschedulable: false }, created, TTL: 0 }),
    seen.metadata.resourceVersion,
  )
  const release = (): void => {
    const text = stage.sandbox.server.peek('daemonsets.apps', 'kured', 'kube-system')?.metadata
      .annotations?.[KURED_LOCK]
    if (text !== undefined && (JSON.parse(text) as { nodeID?: string }).nodeID === nodeID) set(null)
  }
  // In an outage the request that takes the lock may still be on its way.
  stage.later(forMs, () => void stage.people.last.then(release))
}

export function takeSnapshot(stage: Stage, usable: boolean): void {
  const name = `snapshot-${stage.sandbox.server.peekAll('etcdsnapshotfiles.k3s.cattle.io').length}-${Math.floor(stage.sandbox.clock.mono())}`
  person(stage, {
    method: 'POST',
    path: SNAPSHOTS_PATH,
    body: {
      apiVersion: 'k3s.cattle.io/v1',
      kind: 'ETCDSnapshotFile',
      metadata: { name },
      spec: {
        snapshotName: name,
        nodeName: stage.scenario.machines[0]?.name ?? '',
        location: `file:///snapshots/${name}`,
      },
      status: {
        creationTime: formatTime(stage.sandbox.clock.wall()),
        readyToUse: usable,
        size: usable ? '9871392' : '0',
      },
    },
  })
}

/**
 * Acknowledges the hook requests that appear on nodes: some at once, some late, and some only after
 * 12 minutes. An answer to an earlier attempt takes the place of one that was given to the present
 * attempt, which is therefore given again.
 */
export function hookAgent(stage: Stage, scenario: Scenario): (write: HistoryWrite) => void {
  const random = seededRandom(scenario.seed ^ 0x400c)
  const { hooks = false } = scenario.surroundings
  if (hooks === false) return () => undefined
  const answered = new Set<string>()
  const answer = (node: string, token: string): void => {
    const annotation = token.startsWith('before/') ? ACK_BEFORE : ACK_AFTER
    const body = { metadata: { annotations: { [annotation]: token } } }
    person(stage, { method: 'PATCH', path: `/api/v1/nodes/${node}`, body, contentType: MERGE })
  }
  return (write) => {
    if (write.ref.resource !== 'nodes' || !took(write)) return
    const node = write.after as SeenNode | undefined
    const token = node?.metadata.annotations?.[REQUEST]
    if (
      node === undefined ||
      token === undefined ||
      token === (write.before as SeenNode | undefined)?.metadata.annotations?.[REQUEST]
    )
      return
    const { name } = node.metadata
    const chance = random()
    const delayMs =
      hooks === 'soon' || chance < 0.4
        ? random() * 5_000
        : chance < 0.75
          ? random() * 4 * MINUTE
          : 12 * MINUTE
    stage.soon(delayMs, () => {
      answer(name, token)
      const present = stage.sandbox.server.peek('nodes', name)?.metadata.annotations?.[REQUEST]
      if (present !== undefined && answered.has(present)) answer(name, present)
      answered.add(token)
    })
  }
}

/** As the commands in docs/policies.md create it. */
function slackSecret(): ApplyObject {
  const object = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'slack', namespace: NAMESPACE, labels: { 'drover.io/readable': 'true' } },
    data: { url: Buffer.from(WEBHOOKS.good).toString('base64') },
  }
  return object
}

function kuredDaemonSet(): ApplyObject {
  const labels = { app: 'kured' }
  const object = {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'kured', namespace: 'kube-system' },
    spec: {
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: { containers: [{ name: 'kured', image: 'registry.example/app:1' }] },
      },
    },
  }
  return object
}
