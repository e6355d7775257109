/**
 * Replays the vectors that show the result of SUC's whole controller. Drover's controller runs on
 * virtual time until it writes nothing more. Nodes in the vectors have no status; here they are
 * Ready, renew their Leases and can pull any image. No Job runs.
 */
import { STATUS_CODES } from 'node:http'
import type { Json, JsonObject } from '../../../src/base/json.ts'
import { parseJson, stringifyJson } from '../../../src/base/json.ts'
import { silentLog } from '../../../src/base/log.ts'
import { noOutsideAccess } from '../../../src/base/no-outside-access.ts'
import type { Outside } from '../../../src/base/process.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { decodePlan } from '../../../src/api/plan/decode-plan.ts'
import { runController } from '../../../src/controller/run.ts'
import { parseSettings } from '../../../src/controller/setup/settings.ts'
import { virtualClock } from '../../../src/sandbox/clock.ts'
import { sucJob } from '../../support/suc-job.ts'
import { createVectorServer, type VectorServer } from './api-server.ts'
import { type Case, listAt, objectAt, textAt } from './case.ts'

const NAMESPACE = 'system-upgrade'
const NAME = 'system-upgrade-controller'
/** After all dates in the vectors. */
const STARTS = Date.UTC(2026, 7, 6, 12)
/** Longer than the longest pause of a controller that still has something to write. */
const QUIET_MS = 90_000
const LIMIT_MS = 3_600_000
const HEARTBEAT_MS = 10_000
const BASE = 'http://channels.example'
/** The version of the vectors' Plans and the one before it. */
const [OLD, NEW] = ['v1.33.3+rke2r1', 'v1.33.4+rke2r1']
/** Event reasons of SUC. Drover has others in addition. */
const SUC_EVENTS = new Set(['Validated', 'ValidateFailed', 'Resolved', 'ResolveFailed', 'Complete'])
const OUR_CONDITIONS = new Set(['Ready', 'Reconciling', 'Stalled', 'Queued'])

interface Setting {
  readonly plan: JsonObject
  readonly nodes: readonly JsonObject[]
  readonly jobs: readonly JsonObject[]
  readonly secrets?: readonly JsonObject[]
  readonly channels?: JsonObject
  readonly env?: Readonly<Record<string, string>>
}

interface Rest {
  readonly server: VectorServer
  readonly asked: boolean
  readonly status: JsonObject
  /** Events about the Plan, in the order in which they first occurred. */
  readonly events: readonly JsonObject[]
}

async function rest({
  plan,
  nodes,
  jobs,
  secrets = [],
  channels = {},
  env = {},
}: Setting): Promise<Rest> {
  const clock = virtualClock({ startWallMs: STARTS })
  const server = createVectorServer(clock)
  for (const name of ['kube-system', NAMESPACE]) server.load('namespaces', { metadata: { name } })
  server.load('plans', objectAt(parseJson(stringifyJson(plan).replaceAll('$BASE', BASE)), 'plan'))
  for (const node of nodes) server.load('nodes', node)
  for (const job of jobs) server.load('jobs', job)
  for (const secret of secrets) server.load('secrets', secret)
  const stop = new AbortController()
  const beating = Promise.all(
    nodes.map(async (node) => {
      while (!stop.signal.aborted) {
        const renewTime = new Date(clock.wall()).toISOString()
        server.load('leases', {
          metadata: { name: nameOf(node), namespace: 'kube-node-lease' },
          spec: { renewTime },
        })
        await clock.sleep(HEARTBEAT_MS, stop.signal).catch(() => undefined)
      }
    }),
  )
  let asked = false
  const outside: Outside = {
    ...noOutsideAccess,
    async get(url) {
      asked = true
      const answer = objectAt(channels[url.slice(BASE.length)] ?? { status: 404 }, 'answer')
      const status = Number(answer['status'])
      const location = answer['location']
      const statusLine = `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}`.trimEnd()
      return {
        status,
        statusLine,
        headers: typeof location === 'string' ? { location } : {},
        body: '',
      }
    },
  }
  const required = {
    SYSTEM_UPGRADE_CONTROLLER_NAME: NAME,
    SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: NAMESPACE,
  }
  const { settings } = parseSettings(
    { ...env, ...required, DROVER_SELF_CHECK: 'false', DROVER_METRICS_ADDRESS: '' },
    [],
  )
  const process = {
    name: 'drover-1',
    clock,
    random: seededRandom(1),
    transport: server.transport,
    outside,
    log: silentLog,
  }
  const ended = runController(process, settings, stop.signal)
  const idleFor = () =>
    clock.mono() - (server.writes.filter(({ resource }) => resource !== 'leases').at(-1)?.mono ?? 0)
  if ((await clock.run({ until: () => idleFor() > QUIET_MS, limitMs: LIMIT_MS })) !== 'until')
    throw new Error('it does not come to rest')
  stop.abort()
  await clock.run({ limitMs: 60_000 })
  await Promise.all([ended, beating])
  return {
    server,
    asked,
    status: statusOf(objectAt(server.all('plans')[0], 'the Plan')),
    events: eventsOf(server),
  }
}

export async function replayValidate({ input }: Case): Promise<Json> {
  const channels =
    input['channels'] === undefined ? undefined : objectAt(input['channels'], 'channels')
  const found = await rest({
    plan: objectAt(input['plan'], 'plan'),
    nodes: [],
    jobs: [],
    secrets: listAt(input['secrets']).map((secret) => objectAt(secret, 'Secret')),
    ...(channels === undefined ? {} : { channels }),
  })
  const validated = listAt(found.status['conditions'])
    .map((condition) => objectAt(condition, 'condition'))
    .find(({ type }) => type === 'Validated')
  return {
    status: found.status,
    events: found.events,
    validateError: validated?.['status'] === 'False' ? textAt(validated['message']) : null,
    ...(channels === undefined ? {} : { channelAsked: found.asked }),
  }
}

