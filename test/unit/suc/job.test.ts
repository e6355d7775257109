import { gunzipSync } from 'node:zlib'
import { describe, expect, test } from '@jest/globals'
import type { Json } from '../../../src/base/json.ts'
import { attemptMark, parseAttemptMark } from '../../../src/api/state/attempt.ts'
import type { Job } from '../../../src/kube/objects/types.ts'
import { type JobInput, onNode } from '../../../src/suc/pod.ts'
import { applyJob } from '../../../src/rollout/stages/jobs/apply-job.ts'
import { applyJobName } from '../../../src/suc/names.ts'
import { SHIELD } from '../../../src/suc/ownership.ts'
import { prepareJob } from '../../../src/rollout/stages/jobs/prepare-job.ts'
import { jobTtlSeconds } from '../../../src/suc/job.ts'
import { recorded } from '../../support/swapping/recorded.ts'
import { decode, jobInput, planWith } from '../../support/rollout/sample.ts'

const ATTEMPT = { planUID: 'plan-uid', attempt: 2, retry: 'a/b' }
const MARK = 'plan-uid/2/a/b'

const jobFor = (input: JobInput): Job => applyJob({ ...input, attempt: ATTEMPT })

function without(
  pairs: Readonly<Record<string, string>> | undefined,
  wanted: (key: string) => boolean,
): Record<string, string> {
  return Object.fromEntries(Object.entries(pairs ?? {}).filter(([key]) => !wanted(key)))
}

const isOurs = (key: string): boolean => key === 'drover.io/attempt'

const WINDOWS = {
  name: 'win-1',
  labels: { 'kubernetes.io/hostname': 'win-1', 'kubernetes.io/os': 'windows' },
}

