/** The pods of a supervised upgrade. */
import { expect, test } from '@jest/globals'
import { podView } from '../../../../../src/controller/watch/views.ts'
import { applyJob } from '../../../../../src/rollout/stages/jobs/apply-job.ts'
import { obstacleIn } from '../../../../../src/rollout/stages/jobs/check-verdict.ts'
import { backupJob, checkJob } from '../../../../../src/rollout/stages/jobs/prepare-job.ts'
import type { SupervisedPodOptions } from '../../../../../src/rollout/stages/jobs/supervised-pod.ts'
import { inputOf, podOf } from '../../../../support/rollout/supervised-pod.ts'

test('only the payload is privileged and sees the host, and nothing requests CPU', () => {
  const { initContainers: [copy] = [], containers } = podOf()
  expect(containers).toMatchObject([
    { name: 'upgrade', image: 'drover:1', securityContext: { privileged: true, runAsUser: 0 } },
  ])
  expect(copy?.securityContext).toMatchObject({
    runAsNonRoot: true,
    capabilities: { drop: ['ALL'] },
  })
  expect(copy?.volumeMounts?.map(({ name }) => name)).toEqual(['drover-release'])
  for (const container of [copy, ...containers])
    expect(container?.resources).toEqual({ requests: { cpu: '0' }, limits: { cpu: '2' } })
})

test.each([
  [[], {}, 'replace'],
  [[], { rpm: 'sync' as const }, 'sync'],
  [[{ name: 'DROVER_PAYLOAD_RPM', value: 'refuse' }], { rpm: 'sync' as const }, 'refuse'],
])(
  "with the variables %j and %j, the payload's --rpm is %s in both Jobs",
  (envs, setting, value) => {
    const base = inputOf({ upgrade: { image: 'rancher/rke2-upgrade', envs } })
    const input = { ...base, supervisor: { ...base.supervisor, ...setting } }
    for (const job of [applyJob(input), checkJob(input)]) {
      const env = job.spec?.template.spec?.containers[0]?.env ?? []
      expect(env.filter(({ name }) => name === 'DROVER_PAYLOAD_RPM')).toMatchObject([{ value }])
    }
  },
)

test.each([
  [{}, {}, 3600],
  [{}, { activeDeadlineSeconds: 7200 }, 7200],
  [{}, { activeDeadlineSecondsMax: 1200 }, 1200],
  [{ jobActiveDeadlineSecs: 300 }, {}, 300],
  [{ jobActiveDeadlineSecs: 0 }, {}, undefined],
])('the deadline with %j and %j is %s', (spec, job, seconds) => {
  const own = inputOf({ ...spec, upgrade: { image: 'drover-k3s-upgrade' } }, job)
  const jobs = [applyJob(inputOf(spec, job)), applyJob({ ...own, supervisor: undefined })]
  expect(jobs.map((one) => one.spec?.activeDeadlineSeconds)).toEqual([seconds, seconds])
})

const failedPod = (container: string, exitCode: number, reason = 'Error') =>
  podView({
    metadata: { name: 'p', uid: 'u' },
    status: {
      initContainerStatuses: [
        {
          name: 'copy-release',
          state: {
            terminated: container === 'copy-release' ? { exitCode, reason } : { exitCode: 0 },
          },
        },
      ],
      containerStatuses:
        container === 'prepare'
          ? [{ name: container, state: { terminated: { exitCode, reason } } }]
          : [],
    },
  } as never)!

test.each([
  ['copy-release', 126, 'Error', 'emptyDir'],
  ['copy-release', 127, 'Error', 'no binary in /opt'],
  ['prepare', 128, 'StartError', 'exit code 128'],
  ['prepare', 127, 'Error', 'exit code 127'],
  ['prepare', 2, 'Error', undefined],
  ['prepare', 137, 'OOMKilled', undefined],
  ['prepare', 255, 'Unknown', undefined],
])('%s ends with %d (%s): obstacle %s', (container, code, reason, says) => {
  const pods = [failedPod(container, code, reason)]
  expect(obstacleIn(pods, true)?.message).toEqual(says && expect.stringContaining(says))
  expect(obstacleIn(pods, false)).toBeUndefined()
})

test('a pod whose release was only copied has not changed the machine', () => {
  expect(failedPod('copy-release', 1).ranContainer).toBe(false)
})

function podWith(options: Partial<SupervisedPodOptions>) {
  const input = inputOf()
  return applyJob({ ...input, supervisor: { ...input.supervisor, ...options } }).spec?.template.spec
}

test.each([
  ['/nodejs/bin/node', undefined],
  ['node', { checksum: 'abc', configMaps: ['part'] }],
])('the payload runs on %s with the bundle %j', (program, bundle) => {
  expect(podWith({ bundle })?.containers[0]?.command?.[0]).toBe(program)
})

test("the pod gets the pull secrets of Drover's image, if there are any", () => {
  expect(podWith({ pullSecrets: ['own'] })?.imagePullSecrets).toEqual([{ name: 'own' }])
  expect(podOf()).not.toHaveProperty('imagePullSecrets')
})

test('only a supervised pod stays on a node that is not Ready', () => {
  const toleration = {
    key: 'node.kubernetes.io/not-ready',
    operator: 'Exists',
    effect: 'NoExecute',
  }
  const stock = applyJob({ ...inputOf(), supervisor: undefined })
  expect(podOf().tolerations).toContainEqual(toleration)
  expect(stock.spec?.template.spec?.tolerations).not.toContainEqual(toleration)
})

test('without supervision or `prepare`, there is no backup Job', () => {
  const input = inputOf()
  expect(backupJob({ ...input, supervisor: undefined }, input.node)).toBeUndefined()
})
