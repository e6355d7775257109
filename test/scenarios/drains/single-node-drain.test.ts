/** Plans with `drain` where no other node could take the pods. */
import { expect } from '@jest/globals'
import type { Sandbox } from '../../../src/sandbox/cluster.ts'
import type { RequestAttributes } from '../../../src/sandbox/server/core.ts'
import { agents, story } from '../../support/controller/story.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

/**
 * A policy engine whose webhook fails closed: while its own pod does not run, no pod of another
 * namespace is admitted.
 */
const NAMESPACE = 'cattle-system'
const REFUSAL = {
  webhook: 'validate.kyverno.svc-fail',
  code: 500,
  message: 'no endpoints available for service "kyverno-svc"',
}
let sandbox: Sandbox | undefined
function admit(_user: string, { verb, resource, subresource, namespace }: RequestAttributes) {
  if (
    sandbox === undefined ||
    verb !== 'create' ||
    resource !== 'pods' ||
    subresource !== '' ||
    namespace === NAMESPACE
  )
    return undefined
  const pods = sandbox.server.peekAll('pods') as unknown as {
    metadata: { namespace: string }
    status?: { phase?: string }
  }[]
  return pods.some(
    ({ metadata, status }) => metadata.namespace === NAMESPACE && status?.phase === 'Running',
  )
    ? undefined
    : REFUSAL
}

const cluster = {
  servers: 1,
  agents: 0,
  workloads: [{ name: 'kyverno', namespace: NAMESPACE, replicas: 1 }],
}

story(
  'a single node with a webhook that fails closed is upgraded without a drain',
  { cluster, sandbox: { admit } },
  async (s) => {
    sandbox = s.sandbox
    await s.begin()
    await s.apply(agents({ nodeSelector: {}, drain: { force: true } }))
    await s.until('cordoned', () => s.cordoned('server-1'), 10 * MINUTE)
    await s.until('done', () => s.complete('agents'), 10 * MINUTE)
    await s.wait(30 * SECOND)
    expect(
      s.sandbox.history.filter(({ ref, dryRun }) => ref.subresource === 'eviction' && !dryRun),
    ).toEqual([])
    expect([s.cordons('server-1'), s.cordoned('server-1')]).toEqual([1, false])
    expect(s.events('DrainSkipped').map(({ on, type, count }) => `${on} ${type} ${count}`)).toEqual(
      ['Node/server-1 Normal 1'],
    )
  },
)
