/** A client on the pod network of each node. They are a DaemonSet, so no drain interrupts them. */
import type { Service } from '../../../../src/kube/objects/types.ts'
import type { RealCluster } from '../cluster.ts'
import type { RealMachine } from '../machine.ts'
import { TRAFFIC_IMAGE } from '../prepared.ts'
import { until } from '../until.ts'
import { APPLICATION_NAMES } from './applications.ts'
import { hasFailed, type SentRequest } from './outages.ts'

const FOLDER = '/var/log/traffic'
const LOG = `${FOLDER}/requests.json`
const SERVICES = [...APPLICATION_NAMES, 'traefik']
/** Longer than the clients' timeout, after which a request is in their log. */
export const REQUEST_LOGGED_MS = 4000

export async function startClients(cluster: RealCluster): Promise<void> {
  // With addresses instead of names, a failure of DNS is not counted against an application.
  const targets = (await cluster.list<Service>('services', '--all-namespaces'))
    .filter(({ metadata }) => SERVICES.includes(metadata?.name ?? ''))
    .map(({ metadata, spec }) => `${metadata?.name}=http://${spec?.clusterIP}/`)
  await cluster.apply(daemonSet([...targets, 'dns=kubernetes.default.svc.cluster.local.']))
  await untilRequestsSucceed(cluster)
}

export async function untilRequestsSucceed({ machines }: RealCluster): Promise<void> {
  await until('all requests succeed', () => {
    const end = Date.now() - REQUEST_LOGGED_MS
    for (const machine of machines) {
      const failed = requestsFrom(machine, end - 2000, end).find(hasFailed)
      if (failed !== undefined) throw new Error(JSON.stringify(failed))
    }
  })
}

/** @throws if the client was not running until `end`, because silence would look like success */
export function requestsFrom(
  machine: RealMachine,
  start: number,
  end: number,
): readonly SentRequest[] {
  const completeLines = machine.read(LOG).split('\n').slice(0, -1)
  const requests = completeLines
    .map((text) => ({ ...(JSON.parse(text) as Omit<SentRequest, 'node'>), node: machine.name }))
    .filter(({ at }) => at >= start && at <= end)
  if (!requests.some(({ at }) => at > end - REQUEST_LOGGED_MS))
    throw new Error(`The client on ${machine.name} sends no requests.`)
  return requests
}

function daemonSet(targets: readonly string[]): object {
  const labels = { app: 'client' }
  const container = {
    name: 'client',
    image: TRAFFIC_IMAGE,
    command: ['/client', LOG, ...targets],
    env: [{ name: 'GOMAXPROCS', value: '1' }],
    resources: { requests: { cpu: '100m' } },
    volumeMounts: [{ name: 'log', mountPath: FOLDER }],
  }
  const volume = { name: 'log', hostPath: { path: FOLDER, type: 'DirectoryOrCreate' } }
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'client' },
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [container], volumes: [volume] } },
    },
  }
}
