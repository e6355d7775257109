import { expect, test } from '@jest/globals'
import { excusesFor } from '../../../../src/rollout/health/excuses.ts'
import { MAX_LISTED } from '../../../../src/rollout/health/record.ts'
import type { Unread } from '../../../../src/rollout/reconcile/add-ons.ts'
import { aNode, NOW } from '../../../support/rollout/build.ts'
import { MINUTE } from '../../../support/time.ts'
import { away, componentsOf, done, fault, off, play, WATCH } from './play.ts'

const STOP = { health: { onDegraded: 'Stop' } }
const DEGRADED = { ...WATCH, baseline: {}, state: 'Degraded', problems: ['Deployment/dns'] }

const refused = (except: readonly string[]): Unread => ({
  kind: 'Deployment',
  cause: 'Refused',
  why: 'forbidden',
  except,
})

test.each<[string, object, string]>([
  ['charts and workloads', { refused: 'forbidden' }, 'Unknown'],
  ['some charts or workloads', { unread: [refused(['kube-system']), refused([])] }, 'Unknown'],
  ['workloads outside kube-system', { unread: [refused(['kube-system'])] }, 'Healthy'],
])('it says once that %s are not checked', (what, report, state) => {
  const { status, events, planState } = play({ minutes: 2, report: () => report })
  expect(planState.health?.refused).toBe(true)
  expect(status.health).toMatchObject({ state, message: expect.stringMatching(`^${what}`) })
  expect(events.filter((reason) => reason === 'HealthNotChecked')).toHaveLength(1)
})

test('a Plan that only reports says so if it never gets a first read', () => {
  const { events } = play({
    minutes: 6,
    pulled: true,
    health: null,
    nodes: () => [aNode('a')],
    faults: () => undefined,
  })
  expect(events).toContain('HealthNotChecked')
})

test('a read that fails does not make an unknown health known', () => {
  const health = { ...WATCH, baseline: {}, state: 'Unknown' }
  expect(play({ minutes: 1, health, faults: () => undefined }).status.health?.state).toBe('Unknown')
})

test('a node in progress does not end a degradation', () => {
  const nodes = () => [away('a', -1)]
  expect(componentsOf({ minutes: 2, health: DEGRADED, nodes, faults: () => [fault()] })).toEqual([
    'Deployment/dns Down Unavailable',
  ])
})

test('a further fault in a degraded cluster is a new episode only once it is Down', () => {
  const faults = () => [fault(), fault({ name: 'ingress' })]
  const episodesAfter = (minutes: number) =>
    play({ minutes, health: DEGRADED, faults }).planState.health?.episodes
  expect(episodesAfter(0)).toBeUndefined()
  expect(episodesAfter(14)).toBe(1)
})

test('a node that was off before stays AlreadyDown', () => {
  const health = { ...WATCH, round: 1, phase: 'Active', baseline: {}, offline: ['Node/b'] }
  expect(componentsOf({ minutes: 7, health, nodes: () => [done('a'), off('b')] })).toEqual([
    'Node/b AlreadyDown',
  ])
})

test('an excuse lasts for as long as the component is down', () => {
  const health = { ...DEGRADED, excused: ['Deployment/dns'] }
  const excused = [9, 0].map(
    (minutes) =>
      play({ minutes: 3, policy: STOP, health, faults: (m) => (m < minutes ? [fault()] : []) })
        .planState.health?.excused,
  )
  expect(excused).toEqual([['Deployment/dns'], undefined])
})

test.each([
  ['ends after the last node', {}, [done('a')], undefined],
  ['continues while it may stop a node', STOP, [aNode('a')], 'Healthy'],
])('without a soak, the watch %s', (_name, policy, nodes, state) => {
  const health = { ...WATCH, baseline: {}, activeAt: NOW.wall - 30 * MINUTE }
  expect(play({ minutes: 0, policy, health, nodes: () => nodes }).status.health?.state).toBe(state)
})

test.each([
  ['Healthy', undefined],
  ['Degraded', 'Degraded'],
])('days later, a watch of the previous version that was %s is %s', (state, expected) => {
  const activeAt = NOW.wall - 3000 * MINUTE
  const { status } = play({
    minutes: 0,
    policy: { ...STOP, paused: true },
    health: { ...DEGRADED, target: 'v1.33.3-rke2r1', activeAt, state },
    nodes: () => [aNode('a')],
    faults: () => [fault()],
  })
  expect(status.health?.state).toBe(expected)
})

test('a qualified version is revoked only while the cluster is degraded', () => {
  const policy = { release: { soak: '1m' } }
  const faults = (m: number) => (m >= 3 && m < 15 ? [fault()] : [])
  const marks = [2, 14, 17].map((minutes) =>
    play({ minutes, policy, faults }).status.qualified?.map(({ revoked }) => revoked),
  )
  expect(marks).toEqual([[undefined], ['ClusterDegraded'], [undefined]])
})

test('an upgrade that leaves the cluster degraded revokes its version', () => {
  const qualified = [{ version: WATCH.target, healthySince: NOW.wall, qualifiedAt: NOW.wall }]
  const { status } = play({ minutes: 1, health: DEGRADED, qualified, faults: () => [fault()] })
  expect(status.qualified?.map(({ revoked }) => revoked)).toEqual(['ClusterDegraded'])
})

const MANY = Array.from({ length: MAX_LISTED + 1 }, (_, index) => `app-${index}`)

test.each([
  ['one that was Down', ['dns'], ['dns'], [], undefined],
  ['one that was still settling', ['dns'], [], [], undefined],
  ['one that was Down and one that was settling', ['dns', 'ingress'], ['dns'], [], undefined],
  ['more than the state lists', MANY, MANY.slice(0, MAX_LISTED), [], undefined],
  ['one that was Down and a new one', ['dns'], ['dns'], ['ingress'], 'ClusterDegraded'],
  ['one that was settling and a new one', ['dns'], [], ['ingress'], 'ClusterDegraded'],
])('faults in a rollback, and the restored version: %s', (_, earlier, down, later, revoked) => {
  const idOf = (name: string) => `Deployment/${name}`
  const health = {
    ...WATCH,
    ...(down.length > 0 && { state: 'Degraded', problems: down.map(idOf) }),
    baseline: {},
    from: undefined,
    excused: excusesFor(earlier.map(idOf)),
  }
  const qualified = [{ version: WATCH.target, healthySince: NOW.wall, qualifiedAt: NOW.wall }]
  const faults = () => [...earlier, ...later].map((name) => fault({ name }))
  const annotations = { 'drover.io/rollback': `v1.99.0+rke2r1>${WATCH.target}` }

  const { status } = play({ minutes: 14, health, qualified, faults, annotations })

  expect(status.health?.state).toBe('Degraded')
  expect(status.qualified?.map((entry) => entry.revoked)).toEqual([revoked])
})
