/** A bad release can leave servers NotReady while etcd is healthy. When do they count for quorum? */
import { describe, expect, test } from '@jest/globals'
import { OPERATIONS } from '../../../../src/api/plan/operations.ts'
import type { Work } from '../../../../src/api/state/record.ts'
import { parseRollbackRequest } from '../../../../src/api/state/rollback-request.ts'
import { requireEtcdQuorum } from '../../../../src/rollout/guards/quorum.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import type { NodeView, StaticPodView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import {
  aPlan,
  aRecord,
  aServer,
  aWork,
  aWorld,
  NEW,
  OLD,
  settings,
  staticPodsOf,
} from '../../../support/rollout/build.ts'

const STARTED = '2026-03-02T11:00:00Z'

interface Given {
  readonly isRollback?: boolean
  readonly supervise?: 'Auto' | 'Off'
  readonly image?: string
  /** The server whose turn it is. */
  readonly s0?: Partial<NodeView>
  /** What the claim of s0 has recorded. */
  readonly supervision?: Work['supervision']
  /** By default NotReady, with a running etcd. The third member, s2, is Ready. */
  readonly s1?: Partial<NodeView>
  readonly changePods?: (pods: readonly StaticPodView[]) => readonly StaticPodView[]
}

function blockerOf({
  isRollback = true,
  supervise = 'Auto',
  image = 'rancher/rke2-upgrade',
  supervision,
  changePods = (pods) => pods,
  ...given
}: Given) {
  const plan = aPlan('p', { version: OLD, upgrade: { image } })
  const record = supervision && aRecord('s0', { work: aWork(plan, { supervision }) })
  const node = aServer('s0', { kubeletVersion: NEW, record, ...given.s0 })
  const nodes = [
    node,
    aServer('s1', { kubeletVersion: NEW, ready: 'False', ...given.s1 }),
    aServer('s2', { kubeletVersion: NEW }),
  ]
  const pods = nodes.flatMap(staticPodsOf).map((pod) => ({ ...pod, startedAt: STARTED }))
  const reconcile = createReconcile(
    aWorld({
      plans: [plan],
      nodes,
      staticPods: changePods(pods),
      settings: { ...settings, supervise, superviseImage: 'drover' },
    }),
  )
  readPlans(reconcile)
  const rollout = reconcile.rollouts.get(plan.key)
  if (rollout === undefined) throw new Error('no rollout')
  const rollingBack = isRollback ? parseRollbackRequest(`${NEW}>${OLD}`) : undefined
  const operation = isRollback ? OPERATIONS.rollback : OPERATIONS.upgrade
  return requireEtcdQuorum({ ...rollout, operation, rollingBack }, node, reconcile)
}

const without = (name: string) => (pods: readonly StaticPodView[]) =>
  pods.filter((pod) => pod.name !== name)

describe('a member that is not Ready counts in a supervised rollback', () => {
  test.each<[string, Given]>([
    ['if its etcd runs', {}],
    ['even if its API server is missing', { changePods: without('kube-apiserver-s1') }],
    ['on K3s, which has no etcd pod', { s1: { kubeletVersion: 'v1.33.4+k3s1' } }],
  ])('%s', (_when, given) => {
    expect(blockerOf(given)).toBeUndefined()
  })
})

describe('a member that is not Ready is unhealthy', () => {
  test.each<[string, Given]>([
    ['outside a rollback', { isRollback: false }],
    ['if it is silent', { s1: { ready: 'Unknown' } }],
    ['if its etcd pod is missing', { changePods: without('etcd-s1') }],
    [
      'if its etcd does not run',
      { changePods: (pods) => pods.map((pod) => ({ ...pod, startedAt: '' })) },
    ],
  ])('%s', (_when, given) => {
    expect(blockerOf(given)?.message).toBe(
      'upgrading s0 would break etcd quorum: 1 of 3 members would remain healthy (2 required); unhealthy: s1',
    )
  })
})

describe('a rollback that needs such a member', () => {
  const supervised = { state: 'Supervised', at: STARTED, image: 'drover' } as const
  const unsupervised = {
    state: 'Unsupervised',
    at: STARTED,
    reason: 'ImageUnknown',
    message: '',
  } as const

  test.each<[string, Given]>([
    ["the Plan names Drover's own image", { supervise: 'Off', image: 'drover-rke2-upgrade' }],
    [
      'the claim is supervised, whatever the setting is now',
      { supervise: 'Off', supervision: supervised },
    ],
  ])('continues if the payload will ask etcd itself: %s', (_why, given) => {
    expect(blockerOf(given)).toBeUndefined()
  })

  test.each<[string, Given]>([
    ['supervision is off', { supervise: 'Off' }],
    ['the claim has fallen back to it', { supervision: unsupervised }],
    [
      "Drover's image does not run on the node",
      { s0: { labels: { 'kubernetes.io/arch': 's390x' } } },
    ],
  ])('waits for an operator if the stock script will run: %s', (_why, given) => {
    expect(blockerOf(given)).toMatchObject({
      reason: 'EtcdQuorum',
      endedBy: 'person',
      message: expect.stringContaining(
        'rolling back s0 may break etcd quorum, because these members are not Ready: s1; only a supervised rollback',
      ),
    })
  })

  test('suggests a label instead of supervision if the member only claims the etcd role', () => {
    expect(blockerOf({ supervise: 'Off', s1: { unlabeledRoles: ['etcd'] } })?.message).toContain(
      'unhealthy: s1 (if it is not a member, label it node-role.kubernetes.io/etcd=false)',
    )
  })
})
