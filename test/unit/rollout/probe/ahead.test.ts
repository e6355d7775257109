import { expect, test } from '@jest/globals'
import { PROBE_CHECKS, type ProbeCheck } from '../../../../src/api/pods/probe.ts'
import {
  aheadProbeName,
  useBaselineFromAhead,
} from '../../../../src/rollout/stages/ahead/baseline.ts'
import { aNode, answers, aPulled, NOW } from '../../../support/rollout/build.ts'
import { claimed, inReconcile, justRead, PROTECT, runStage, type Setup } from '../one-reconcile.ts'

const LOCAL: ProbeCheck[] = ['Start', 'Service']

/** @param dnsNodes undefined until the DNS pods are read */
function probedAhead(passed: ProbeCheck[], dnsNodes?: string[], unschedulable = false): Setup {
  const setup = {
    policy: PROTECT,
    nodes: [aNode('a', claimed('a')), aNode('b', { unschedulable })],
  }
  const name = inReconcile(setup, (rollout, reconcile, node) =>
    aheadProbeName(rollout, node, reconcile),
  ).result
  const dnsPods = dnsNodes?.map((node) => ({ node, address: '10.42.0.2' }))
  return {
    ...setup,
    pods: [aPulled(name, 'a', { createdAt: NOW.wall, probeResult: { passed, failed: [] } })],
    answers: answers('dnsPods', dnsPods === undefined ? [] : [['', justRead(dnsPods)]]),
  }
}

test.each<[string, Setup, object | undefined]>([
  ['all checks have passed', probedAhead([...PROBE_CHECKS]), { passed: PROBE_CHECKS }],
  [
    'there is no DNS pod',
    probedAhead(LOCAL, []),
    { passed: LOCAL, unchecked: expect.stringContaining('no DNS pod was available') },
  ],
  [
    'there is no witness',
    probedAhead([...LOCAL, 'DNS'], ['a'], true),
    { passed: [...LOCAL, 'DNS'], unchecked: expect.stringContaining('no other node') },
  ],
  ['a witness can be asked', probedAhead([...LOCAL, 'DNS'], ['a']), undefined],
  ['a DNS pod is back', probedAhead(LOCAL, ['b']), undefined],
  ['the Service did not answer', probedAhead(['Start'], []), undefined],
  ['the DNS pods are not read', probedAhead(LOCAL), undefined],
])('the baseline from a probe ahead, if %s', (_name, setup, baseline) => {
  expect(runStage(useBaselineFromAhead, setup).work.probe).toEqual(baseline)
})

test('the pod is kept until the DNS pods are read', () => {
  const setup = probedAhead(LOCAL)
  const wanted: string[] = []
  runStage((visit, reconcile) => {
    const report = useBaselineFromAhead(visit, reconcile)
    wanted.push(...reconcile.wantedPods)
    return report
  }, setup)
  expect(wanted).toEqual([setup.pods![0]!.name])
})

test('a probe that is still running gives no baseline', () => {
  const setup = probedAhead(LOCAL, [])
  const pods = setup.pods!.map((pod) => ({ ...pod, probeResult: undefined }))
  expect(runStage(useBaselineFromAhead, { ...setup, pods }).work.probe).toBeUndefined()
})
