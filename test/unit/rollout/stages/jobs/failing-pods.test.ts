/** Which pods of a Job count as failed, and what is said about them. */
import { expect, test } from '@jest/globals'
import { blocker } from '../../../../../src/api/reasons/reasons.ts'
import { podView } from '../../../../../src/controller/watch/views.ts'
import type { NodeView, PodView } from '../../../../../src/rollout/reconcile/cluster-state.ts'
import { createReconcile } from '../../../../../src/rollout/reconcile/reconcile.ts'
import { withPodFailures } from '../../../../../src/rollout/stages/jobs/failing-pods.ts'
import {
  aNode,
  answers,
  aPulled,
  aWorld,
  NOW,
  settings,
} from '../../../../support/rollout/build.ts'
import { inReconcile, type Setup } from '../../one-reconcile.ts'

const ended = (exitCode: number, reason = 'Error', message = ''): Partial<PodView> =>
  podView({
    metadata: { name: 'pod', namespace: 'system-upgrade', uid: 'pod' },
    status: {
      phase: exitCode === 0 ? 'Succeeded' : 'Failed',
      containerStatuses: [{ state: { terminated: { exitCode, reason, message } } }],
    },
  })!

interface Options {
  readonly log?: string
  readonly failureLog?: boolean
  readonly ready?: NodeView['ready']
  /** Of the last pod. */
  readonly ageMs?: number
}

function said(oldestFirst: readonly Partial<PodView>[], options: Options = {}): string {
  const { log = '', failureLog = true, ready = 'True', ageMs = 0 } = options
  const pods = oldestFirst
    .toReversed()
    .map((pod, index) => aPulled('pod', 'a', { ...pod, createdAt: NOW.wall - ageMs - index }))
  const read = answers('log', [['pod', { at: NOW.mono, is: 'Ok', value: log }]])
  const { reason, message } = withPodFailures(
    blocker('Upgrading', 'running'),
    { role: 'upgrade', rollout: undefined, node: aNode('a', { ready }), pods },
    createReconcile(aWorld({ settings: { ...settings, failureLog }, answers: read })),
  )
  return `${reason}: ${message.replace('; see "kubectl drover logs a"', '')}`
}

const ONE = 'PodsFailing: 1 upgrade pod has failed'
const TWO = 'PodsFailing: 2 upgrade pods have failed, the last'
const RUNNING = 'Upgrading: running'
const EARLIER = `${RUNNING}; earlier, 1 upgrade pod has failed with exit code 1`
const QUORUM = JSON.stringify({
  drover: 1,
  result: 'EtcdQuorum',
  message: 'e3 is down',
  final: false,
})

test.each<[string, Partial<PodView>[], string]>([
  ['a success', [ended(0, 'Completed')], RUNNING],
  ['a pod that died with containerd', [ended(255, 'Unknown')], RUNNING],
  ['a container that is gone after a reboot', [ended(137, 'ContainerStatusUnknown')], RUNNING],
  ['one SIGTERM', [ended(143)], RUNNING],
  ['one SIGKILL', [ended(137)], RUNNING],
  ['a pod that is being deleted', [{ ...ended(1), deleting: true }], RUNNING],
  [
    'a pod that the garbage collector has failed',
    [{ phase: 'Failed', ranContainer: true }],
    RUNNING,
  ],
  ['two signals', [ended(143), ended(137)], `${TWO} with exit code 137`],
  ["a script's own exit code 255", [ended(255)], `${ONE} with exit code 255`],
  [
    'failures around a restart',
    [ended(1), ended(255, 'Unknown'), ended(2)],
    `${TWO} with exit code 2`,
  ],
  ['too little memory', [ended(137, 'OOMKilled')], `${ONE} with exit code 137 (OOMKilled)`],
  [
    'a missing program',
    [ended(128, 'StartError', 'no sh')],
    `${ONE} with exit code 128 (StartError): no sh`,
  ],
  [
    'a pod that the kubelet rejected',
    [{ phase: 'Failed', ranContainer: false }],
    `${ONE} before its container started`,
  ],
  [
    'a result that is not final',
    [ended(1, 'Error', QUORUM)],
    `${ONE} with exit code 1: the upgrade image reported EtcdQuorum: e3 is down`,
  ],
  ['a restart after a failure', [ended(1), ended(255, 'Unknown')], EARLIER],
  ['a success after a failure', [ended(1), ended(0, 'Completed')], EARLIER],
])('%s', (_name, pods, expected) => {
  expect(said(pods)).toBe(expected)
})

test('a failure is over once the next pod has lasted for a minute', () => {
  const pods = [ended(1), { phase: 'Running' }]
  expect(said(pods, { ageMs: 59_999 })).toBe(`${ONE} with exit code 1`)
  expect(said(pods, { ageMs: 60_000 })).toBe(EARLIER)
})

test('a failed pod becomes an event only once', () => {
  const pods = [aPulled('pod', 'a', ended(128, 'StartError', 'no sh'))]
  const running = blocker('Upgrading', 'running')
  const eventsOf = (setup: Setup) =>
    inReconcile(setup, (rollout, reconcile, node) =>
      withPodFailures(running, { role: 'upgrade', rollout, node, pods }, reconcile),
    ).events
  expect(eventsOf({})).toEqual(['PodsFailing'])
  expect(eventsOf({ lastedMs: 1000 })).toEqual([])
})

test('the silence of a node matters more than its failed pods', () => {
  expect(said([ended(1)], { ready: 'Unknown' })).toBe(RUNNING)
})

test.each([
  ["+ echo 'Error: too new'\nError: too new\n+ exit 1\n", ': Error: too new'],
  ['[INFO]  Deploying\n+ cp a b\ncp: Text file busy\n', ': cp: Text file busy'],
  // Standard output and standard error are not in order.
  ['[ERROR]  no pid\n+ exit 1\n[INFO]  Comparing\n', ': [ERROR]  no pid'],
  ['Error: old\n1\n2\n3\n4\nno space\n', ': no space'],
  ['\u001b[31mred\u001b[0m\u0007\r\n', ': red'],
  ['++ cat token\n+ login secret\n', ''],
  ['x'.repeat(5000), `: ${'x'.repeat(148)} … ${'x'.repeat(149)}`],
])('finds the error in log %#', (log, error) => {
  expect(said([ended(1)], { log })).toBe(`${ONE} with exit code 1${error}`)
})

test('DROVER_FAILURE_LOG=false keeps the log out of the status', () => {
  expect(said([ended(1)], { log: 'secret', failureLog: false })).toBe(`${ONE} with exit code 1`)
})