describe('the apply Job', () => {
  test.each(['rollout', 'complete', 'failed', 'paused'] as const)(
    'equals the Job that SUC sent, except for what Drover does itself: %s',
    (moment) => {
      const { plan, jobs } = recorded(moment)
      expect(jobs.length).toBeGreaterThan(0)
      for (const { metadata } of jobs) {
        // SUC keeps what it sent, without kind and with values cut at 64 characters.
        const text = gunzipSync(
          Buffer.from(metadata?.annotations?.['objectset.rio.cattle.io/applied'] ?? '', 'base64'),
        ).toString()
        const theirs = JSON.parse(text) as Job
        const name = metadata?.labels?.['upgrade.cattle.io/node'] ?? ''
        const input = jobInput(decode(plan as unknown as Json), {
          name,
          labels: { 'kubernetes.io/hostname': name },
        })
        const settings = {
          ...input.settings,
          job: { ...input.settings.job, backoffLimit: theirs.spec?.backoffLimit ?? 0 },
        }
        const { metadata: ourMetadata, spec: ourSpec } = jobFor({ ...input, settings })
        const { ownerReferences, ...theirMetadata } = theirs.metadata ?? {}
        expect(ownerReferences).toHaveLength(1)
        expect({ ...ourMetadata, annotations: without(ourMetadata?.annotations, isOurs) }).toEqual(
          theirMetadata,
        )
        const { initContainers, ...theirPod } = theirs.spec?.template.spec ?? { containers: [] }
        expect(initContainers?.length).toBeGreaterThan(0)
        const affinity = { ...theirPod.affinity, ...onNode({ name, labels: {} }) }
        expect(ourSpec?.template.spec).toEqual({ ...theirPod, affinity })
        expect(ourSpec?.template.metadata?.labels).toEqual(theirs.spec?.template.metadata?.labels)
        // It is kept until the result of the node is known, so it is created without a TTL.
        const { ttlSecondsAfterFinished: _ttl, ...theirSpec } = theirs.spec ?? { template: {} }
        expect({ ...ourSpec, template: {} }).toEqual({ ...theirSpec, parallelism: 0, template: {} })
      }
    },
  )

  test('has the attempt in an annotation, and so have its pods', () => {
    const job = jobFor(jobInput(planWith()))
    expect(job.metadata?.annotations?.['drover.io/attempt']).toBe(MARK)
    expect(job.spec?.template.metadata?.annotations?.['drover.io/attempt']).toBe(MARK)
  })

  test("has SUC's objectset annotations except `applied`, so that SUC replaces a Job that was not started", () => {
    const { metadata, spec } = jobFor(jobInput(planWith({ cordon: true, prepare: { image: 'a' } })))
    expect(spec?.template.spec?.initContainers).toBeUndefined()
    expect(spec?.template.metadata?.labels).not.toHaveProperty('objectset.rio.cattle.io/hash')
    expect(metadata?.ownerReferences).toBeUndefined()
    expect(metadata?.labels?.['objectset.rio.cattle.io/hash']).toBe(
      'd661ea5d7278683dce770ce40b105bf148fce4d9',
    )
    expect(without(metadata?.annotations, (key) => !key.startsWith('objectset.'))).toEqual({
      'objectset.rio.cattle.io/id': 'system-upgrade-controller',
      'objectset.rio.cattle.io/owner-gvk': 'upgrade.cattle.io/v1, Kind=Plan',
      'objectset.rio.cattle.io/owner-name': 'server-plan',
      'objectset.rio.cattle.io/owner-namespace': 'system-upgrade',
    })
  })

  test('has no controller label if the node name is not its hostname, because SUC deletes such Jobs; its pod keeps the label for drains', () => {
    const named = (name: string) =>
      jobFor(jobInput(planWith(), { name, labels: { 'kubernetes.io/hostname': 'host-1' } }))
    const label = 'upgrade.cattle.io/controller'
    const labels = (job: Job) => [
      job.metadata?.labels?.[label],
      job.spec?.template.metadata?.labels?.[label],
    ]
    expect(labels(named('host-1'))).toEqual([
      'system-upgrade-controller',
      'system-upgrade-controller',
    ])
    expect(labels(named('node-1'))).toEqual([undefined, 'system-upgrade-controller'])
    // The labels by which Drover finds its Jobs are there nevertheless.
    expect(named('node-1').metadata?.labels).toMatchObject({
      'upgrade.cattle.io/node': 'node-1',
      'upgrade.cattle.io/plan': 'server-plan',
    })
  })

  test('is protected by a value of `applied` that SUC takes for JSON and cannot parse', () => {
    expect(Object.keys(SHIELD)).toEqual(['objectset.rio.cattle.io/applied'])
    const [text = ''] = Object.values(SHIELD)
    // SUC takes any other value for base64, finds it empty, and replaces the Job.
    expect(text[0]).toBe('{')
    expect(() => JSON.parse(text) as unknown).toThrow()
  })

  test('is created paused even if the node is in status.applying', () => {
    const plan = planWith({}, { status: { applying: ['node-1'] } })
    expect(jobFor(jobInput(plan)).spec?.parallelism).toBe(0)
  })

  test('has no kubectl container, on Windows neither', () => {
    const spec = jobFor(jobInput(planWith({ cordon: true, drain: {} }), WINDOWS)).spec?.template
      .spec
    expect([spec?.containers.map(({ name }) => name), spec?.initContainers]).toEqual([
      ['upgrade'],
      undefined,
    ])
  })

  test("has neither the labels by which GitOps tools own the Plan, nor Drover's", () => {
    const owned = [
      'argocd.argoproj.io/tracking-id',
      'kustomize.toolkit.fluxcd.io/name',
      'helm.toolkit.fluxcd.io/name',
      'meta.helm.sh/release-name',
      'helm.sh/chart',
      'app.kubernetes.io/instance',
      'app.kubernetes.io/managed-by',
      'kapp.k14s.io/app',
    ]
    const pairs = Object.fromEntries(
      [...owned, 'team', 'app.kubernetes.io/name', 'drover.io/paused', 'fleet.cattle.io/x'].map(
        (key) => [key, 'x'],
      ),
    )
    const input = jobInput(
      planWith(
        {},
        { metadata: { labels: pairs, annotations: { ...pairs, 'kubectl.kubernetes.io/y': 'x' } } },
      ),
    )
    const copied = (job: Job): string[] =>
      [
        job.metadata?.labels,
        job.metadata?.annotations,
        job.spec?.template.metadata?.labels,
        job.spec?.template.metadata?.annotations,
      ].flatMap((group) =>
        Object.entries(group ?? {}).flatMap(([key, value]) => (value === 'x' ? [key] : [])),
      )
    expect([...new Set(copied(jobFor(input)))].toSorted()).toEqual([
      'app.kubernetes.io/name',
      'team',
    ])
  })
})

