/** The logs of Jobs that the controller has created. */
import { expect } from '@jest/globals'
import type { DroverError } from '../../../../src/base/errors.ts'
import type { Request, Response } from '../../../../src/base/process.ts'
import { type LogQuery, nodeLogs } from '../../../../src/commands/logs/node-logs.ts'
import { createClient } from '../../../../src/kube/client/client.ts'
import { NEW } from '../../../support/controller/harness.ts'
import { agents, type Story, story } from '../../../support/controller/story.ts'
import { AUTO } from '../../../support/controller/supervision-kit.ts'
import { HOUR, MINUTE } from '../../../support/time.ts'

const ONE = { cluster: { servers: 1, agents: 1 } }
const script = (text: string) => ({ image: 'busybox', command: ['sh', '-c', text] })
const plan = (name: string, text: string, spec: object = {}) =>
  agents({ version: 'v1', upgrade: script(text), ...spec }, {}, name)

/** @param answer can respond to a request in place of the API server */
async function logs(
  s: Story,
  query: Partial<LogQuery> = {},
  answer: (request: Request) => Response | undefined = () => undefined,
): Promise<string[]> {
  const user = s.sandbox.process('cli', 'admin')
  const client = createClient({
    ...user,
    transport: {
      send: async (request, signal) => answer(request) ?? user.transport.send(request, signal),
      watch: async (request, signal) =>
        (answer(request) as never) ?? user.transport.watch(request, signal),
    },
  })
  const all = { namespace: 'system-upgrade', node: 'agent-1', follow: false, ...query }
  const out: string[] = []
  const collect = async (): Promise<void> => {
    for await (const event of nodeLogs(client, user.clock, all, new AbortController().signal)) {
      if ('lines' in event) out.push(...event.lines)
      else out.push('note' in event ? `! ${event.note}` : `# ${event.heading}`)
    }
  }
  await s.sandbox.finish(
    collect().catch(({ code, message, hint }: DroverError) => {
      out.push(`${code}: ${message}`, ...(hint === undefined ? [] : [hint]))
    }),
    HOUR,
  )
  return out.map((line) => line.replace(/(apply|prepare)-[a-z0-9-]+/g, '$1-…'))
}

const failed = (s: Story, name: string) =>
  s.until('it has failed', () => s.nodeStatus(name, 'agent-1')?.phase === 'Failed')
const kubeletDown = ({ path }: Request): Response | undefined =>
  path.endsWith('/log') ? { status: 500, body: { message: 'connection refused' } } : undefined

story('follows prepare and the upgrade across a restart of the API server', ONE, async (s) => {
  await s.begin()
  const prepare = script('echo checking; sleep 20')
  await s.apply(plan('os', 'echo one; sleep 60; echo two; sleep 60; echo three', { prepare }))
  await s.until('the node is claimed', () => s.record('agent-1').work !== undefined)
  const from = s.sandbox.clock.mono() + MINUTE
  const restart = (): Response | undefined =>
    s.sandbox.clock.mono() > from && s.sandbox.clock.mono() < from + MINUTE
      ? { status: 503, body: '' }
      : undefined

  const out = await logs(s, { follow: true }, restart)

  expect(out.filter((line) => !line.startsWith('!'))).toEqual([
    '# Plan os, attempt 1, pod prepare-…, container prepare (running)',
    'checking',
    '# Plan os, attempt 1, pod apply-…, container upgrade (running)',
    'one',
    'two',
    'three',
  ])
  expect(out).toContain('! Waiting: the API server is unavailable, as it is while it restarts')
  expect(out.at(-1)).toBe('! Container upgrade of pod apply-… ended with exit code 0.')
})

