/** Runs the check on a sandbox, with answers of a test's choice for some paths. */
import { expect } from '@jest/globals'
import { POLICY_PATH_PREFIX } from '../../../src/api/names.ts'
import type { Request, Response } from '../../../src/base/process.ts'
import type { JsonObject } from '../../../src/base/json.ts'
import type { ClusterState } from '../../../src/rollout/reconcile/cluster-state.ts'
import { checkCluster } from '../../../src/commands/check/check.ts'
import type { CheckResult } from '../../../src/commands/check/result.ts'
import { parseTarget } from '../../../src/operate/planning/parse-target.ts'
import { withManifests } from '../../../src/inspect/rehearsal/unapplied-manifests.ts'
import { serverPlan, settingsFor, type World } from '../controller/harness.ts'

export interface Options {
  /** Adds a Plan for all nodes with this drain. */
  readonly drain?: object | false
  readonly to?: string
  /** Returns undefined to let the sandbox answer. */
  readonly answer?: (request: Request) => Response | undefined
  readonly signal?: AbortSignal
}

/** Also asserts that the check sends nothing but GET requests. */
export async function check(
  { sandbox }: Pick<World, 'sandbox'>,
  { to, drain, answer, signal = new AbortController().signal }: Options = {},
): Promise<CheckResult> {
  const own = sandbox.process('laptop', 'admin')
  const methods = new Set<string>()
  const transport: typeof own.transport = {
    async send(request, ended) {
      methods.add(request.method)
      return answer?.(request) ?? own.transport.send(request, ended)
    },
    watch: () => Promise.reject(new Error('the check must not watch')),
  }
  const plan = serverPlan({ nodeSelector: {}, ...(drain && { drain }) }) as JsonObject
  const amend = (cluster: ClusterState) => withManifests(cluster, [plan])
  const options = {
    to: to === undefined ? undefined : parseTarget(to),
    ...(drain === undefined ? {} : { amend }),
  }
  const result = await sandbox.finish(
    checkCluster({ ...own, transport }, settingsFor(), options, signal),
  )
  expect([...methods]).toEqual(['GET'])
  return result
}

/** The findings of one check, as `severity code object`. */
export const found = ({ findings }: CheckResult, name: string): string[] =>
  findings
    .filter((finding) => finding.check === name)
    .map(({ severity, code, object = '' }) => `${severity} ${code} ${object}`.trim())

export const list = (...items: readonly object[]): Response => ({
  status: 200,
  body: { metadata: {}, items } as Response['body'],
})

/** Answers the paths that end in one of the keys. */
export const answering =
  (responses: Readonly<Record<string, Response>>) =>
  ({ path }: Request): Response | undefined =>
    Object.entries(responses).find(([end]) => path.endsWith(end))?.[1]

/** Responses of a cluster whose Drover neither supervises upgrades nor protects workloads. */
export const PLAIN_INSTALLATION: Readonly<Record<string, Response>> = {
  '/leases/system-upgrade-controller': { status: 200, body: {} },
  [POLICY_PATH_PREFIX]: { status: 200, body: {} },
}
