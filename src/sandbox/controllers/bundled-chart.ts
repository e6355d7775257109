/**
 * One of RKE2's bootstrap charts, such as a CNI. A server that starts another release replaces the
 * chart's Job. Its pod runs on any server that is not cordoned, asks that server's own API server,
 * and restarts in place until that has the chart's Kubernetes version. Sources: rke2,
 * charts/build-chart.sh; helm-controller, pkg/controllers/chart/chart.go.
 */
import type { Job, Pod } from '../../kube/objects/types.ts'
import { JOBS } from '../kinds.ts'
import type { BadRelease, ImageProgram } from '../machines/model.ts'
import type { ControllerContext } from './context.ts'

export const HELM_IMAGE = 'rancher/klipper-helm'

const CHART = 'rke2-flannel'
const NAMESPACE = 'kube-system'
const JOB = `helm-install-${CHART}`
const CONTROL_PLANE = 'node-role.kubernetes.io/control-plane'
const HELM_MS = 2000

export function startBundledChart(context: ControllerContext): void {
  const { client, jobs, pods } = context
  const releases = new Map<string, string>()
  let wanted = ''
  const queue = context.queue('helm', async () => {
    const job = jobs.get(`${NAMESPACE}/${JOB}`)
    if (job?.spec?.template.spec?.containers[0]?.args?.[0] === wanted) return undefined
    if (job !== undefined) await client.remove(JOBS, job, { propagation: 'Background' })
    const answer = await client.create<Job>(JOBS, jobOf(wanted))
    if (!answer.ok) throw new Error(answer.message)
    jobs.learn(answer.object)
    return undefined
  })
  pods.onChange(({ before, after }) => {
    const release = before === undefined && after !== undefined ? releaseOf(after) : undefined
    if (release === undefined) return
    const server = after?.spec?.nodeName ?? ''
    const earlier = releases.get(server) ?? release
    releases.set(server, release)
    if (earlier === release) return
    wanted = release
    queue.add(JOB)
  })
}

/** Assumes that a server applies its manifests when it replaces its scheduler. */
function releaseOf({ metadata, spec }: Pod): string | undefined {
  if (metadata?.labels?.['component'] !== 'kube-scheduler') return undefined
  return /v[\d.]+-rke2r\d+/.exec(spec?.containers[0]?.image ?? '')?.[0].replace('-', '+')
}

function jobOf(release: string): Job {
  const labels = { 'helmcharts.helm.cattle.io/chart': CHART }
  const tolerated = ['CriticalAddonsOnly', CONTROL_PLANE, 'node-role.kubernetes.io/etcd']
  return {
    metadata: { name: JOB, namespace: NAMESPACE, labels },
    spec: {
      backoffLimit: 1000,
      template: {
        metadata: { labels },
        spec: {
          restartPolicy: 'OnFailure',
          hostNetwork: true,
          nodeSelector: { [CONTROL_PLANE]: 'true' },
          tolerations: tolerated.map((key) => ({ key, operator: 'Exists' })),
          containers: [{ name: 'helm', image: `${HELM_IMAGE}:v0.9.14`, args: [release] }],
        },
      },
    },
  }
}

/** Takes the chart's release as its argument. */
export const helmProgram =
  (badReleases: ReadonlyMap<string, BadRelease>): ImageProgram =>
  async (_pod, machine, { args: [release = ''], clock, killed }) => {
    await clock.sleep(HELM_MS, killed)
    const [required = '', running = ''] = [release, machine.running].map(
      (version) => version.split('+')[0],
    )
    if (!machine.controlPlaneUp) throw new Error('the API server is unreachable')
    if (running.localeCompare(required, 'en', { numeric: true }) < 0)
      throw new Error(`the chart requires Kubernetes ${required}, but the server has ${running}`)
    if (badReleases.get(release) === 'chart') throw new Error('the chart cannot be rendered')
    return 0
  }