story('a failure is shown for as long as anything is left of it', ONE, async (s) => {
  await s.begin()
  await s.apply(plan('fine', 'echo good'))
  await s.until('the first Plan is done', () => s.complete('fine'))
  await s.apply(plan('os', 'echo first; echo broken; exit 3'))
  await failed(s, 'os')
  const others = '! Other Plans have also run on this node: fine. Choose one with --plan.'
  const pod = ['# Plan os, attempt 1, pod apply-…, container upgrade (exit code 3)', 'broken']

  expect(await logs(s, { tail: 1 })).toEqual([others, ...pod, ...pod, ...pod])
  expect((await logs(s, { plan: 'fine' })).at(-1)).toBe('good')

  const recorded = [
    expect.stringMatching(/^! Attempt 1 of Plan os failed at 2026-/),
    expect.stringMatching(/^# Plan os, attempt 1, excerpt that Drover recorded at 2026-/),
    'first',
    'broken',
  ]
  expect((await logs(s, {}, kubeletDown)).slice(-6)).toEqual([
    ...recorded,
    'LogUnavailable: cannot read the log of container upgrade in pod apply-…: connection refused',
    expect.stringMatching(
      /read \/var\/log\/pods\/system-upgrade_apply-…_.* journalctl -u rke2-agent$/,
    ),
  ])
  const forbidden = (request: Request) => kubeletDown(request) && { status: 403, body: 'no' }
  expect((await logs(s, {}, forbidden)).slice(1)).toEqual([
    ...recorded,
    'Forbidden: no',
    'Ask an administrator for permission to get pods/log in namespace system-upgrade',
  ])

  await s.annotatePlan('os', { 'drover.io/retry': '1' })
  await s.until('it starts again', () => s.record('agent-1').work?.startedAt !== undefined)
  await s.until('it fails again', () => s.record('agent-1').work === undefined)
  expect((await logs(s)).filter((line) => line === 'broken')).toHaveLength(3)
  for (const { metadata } of s.jobs())
    await s.remove(`/apis/batch/v1/namespaces/system-upgrade/jobs/${metadata.name}`)
  expect((await logs(s)).slice(-3)).toEqual([
    'broken',
    'LogUnavailable: the failed Job of Plan os on node agent-1 no longer exists',
    'On the machine, run: journalctl -u rke2-agent',
  ])
  expect(await logs(s, { plan: 'fine' })).toContain(
    'LogUnavailable: node agent-1 has no upgrade Job of Plan fine; Plan fine is done with it. Drover deletes a Job at once if the restart ended its pod, and other Jobs when they expire',
  )
})

story('a missing node, Plan or Job is named, also with follow', ONE, async (s) => {
  await s.begin()
  expect(await logs(s, { node: 'nope' })).toEqual(['NotFound: node "nope" not found'])
  expect(await logs(s, { plan: 'nope' })).toEqual([
    'NotFound: Plan "nope" not found in namespace system-upgrade',
  ])
  expect(await logs(s, { follow: true })).toEqual([
    'LogUnavailable: node agent-1 has no upgrade Job in namespace system-upgrade',
  ])
})

story('a pod that cannot start is explained, and follow gives up on it', ONE, async (s) => {
  await s.begin()
  await s.apply(plan('os', 'sleep 9000', { jobActiveDeadlineSecs: 0 }))
  await s.until('the pod runs', () => s.jobs()[0]?.status?.active === 1)
  s.crash()
  const [pod] = s.sandbox.server
    .peekAll('pods')
    .filter(({ metadata }) => metadata.name.startsWith('apply'))
  const waiting = { reason: 'ImagePullBackOff', message: 'no such image' }
  const status = { containerStatuses: [{ name: 'upgrade', state: { waiting } }] }
  const stuck = ({ path }: Request): Response | undefined =>
    path.endsWith('/pods')
      ? { status: 200, body: { items: [{ ...pod, status }] } as never }
      : undefined
  const text = 'container upgrade in pod apply-… has not started (ImagePullBackOff: no such image)'

  expect((await logs(s, {}, stuck)).at(-1)).toBe(`LogUnavailable: ${text}`)
  const followed = await logs(s, { follow: true }, stuck)
  expect(followed[0]).toBe(`! Waiting: ${text}`)
  expect(followed.at(-1)).toBe(`LogUnavailable: timed out after 30m: ${text}`)
})

story('the log of a payload that was killed points to its standby', ONE, async (s) => {
  s.sandbox.programs.set('drover-rke2-upgrade', async (_pod, _machine, io) => {
    io.log('restarting rke2-agent.service')
    return 137
  })
  await s.begin()
  await s.apply(agents({ version: 'v1', upgrade: { image: 'drover-rke2-upgrade' } }, {}, 'own'))
  await failed(s, 'own')

  expect((await logs(s)).slice(1, 3)).toEqual([
    'restarting rke2-agent.service',
    expect.stringMatching(/^! .*journal\.json, and run: journalctl -u 'drover-standby-\*'$/),
  ])
})

story('after an automatic rollback, a deleted pod is not awaited', {}, async (s) => {
  await s.begin('drover-1', AUTO)
  s.sandbox.releases.set(NEW, 'crash')
  await s.apply(agents({ nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'agent-1' } } }))
  await s.until('the failure is recorded', () => s.record('agent-1').past !== undefined)
  const noPods = ({ path }: Request): Response | undefined =>
    path.endsWith('/pods') ? { status: 200, body: { metadata: {}, items: [] } } : undefined

  for (const follow of [false, true])
    expect((await logs(s, { follow }, noPods)).slice(-2)).toEqual([
      expect.stringMatching(
        /^LogUnavailable: the pod and its log were deleted .* failure: v1.* start/,
      ),
      'On the machine, read /var/lib/drover/journal.json and run: journalctl -u rke2-agent',
    ])
})
