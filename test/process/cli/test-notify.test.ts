/** `drover test-notify` as its own process. The test answers in place of the controller. */
import { expect, test } from '@jest/globals'
import { ANNOTATION_TEST_NOTIFICATION, policiesPath } from '../../../src/api/names.ts'
import { policyCRD } from '../../../src/api/policy/crd-policy.ts'
import { NAMESPACE, staticCluster, TIMEOUT_MS } from '../../support/cli/static-cluster.ts'
import { until } from '../../support/kube/servers.ts'
import { rolloutPolicy } from '../../support/policy.ts'

const cluster = staticCluster()

const ACCEPTED = { field: 'spec.notify[0]', format: 'Teams', result: 'Accepted', message: '' }

async function runWith(webhooks: readonly object[], plans: readonly string[], ...args: string[]) {
  await cluster.add(policyCRD)
  await cluster.add(
    rolloutPolicy(
      { planNames: ['p'], notify: [{ url: 'https://hooks.example/secret-token' }] },
      'told',
    ),
  )
  const ended = cluster.drover('test-notify', ...args)
  const request = () =>
    cluster.sandbox().server.peek('rolloutpolicies.drover.io', 'told', NAMESPACE)?.metadata
      .annotations?.[ANNOTATION_TEST_NOTIFICATION]
  await until(() => request() !== undefined, 'the request')
  await cluster.patch(`${policiesPath(NAMESPACE)}/told/status`, {
    status: { plans, notificationTest: { request: request(), webhooks } },
  })
  return ended
}

test(
  'prints each result with what to check, and exits with 3 unless all are accepted',
  async () => {
    const { code, out, err } = await runWith(
      [
        ACCEPTED,
        {
          field: 'spec.notify[1]',
          format: 'Generic',
          result: 'Refused',
          message: 'HTTP status 400',
        },
        { field: 'spec.notify[2]', format: 'Generic', result: 'Failed', message: 'no\u001bkey' },
      ],
      [],
    )
    expect(code).toBe(3)
    expect(out.trimEnd().split('\n')).toEqual([
      'spec.notify[0] (Teams): Accepted',
      'spec.notify[1] (Generic): Refused: HTTP status 400',
      'spec.notify[2] (Generic): Failed: no key',
      expect.stringContaining('check its format'),
      expect.stringContaining('check the Secret'),
      expect.stringContaining('Check that the message appears'),
      expect.stringContaining('applies to no Plan'),
    ])
    expect(err).toContain('The Drover controller is not running')
  },
  TIMEOUT_MS,
)

test(
  'prints JSON, and exits with 0 if all are accepted',
  async () => {
    const { code, out } = await runWith([ACCEPTED], ['p'], 'told', '-o', 'json')
    expect([code, JSON.parse(out)]).toEqual([
      0,
      { policy: 'told', plans: ['p'], webhooks: [ACCEPTED] },
    ])
  },
  TIMEOUT_MS,
)