describe('rules that the vectors do not cover', () => {
  const only = (job: Job) => job.spec?.template.spec

  test('an empty hash is a variable without a value', () => {
    const env = only(jobFor({ ...jobInput(planWith()), latestHash: '' }))?.containers[0]?.env
    expect(env).toContainEqual({ name: 'SYSTEM_UPGRADE_PLAN_LATEST_HASH' })
  })

  test('prepare has its own volumes and security context', () => {
    const job = prepareJob({
      ...jobInput(
        planWith({
          prepare: {
            image: 'a',
            securityContext: { privileged: true },
            volumes: [{ name: 'v', source: '/s', destination: '/d' }],
          },
        }),
      ),
      attempt: ATTEMPT,
    })
    const prepare = job === undefined ? undefined : only(job)?.containers[0]
    expect(prepare?.securityContext).toEqual({ privileged: true })
    expect(prepare?.volumeMounts).toContainEqual({ name: 'v', mountPath: '/d' })
  })

  test.each([
    ['..', '/run/system-upgrade'],
    ['a/../../b/', '/run/system-upgrade/b'],
    ['./x//y', '/run/system-upgrade/secrets/x/y'],
    ['../../../../..', '/'],
    ['/as//it/../is/', '/as//it/../is/'],
  ])('a secret with path %s is mounted at %s', (path, mountPath) => {
    const job = jobFor(jobInput(planWith({ secrets: [{ name: 's', path }] })))
    expect(only(job)?.containers[0]?.volumeMounts?.at(-1)).toEqual({
      name: 'secret-s',
      mountPath,
      readOnly: true,
    })
  })

  test.each([
    [{ postCompleteDelay: '0s' }, 0, 60],
    [{ postCompleteDelay: '840.9s' }, 900, 900],
    [{ postCompleteDelay: '841.9s' }, 900, 901],
    [{ postCompleteDelay: '-30s' }, 0, 30],
    [{}, 0, 0],
  ])(
    'with %j and a TTL of %d s, a finished Job is kept for %d s',
    (spec, ttlSecondsAfterFinish, expected) => {
      const input = jobInput(planWith(spec))
      expect(jobTtlSeconds(input.plan, { ...input.settings.job, ttlSecondsAfterFinish })).toBe(
        expected,
      )
    },
  )
})

describe('names and attempt marks', () => {
  test("the name of an apply Job is SUC's", () => {
    expect(applyJobName('server-plan', 'node-1.example.com', jobInput(planWith()).latestHash)).toBe(
      'apply-server-plan-on-node-1-with-7c9e6679f0a1b2c3d4e5f607-1cce1',
    )
  })

  test('an attempt mark is parsed again, whatever the value of retry', () => {
    for (const retry of ['', 'x', 'a/b/c', '2026-01-01T00:00:00Z', 'line\nbreak']) {
      const attempt = { planUID: 'u', attempt: 7, retry }
      expect(parseAttemptMark(attemptMark(attempt))).toEqual(attempt)
    }
  })

  test.each([undefined, '', 'u', 'u/1', 'u/0/', 'u/x/', 'u/-1/'])(
    '%j is not an attempt mark',
    (text) => {
      expect(parseAttemptMark(text)).toBeUndefined()
    },
  )
})
