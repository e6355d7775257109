/** The probe pod and its program. */
import { UNPRIVILEGED } from '../../api/pods/bundle.ts'
import { PROBE_ROLE, type ProbeRequest } from '../../api/pods/probe.ts'
import type { Settings } from '../../base/settings.ts'
import type { Pod } from '../../kube/objects/types.ts'
import { helperPod } from '../helper-pods/runner.ts'
import type { PayloadImage } from '../reconcile/cluster-state.ts'

/**
 * Needs only Node.js, so the pod starts without unpacking a bundle. It has no dollar sign, which
 * Kubernetes would take for a variable. It avoids `dns.lookup`, which cannot be given a timeout.
 */
const PROGRAM = `const [request, resolvConf, output] = process.argv.slice(1)
const { checks, peers, tryMs } = JSON.parse(request)
const fs = require('node:fs')
const { once } = require('node:events')
const { Resolver } = require('node:dns/promises')
const { setTimeout: sleep } = require('node:timers/promises')
const TIMEOUT_MS = 2000

function setting(name) {
  const lines = fs.readFileSync(resolvConf, 'utf8').split('\\n').map((line) => line.split(' '))
  return lines.filter(([key]) => key === name).flatMap((words) => words.slice(1))
}

async function query(server) {
  const domain = setting('search').find((name) => name.startsWith('svc.')) ?? 'svc.cluster.local'
  const type = process.env.KUBERNETES_SERVICE_HOST.includes(':') ? 'AAAA' : 'A'
  const resolver = new Resolver({ timeout: TIMEOUT_MS, tries: 1 })
  resolver.setServers([server])
  await resolver.resolve('kubernetes.default.' + domain, type)
}

async function connect() {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env
  const socket = require('node:net').connect({ host, port })
  await once(socket, 'connect', { signal: AbortSignal.timeout(TIMEOUT_MS) }).finally(() => socket.destroy())
}

const attempts = {
  Start: () => {},
  Service: connect,
  DNS: () => Promise.any(setting('nameserver').map(query)),
  Peer: () => Promise.any(peers.map(query)),
}
const result = { passed: [], failed: [] }

async function run(check) {
  const deadline = performance.now() + tryMs
  do {
    try {
      await attempts[check]()
      return result.passed.push(check)
    } catch (error) {
      console.error(check + ': ' + (error.errors ?? [error.cause ?? error]).join(', '))
      await sleep(500)
    }
  } while (performance.now() < deadline)
  result.failed.push(check)
}

Promise.all(checks.map(run)).then(() => {
  fs.writeFileSync(output, JSON.stringify(result))
  process.exit(0)
})
`

/** A full node would reject a pod with requests. A quota may demand that all four are set. */
const RESOURCES = { requests: { cpu: '0', memory: '0' }, limits: { cpu: '1', memory: '128Mi' } }

interface ProbePodInput {
  readonly name: string
  readonly node: string
  readonly request: ProbeRequest
  readonly runtime: PayloadImage
  readonly settings: Pick<Settings, 'name' | 'namespace'>
}

/** `nodeName` bypasses the scheduler, and so the cordon. A rejection blocks no Plan or node. */
export function probePod({ name, node, request, runtime, settings }: ProbePodInput): Pod {
  const { image, bundle, pullPolicy, pullSecrets } = runtime
  return helperPod(PROBE_ROLE, { name }, settings, {
    nodeName: node,
    restartPolicy: 'Never',
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: 1,
    tolerations: [{ operator: 'Exists' }],
    imagePullSecrets: pullSecrets.map((secret) => ({ name: secret })),
    containers: [
      {
        name: PROBE_ROLE,
        image,
        imagePullPolicy: pullPolicy === 'Never' ? 'Never' : 'IfNotPresent',
        command: [bundle === undefined ? '/nodejs/bin/node' : 'node', '--eval', PROGRAM, '--'],
        args: [JSON.stringify(request), '/etc/resolv.conf', '/dev/termination-log'],
        resources: RESOURCES,
        securityContext: UNPRIVILEGED,
      },
    ],
  })
}
