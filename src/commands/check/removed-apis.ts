/**
 * Finds requests for APIs that the target version no longer serves, in the stable metric
 * `apiserver_requested_deprecated_apis` (k8s.io/apiserver, pkg/endpoints/metrics/metrics.go).
 */
import { minorsBetween, type Version } from '../../api/releases/version.ts'
import { formatTime } from '../../base/clock.ts'
import type { Client } from '../../kube/client/client.ts'
import { attempt } from '../../inspect/cluster/attempt.ts'
import type { CheckOutcome, CheckProblem } from './result.ts'
import { NO_TARGET } from './versions.ts'

const MAX_METRICS_BYTES = 64 * 1024 * 1024

const SAMPLE = /^apiserver_requested_deprecated_apis\{(.*)\} 1\b/gm

export async function checkRemovedApis(
  client: Client,
  to: Version | undefined,
): Promise<CheckOutcome> {
  const read = await attempt('/metrics', client.text('/metrics', { maxBytes: MAX_METRICS_BYTES }))
  if (read.is === 'Failed') return { notChecked: read.why }
  const metrics = read.value
  // The gauge is missing until it has a sample, so other metrics must show who answered.
  if (!/^apiserver_/m.test(metrics))
    return { notChecked: 'the response from /metrics contains no metrics of an API server' }
  const started = new Date(1000 * Number(/^process_start_time_seconds (\S+)/m.exec(metrics)?.[1]))
  const since = Number.isNaN(started.getTime()) ? '' : ` at ${formatTime(started.getTime())}`
  const scope = `only the API server that answered, since its last restart${since}`
  const problems = new Map<string, CheckProblem>()
  for (const [, text = ''] of metrics.matchAll(SAMPLE)) {
    const labels = new Map([...text.matchAll(/(\w+)="([^"]*)"/g)].map(([, key, is]) => [key, is]))
    // Empty for deprecated APIs whose removal is not planned, and for custom resources.
    const [, major, minor] = /^(\d+)\.(\d+)$/.exec(labels.get('removed_release') ?? '') ?? []
    if (minor === undefined) continue
    const removal = { major: Number(major), minor: Number(minor), patch: 0 }
    const isRemoved = to !== undefined && minorsBetween(removal, to) >= 0
    const apiVersion = [labels.get('group'), labels.get('version')].filter(Boolean).join('/')
    const api = `${apiVersion} ${labels.get('resource')}`
    problems.set(api, {
      code: isRemoved ? 'RemovedAPI' : 'DeprecatedAPI',
      severity: isRemoved ? 'error' : 'info',
      message: `a client has requested ${api}, which v${major}.${minor} removes`,
      fix: `Migrate the client; the audit log marks its requests with k8s.io/removed-release. Ignore clients that watch every API, such as the garbage collector. This check covers ${scope}, and only a restart clears the finding.`,
    })
  }
  return {
    problems: [...problems.values()],
    passed: `no requests for APIs that ${to?.text} removes (covers ${scope})`,
    notChecked: to === undefined ? NO_TARGET : undefined,
  }
}
