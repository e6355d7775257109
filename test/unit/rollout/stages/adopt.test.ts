/** A node that SUC was at work on when Drover took over. */
import { describe, expect, test } from '@jest/globals'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import type {
  JobView,
  NodeView,
  ClusterState,
} from '../../../../src/rollout/reconcile/cluster-state.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { adopt, adoptableJobOn } from '../../../../src/rollout/stages/adopt.ts'
import {
  aJob,
  aNode,
  aPlan,
  aPulled,
  aRecord,
  aServer,
  aWork,
  aWorld,
  hashOf,
  type KnownPlan,
  NEW,
  NOW,
  OLD,
  settings,
} from '../../../support/rollout/build.ts'
import { inReconcile } from '../one-reconcile.ts'

const LABEL = 'plan.upgrade.cattle.io/p'
const left = (
  names: readonly string[] = ['a'],
  spec: Parameters<typeof aPlan>[1] = {},
): KnownPlan => ({
  ...aPlan('p', spec, { status: { applying: [...names] } }),
  state: { is: 'Ok', value: { v: 1, adopt: [...names] } },
})
/** The Plan's state after the nodes have been looked at. */
const forgotten = (applying: readonly string[]): KnownPlan => ({
  ...left(applying),
  state: { is: 'Ok', value: { v: 1, adopt: [] } },
})
const leftCordoned = (name: string): Partial<NodeView> => ({
  unschedulable: true,
  cordonOwner: 'suc',
  record: aRecord(name, {
    cordon: { at: '2026-03-02T11:59:00Z', plan: 'system-upgrade/p', adopted: 'suc' },
  }),
})
const HASH = hashOf(left())
const labels = {
  'upgrade.cattle.io/controller': settings.name,
  'upgrade.cattle.io/plan': 'p',
  'upgrade.cattle.io/node': 'a',
  [LABEL]: HASH,
}

interface Given {
  readonly view?: KnownPlan
  readonly node?: Partial<NodeView>
  readonly others?: readonly NodeView[]
  readonly job?: Partial<JobView>
  readonly since?: ClusterState['timers']
}

function passOf({ view = left(), node: more = {}, others = [], job, since = new Map() }: Given) {
  const node = aNode('a', more)
  const jobs = job === undefined ? [] : [aJob('job', 'a', { labels, active: 1, ...job })]
  const pass = createReconcile(
    aWorld({ plans: [view], nodes: [node, ...others], jobs, timers: since }),
  )
  readPlans(pass)
  const rollout = pass.rollouts.get(view.key)
  if (rollout === undefined) throw new Error('no rollout')
  return { rollout, node, pass }
}

function adopted(given: Given) {
  const { rollout, node, pass } = passOf(given)
  const { slot, progress: standing } = adopt(rollout, node, pass)
  const done = pass.decision().steps.flatMap(({ actions }) => actions)
  const record = done.flatMap((action) => (action.is === 'patchNode' ? [action.record] : []))[0]
  return { slot, phase: standing?.phase, does: done.map((action) => action.is), record }
}

