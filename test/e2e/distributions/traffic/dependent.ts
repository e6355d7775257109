/** Applications whose replacements cannot become Ready while their node is being drained. */
import { postgresPrograms } from '../postgres.ts'
import { POSTGRES_IMAGE, TRAFFIC_IMAGE } from '../prepared.ts'
import { APPLICATION_PORT, LOCAL_CLAIM, service } from './applications.ts'

/** On each machine. A pod of `shop` leaves a file here with the rows that it read at its start. */
export const UPLOADS_FOLDER = '/var/tmp'

const DATABASE_SCRIPT = `
if [ ! -d "$PGDATA" ]; then
  "$PROGRAMS/initdb" --no-sync --auth=trust --username=postgres
  echo 'host all all all trust' >>"$PGDATA/pg_hba.conf"
  echo 'create table starts (pod text)' | "$PROGRAMS/postgres" --single postgres
fi
exec "$PROGRAMS/postgres" -h 0.0.0.0 -p ${APPLICATION_PORT} -k ''`

/** Like an application that migrates its schema, it needs the database in order to start. */
const SHOP_SCRIPT = `
until "$PROGRAMS/psql" -qtA -h "$DATABASE_SERVICE_HOST" -p "$DATABASE_SERVICE_PORT" -U postgres \
  -c "insert into starts values ('$HOSTNAME')" -c 'select pod from starts' >"/data/$HOSTNAME"
do sleep 2; done
exec /application`

const PROBE = { periodSeconds: 2, timeoutSeconds: 3 }
const HTTP_PROBE = { ...PROBE, httpGet: { port: APPLICATION_PORT } }
const TCP_PROBE = { ...PROBE, tcpSocket: { port: APPLICATION_PORT } }

/** Needs a local volume that every user may write to. */
export const database = (): readonly object[] => [
  service('database'),
  coreObject('PersistentVolumeClaim', 'database', LOCAL_CLAIM),
  unprotectedPod('database', postgresPod(DATABASE_SCRIPT, 'database', TCP_PROBE)),
]

/** Two clients of the database. Their shared claim makes a drain evict one together with it. */
export function shop(): readonly object[] {
  const shared = { storageClassName: 'shared', accessModes: ['ReadWriteMany'] }
  const { resources } = LOCAL_CLAIM
  const volume = { ...shared, capacity: resources.requests, hostPath: { path: UPLOADS_FOLDER } }
  return [
    coreObject('PersistentVolume', 'uploads', volume),
    coreObject('PersistentVolumeClaim', 'uploads', { ...shared, resources }),
    deployment('shop', 2, postgresPod(SHOP_SCRIPT, 'uploads', HTTP_PROBE)),
  ]
}

/** One pod that is Ready only while it holds the Lease `leader`. */
export function leader(): readonly object[] {
  const metadata = { name: 'leader' }
  const rbac = { apiVersion: 'rbac.authorization.k8s.io/v1', metadata }
  const rule = {
    apiGroups: ['coordination.k8s.io'],
    resources: ['leases'],
    verbs: ['get', 'update'],
  }
  const path = '/apis/coordination.k8s.io/v1/namespaces/default/leases/leader'
  const container = {
    name: 'main',
    image: TRAFFIC_IMAGE,
    command: ['/leader', `https://$(KUBERNETES_SERVICE_HOST)${path}`],
    env: [{ name: 'SSL_CERT_FILE', value: '/var/run/secrets/kubernetes.io/serviceaccount/ca.crt' }],
    readinessProbe: HTTP_PROBE,
  }
  return [
    { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata },
    { ...rbac, kind: 'Role', rules: [rule] },
    {
      ...rbac,
      kind: 'RoleBinding',
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'leader' },
      subjects: [{ kind: 'ServiceAccount', name: 'default', namespace: 'default' }],
    },
    deployment('leader', 1, { containers: [container] }),
  ]
}

/** A drain evicts it at once, and it is Pending until the uncordon. */
export const pinnedTo = (node: string): object =>
  unprotectedPod('pinned', {
    nodeSelector: { 'kubernetes.io/hostname': node },
    containers: [{ name: 'main', image: TRAFFIC_IMAGE }],
  })

function postgresPod(script: string, claimName: string, readinessProbe: object): object {
  const container = {
    name: 'main',
    image: POSTGRES_IMAGE,
    args: [script],
    env: [
      { name: 'PROGRAMS', value: postgresPrograms() },
      { name: 'PGDATA', value: '/data/postgres' },
      { name: 'PGCONNECT_TIMEOUT', value: '3' },
    ],
    readinessProbe,
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  }
  const volume = { name: 'data', persistentVolumeClaim: { claimName } }
  return { containers: [container], volumes: [volume] }
}

const coreObject = (kind: string, name: string, spec: object): object => ({
  apiVersion: 'v1',
  kind,
  metadata: { name },
  spec,
})

/** Like an operator, a ReplicationController recreates a pod that Drover does not protect. */
const unprotectedPod = (app: string, spec: object): object =>
  coreObject('ReplicationController', app, { template: { metadata: { labels: { app } }, spec } })

const deployment = (app: string, replicas: number, spec: object): object => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: app },
  spec: {
    replicas,
    strategy: { rollingUpdate: { maxUnavailable: 1 } },
    selector: { matchLabels: { app } },
    template: { metadata: { labels: { app } }, spec },
  },
})