/** Whether the Job has succeeded and the node is at the target. */
export async function replayLabels({ input }: Case): Promise<Json> {
  const [plan, node] = [objectAt(input['plan'], 'plan'), objectAt(input['node'], 'node')]
  const found = await rest({ plan, nodes: [alive(node, NEW)], jobs: [completeJob(plan, node)] })
  const after = objectAt(found.server.all('nodes')[0], 'the node')
  return {
    labels: ownKeysLeft(
      objectAt(objectAt(after['metadata'], 'metadata')['labels'] ?? {}, 'labels'),
    ),
    unschedulable: objectAt(after['spec'] ?? {}, 'spec')['unschedulable'] === true,
    events: found.events,
    status: found.status,
  }
}

/** The state that a reader of the Plan sees. A node whose Job has succeeded is at the target. */
export async function replaySync({ input }: Case): Promise<Json> {
  const jobs = listAt(input['jobs']).map((job) => objectAt(job, 'Job'))
  const succeeded = (node: JsonObject): boolean =>
    jobs.some(
      ({ metadata, status }) =>
        objectAt(objectAt(metadata, 'metadata')['labels'] ?? {}, 'labels')[
          'upgrade.cattle.io/node'
        ] === nameOf(node) &&
        listAt(objectAt(status ?? {}, 'status')['conditions']).some(
          (condition) => objectAt(condition, 'condition')['type'] === 'Complete',
        ),
    )
  const { status } = await rest({
    plan: objectAt(input['plan'], 'plan'),
    nodes: listAt(input['nodes']).map((node) => {
      const given = objectAt(node, 'node')
      return alive(given, succeeded(given) ? NEW : OLD)
    }),
    jobs,
    env: Object.fromEntries(
      Object.entries(objectAt(input['settings'] ?? {}, 'settings')).map(([key, value]) => [
        key,
        textAt(value),
      ]),
    ),
  })
  return { status: seenByReaders(status) }
}

/** Latest version and hash, `applying`, and status and reason of SUC's conditions. */
export function seenByReaders(status: JsonObject): JsonObject {
  const conditions = listAt(status['conditions']).map((condition) => {
    const { message: _message, ...seen } = objectAt(condition, 'condition')
    return seen
  })
  return { ...status, conditions }
}

function alive(node: JsonObject, kubeletVersion: string): JsonObject {
  const heartbeat = new Date(STARTS).toISOString()
  return {
    ...node,
    status: {
      conditions: [{ type: 'Ready', status: 'True', lastHeartbeatTime: heartbeat }],
      nodeInfo: { kubeletVersion, bootID: 'boot-1' },
    },
  }
}

function statusOf(plan: JsonObject): JsonObject {
  const { conditions, latestVersion, latestHash, applying } = objectAt(
    plan['status'] ?? {},
    'status',
  )
  const shown = listAt(conditions)
    .map((condition) => {
      const {
        lastUpdateTime: _u,
        lastTransitionTime: _t,
        ...fields
      } = objectAt(condition, 'condition')
      return withoutZeros(fields)
    })
    .filter(({ type }) => !OUR_CONDITIONS.has(textAt(type)))
  return withoutZeros({
    conditions: shown,
    latestVersion: latestVersion ?? '',
    latestHash: latestHash ?? '',
    applying: applying ?? [],
  })
}

function eventsOf(server: VectorServer): readonly JsonObject[] {
  const about = server
    .all('events')
    .filter(
      (event) =>
        objectAt(event['involvedObject'], 'involvedObject')['kind'] === 'Plan' &&
        SUC_EVENTS.has(textAt(event['reason'])),
    )
  const events = about.map(({ type, reason, message }) => ({
    type: type ?? '',
    reason: reason ?? '',
    message: symbolic(textAt(message)),
  }))
  return events.filter(
    (event, i) => events.findIndex((other) => stringifyJson(other) === stringifyJson(event)) === i,
  )
}

const symbolic = (text: string): string => text.replaceAll(BASE, '$BASE')

/** Removes the values that Go omits when they are empty. */
function withoutZeros(object: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(object).filter(
      ([, value]) => value !== '' && !(Array.isArray(value) && value.length === 0),
    ),
  )
}

function ownKeysLeft(keys: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(keys).filter(([key]) => !key.startsWith('drover.io/')))
}

function completeJob(rawPlan: JsonObject, node: JsonObject): JsonObject {
  const decoded = decodePlan(rawPlan)
  if (decoded.is === 'Failed') throw new Error(decoded.error)
  const { settings } = parseSettings(
    {
      SYSTEM_UPGRADE_CONTROLLER_NAME: NAME,
      SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: NAMESPACE,
      SYSTEM_UPGRADE_JOB_TTL_SECONDS_AFTER_FINISH: '2147483647',
    },
    [],
  )
  const metadata = objectAt(node['metadata'], 'metadata')
  const labels = objectAt(metadata['labels'] ?? {}, 'labels') as Readonly<Record<string, string>>
  const job = sucJob(decoded.plan, { name: textAt(metadata['name']), labels }, settings)
  const complete = {
    type: 'Complete',
    status: 'True',
    reason: '',
    message: '',
    lastTransitionTime: '2026-01-01T00:00:00Z',
  }
  const made = { ...job, spec: { ...job.spec, parallelism: 1 }, status: { conditions: [complete] } }
  return objectAt(parseJson(stringifyJson(made as unknown as JsonObject)), 'the Job')
}

const nameOf = (object: JsonObject): string =>
  textAt(objectAt(object['metadata'], 'metadata')['name'])