describe('the Job of SUC on the node', () => {
  test('is taken over, and protected from SUC while it runs', () => {
    expect(adopted({ job: {} })).toMatchObject({
      slot: 'keep',
      phase: 'Upgrading',
      does: ['shieldJob', 'patchNode', 'event'],
      record: {
        work: { adopted: true, jobUID: 'uid-job', hash: HASH, startedAt: '2026-03-02T12:00:00Z' },
      },
    })
    expect(adopted({ job: { complete: true } }).does).toEqual(['patchNode', 'event'])
    expect(adopted({ job: { parallelism: 0 } }).does).toEqual(['shieldJob', 'patchNode', 'event'])
    expect(adopted({ job: { active: 0 } }).does).toEqual(['shieldJob', 'patchNode', 'event'])
  })

  test('comes with a cordon only if SUC has made one', () => {
    const node = { unschedulable: true, cordonOwner: 'kubectl' }
    const cordonOf = (given: Given) => adopted({ job: {}, ...given }).record!.cordon
    expect(cordonOf({ node })).toMatchObject({ adopted: 'kubectl' })
    expect(cordonOf({})).toBeUndefined()
    expect(cordonOf({ node, view: left(['a'], { cordon: false }) })).toBeUndefined()
    expect(cordonOf({ node, view: forgotten(['a']) })).toBeUndefined()
  })

  test.each([
    [OLD, 'endJob'],
    [NEW, 'shieldJob'],
  ])('is replaced only while it must wait: with a server at %s, %s', (kubeletVersion, action) => {
    const prepare = { image: 'rancher/rke2-upgrade', args: ['prepare', 'servers'] }
    const setup = {
      plan: aPlan('p', { prepare }),
      plans: [aPlan('servers')],
      nodes: [aNode('a'), aServer('s', { kubeletVersion })],
      jobs: [aJob('job', 'a', { labels, active: 1 })],
      pods: [aPulled('pod', 'a', { jobUID: 'uid-job', phase: 'Pending', prepares: true })],
    }
    const { does } = inReconcile(setup, (rollout, reconcile, node) =>
      adopt(rollout, node, reconcile),
    )
    expect(does[0]).toBe(action)
  })

  test('is removed if it never began', () => {
    expect(adopted({ job: { parallelism: 0, active: 0 } })).toMatchObject({
      slot: 'release',
      does: ['deleteJob'],
    })
    expect(adopted({ job: { parallelism: 0, active: 0, deleting: true } })).toMatchObject({
      slot: 'release',
      does: [],
    })
  })

  test('for an older hash is judged by that hash and its version, while it is active', () => {
    const older = { ...labels, [LABEL]: 'older', 'upgrade.cattle.io/version': 'v1.33.2-rke2r1' }
    expect(adopted({ job: { labels: older } }).record?.work).toMatchObject({
      hash: 'older',
      target: 'v1.33.2-rke2r1',
      kubernetes: true,
    })
    expect(adopted({ job: { labels: older, complete: true } }).record).toBeUndefined()
  })

  test.each<[string, Partial<JobView>]>([
    ['Drover', { attempt: 'uid-p/1/' }],
    ['another namespace', { namespace: 'other' }],
    ['another controller', { labels: { ...labels, 'upgrade.cattle.io/controller': 'other' } }],
    ['another Plan', { labels: { ...labels, 'upgrade.cattle.io/plan': 'q' } }],
    ['another node', { labels: { ...labels, 'upgrade.cattle.io/node': 'b' } }],
  ])('is not one of %s', (_whose, job) => {
    const found = (given: Given) => {
      const { rollout, pass } = passOf(given)
      return adoptableJobOn(rollout, 'a', pass)?.name
    }
    expect([found({ job: {} }), found({ job })]).toEqual(['job', undefined])
    expect(
      found({ job: {}, node: { record: aRecord('a', { work: aWork(left()) }) } }),
    ).toBeUndefined()
  })
})

describe('without a Job', () => {
  test('a node at the target is verified', () => {
    expect(adopted({ node: { kubeletVersion: NEW } })).toMatchObject({
      phase: 'Upgrading',
      record: { work: { adopted: true, jobUID: 'none' } },
    })
  })

  test('the cordon becomes ours, with the name of its owner, if the Plan cordons', () => {
    const node = { unschedulable: true, cordonOwner: 'suc' }
    const cordon = { plan: 'system-upgrade/p', adopted: 'suc' }
    expect(adopted({ node })).toMatchObject({
      slot: 'keep',
      phase: 'Pending',
      does: ['patchNode'],
      record: { cordon },
    })
    expect(adopted({ node, view: left(['a'], { cordon: false }) }).does).toEqual([])
    expect(adopted({ node: { ...node, kubeletVersion: NEW } }).record).toMatchObject({ cordon })
  })

  test('the cordon is taken over once, and lifted only when the Plan has forgotten it, so that a later one is not taken for it', () => {
    expect(adopted({ node: leftCordoned('a') })).toMatchObject({ slot: 'keep', does: [] })
    expect(adopted({ node: leftCordoned('a'), view: forgotten(['a']) }).slot).toBe('again')
    const later = { unschedulable: true, cordonOwner: 'kubectl-cordon' }
    expect(adopted({ node: later, view: forgotten(['a']) })).toMatchObject({
      slot: 'release',
      does: [],
    })
  })

  test('the first cordoned node is finished first, and the others wait for their turn', () => {
    const slotOf = (
      applying: readonly string[],
      more: Partial<NodeView> = {},
      others: readonly NodeView[] = [],
    ) =>
      adopted({ view: forgotten(applying), node: { ...leftCordoned('a'), ...more }, others }).slot
    expect(slotOf(['a'])).toBe('again')
    expect(slotOf(['a', 'b'], {}, [aNode('b', leftCordoned('b'))])).toBe('again')
    expect(slotOf(['0', 'a'], {}, [aNode('0', leftCordoned('0'))])).toBe('release')
    expect(slotOf(['0', 'a'], {}, [aNode('0')])).toBe('again')
    expect(slotOf(['a'], { labels: { [LABEL]: 'disabled' } })).toBe('release')
    const blockedFor = (ms: number) => {
      const since = new Map([
        [`blocked uid-p/${HASH}/uid-a`, { wall: NOW.wall - ms, mono: NOW.mono - ms }],
      ])
      return adopted({
        view: forgotten(['a']),
        node: { ...leftCordoned('a'), ready: 'False' },
        since,
      }).slot
    }
    expect([blockedFor(299_999), blockedFor(300_000)]).toEqual(['again', 'release'])
    expect(adopted({}).slot).toBe('release')
  })

  test('nothing is decided while the version is unknown', () => {
    expect(
      adopted({ view: left(['a'], { version: '', channel: 'https://c.example' }) }),
    ).toMatchObject({
      slot: 'keep',
      phase: 'Pending',
      does: [],
    })
  })
})
