/** The pods of a supervised upgrade. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals'
import { firstAttempt } from '../../../../../src/api/attempt.ts'
import { parsePayloadResult } from '../../../../../src/api/payload-result.ts'
import type { PlanSpec } from '../../../../../src/api/plan.ts'
import { podView } from '../../../../../src/controller/watch/views.ts'
import { applyJob } from '../../../../../src/rollout/stages/jobs/apply-job.ts'
import { obstacleIn } from '../../../../../src/rollout/stages/jobs/check-verdict.ts'
import { checkJob } from '../../../../../src/rollout/stages/jobs/prepare-job.ts'
import { aNode, aPlan, settings } from '../../../../support/rollout/build.ts'

const supervisor = { image: 'drover:1', pullSecrets: [], isExemptStep: false }

const inputOf = (spec: Partial<PlanSpec> = {}, job = {}) => ({
  plan: aPlan('p', spec).plan,
  latestVersion: 'v1.33.4-k3s1',
  latestHash: 'abc',
  node: aNode('a'),
  settings: { ...settings, job: { ...settings.job, ...job } },
  attempt: firstAttempt('uid'),
  supervisor,
})

const podOf = (spec?: Partial<PlanSpec>) => applyJob(inputOf(spec)).spec!.template.spec!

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
  [[], 'replace'],
  [[{ name: 'DROVER_PAYLOAD_RPM', value: 'refuse' }], 'refuse'],
])("with the variables %j, the payload's --rpm is %s in both Jobs", (envs, value) => {
  const input = inputOf({ upgrade: { image: 'rancher/rke2-upgrade', envs } })
  for (const job of [applyJob(input), checkJob(input)]) {
    const env = job.spec?.template.spec?.containers[0]?.env ?? []
    expect(env.filter(({ name }) => name === 'DROVER_PAYLOAD_RPM')).toMatchObject([{ value }])
  }
})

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

describe('the script that copies the release', () => {
  const BINARY = '#!/bin/sh\necho k3s version\n'
  let root = ''

  beforeEach(() => {
    root = mkdtempSync(`${tmpdir()}/drover-copy-`)
    for (const folder of ['opt', 'release']) mkdirSync(`${root}/${folder}`)
    writeFileSync(`${root}/opt/k3s`, BINARY, { mode: 0o755 })
  })

  afterEach(() => rmSync(root, { recursive: true }))

  function copy(): number | null {
    const [, , script = ''] =
      podOf({ upgrade: { image: 'mirror.example/rancher/k3s-upgrade' } }).initContainers?.[0]
        ?.command ?? []
    const moved = script
      .replaceAll('/opt', `${root}/opt`)
      .replace('/run/drover/release', `${root}/release`)
      .replace('/dev/termination-log', `${root}/message`)
    return spawnSync('sh', ['-c', moved], { cwd: root }).status
  }

  test('copies the binary with its checksum, also a second time', () => {
    expect([copy(), copy()]).toEqual([0, 0])
    const sum = createHash('sha256').update(BINARY).digest('hex')
    expect(readFileSync(`${root}/release/SHA256SUMS`, 'utf8')).toBe(`${sum}  k3s\n`)
    expect(readFileSync(`${root}/release/k3s`, 'utf8')).toBe(BINARY)
  })

  test('tells a missing binary from a copy that cannot run', () => {
    writeFileSync(`${root}/release/k3s`, '', { mode: 0o644 })
    expect(copy()).toBe(126)
    rmSync(`${root}/opt/k3s`)
    expect(copy()).toBe(127)
  })

  test('leaves a binary that runs nowhere to the payload', () => {
    chmodSync(`${root}/opt/k3s`, 0o644)
    expect(copy()).toBe(0)
  })

  test('reports a failed copy as a failure that is no obstacle', () => {
    rmSync(`${root}/release`, { recursive: true })
    expect(copy()).toBe(1)
    expect(parsePayloadResult(readFileSync(`${root}/message`, 'utf8'))).toMatchObject({
      result: 'Failed',
      message: expect.stringContaining("the node's free disk space"),
    })
  })
})
