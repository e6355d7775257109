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

/** The script exits with 0 if a failed attempt has changed the revision (klipper-helm, entry). */
const EXPECTED_REVISION = 'EXPECTED_RELEASE_REVISION'
const OTHER_REVISION = 'Current release revision 2 does not match expected revision 1'
/** The Helm controller replaces such a Job if it has completed without installing the chart. */
const CONFIG_HASH = 'CONFIG_HASH'

/** The first release of each minor version whose Jobs have the variable. */
const FIRST_RELEASES: Readonly<Record<string, readonly string[]>> = {
  [EXPECTED_REVISION]: ['v1.33.11', 'v1.34.7', 'v1.35.4', 'v1.36.0'],
  [CONFIG_HASH]: ['v1.33.13+rke2r2', 'v1.34.10', 'v1.35.7', 'v1.36.3'],
}

const isOlder = (a: string, b: string): boolean => a.localeCompare(b, 'en', { numeric: true }) < 0

function hasVariable(release: string, name: string): boolean {
  const firsts = FIRST_RELEASES[name] ?? []
  const ofMinor = firsts.find((first) => first.split('.')[1] === release.split('.')[1])
  return !isOlder(release, ofMinor ?? firsts.at(-1) ?? '')
}

export function startBundledChart(context: ControllerContext): void {
  const { client, jobs, pods } = context
  const releases = new Map<string, string>()
  let wanted = ''
  /** The UID of the Job whose pod left the release failed. */
  let unsuccessful: string | undefined
  const needsRepeat = ({ metadata, status }: Job): boolean =>
    metadata?.uid === unsuccessful &&
    status?.completionTime !== undefined &&
    hasVariable(wanted, CONFIG_HASH)
  const queue = context.queue('helm', async () => {
    const job = jobs.get(`${NAMESPACE}/${JOB}`)
    const isCurrent = job?.spec?.template.spec?.containers[0]?.args?.[0] === wanted
    if (isCurrent && !needsRepeat(job)) return undefined
    if (job !== undefined) await client.remove(JOBS, job, { propagation: 'Background' })
    const answer = await client.create<Job>(JOBS, jobOf(wanted))
    if (answer.is === 'Failed') throw new Error(answer.message)
    jobs.learn(answer.object)
    return undefined
  })
  jobs.onChange(({ after }) => {
    if (after !== undefined && needsRepeat(after)) queue.add(JOB)
  })
  pods.onChange(({ before, after }) => {
    if (after?.status?.containerStatuses?.[0]?.state?.terminated?.message === OTHER_REVISION)
      unsuccessful = after.metadata.ownerReferences?.[0]?.uid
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
  const env = [
    { name: EXPECTED_REVISION, value: '1' },
    { name: CONFIG_HASH, value: release },
  ].filter(({ name }) => hasVariable(release, name))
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
          containers: [{ name: 'helm', image: `${HELM_IMAGE}:v0.9.14`, args: [release], env }],
        },
      },
    },
  }
}

/** Takes the chart's release as its argument. */
export function helmProgram(badReleases: ReadonlyMap<string, BadRelease>): ImageProgram {
  let lastRejectedPod: string | undefined
  return async (pod, machine, { args: [release = ''], env, clock, killed, leaveMessage }) => {
    await clock.sleep(HELM_MS, killed)
    const [required = '', running = ''] = [release, machine.running].map(
      (version) => version.split('+')[0],
    )
    if (!machine.controlPlaneUp) throw new Error('the API server is unreachable')
    if (EXPECTED_REVISION in env && pod.metadata.uid === lastRejectedPod) {
      leaveMessage(OTHER_REVISION)
      return 0
    }
    if (isOlder(running, required))
      throw new Error(`the chart requires Kubernetes ${required}, but the server has ${running}`)
    if (badReleases.get(release) === 'chart') throw new Error('the chart cannot be rendered')
    if (badReleases.get(release) !== 'rejectedChart') return 0
    lastRejectedPod = pod.metadata.uid
    throw new Error('UPGRADE FAILED: the API server rejected an object')
  }
}
