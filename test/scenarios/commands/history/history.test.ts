/** What `history`, `report` and `status` say after several rollouts. */
import { expect, test } from '@jest/globals'
import { formatTime } from '../../../../src/base/clock.ts'
import { listRollouts } from '../../../../src/commands/history/list.ts'
import { drawHistory } from '../../../../src/commands/history/table.ts'
import { reportMarkdown } from '../../../../src/commands/report/markdown.ts'
import { reportOf } from '../../../../src/commands/report/report.ts'
import { reportOfRollout } from '../../../../src/commands/report/rollout.ts'
import { readHoldSources } from '../../../../src/operate/actions/holds.ts'
import { viewOf } from '../../../../src/inspect/view/build-view.ts'
import { createClient } from '../../../../src/kube/client/client.ts'
import { NEW, OLD, settingsFor } from '../../../support/controller/harness.ts'
import { documentedKeys, keysOf } from '../../../support/docs/json-keys.ts'
import { MINUTE } from '../../../support/time.ts'
import { channels, type Cluster, createCluster, policy } from '../upgrade/harness.ts'
import { BOTH, patchPlans, takeSnapshot, upgraded } from '../upgrade/rollback-kit.ts'

const BAD = 'v1.33.5+rke2r1'

async function read({ sandbox }: Cluster) {
  const settings = settingsFor()
  const client = createClient(sandbox.process('laptop', 'admin'))
  const inventory = await sandbox.finish(readHoldSources(client, settings.namespace))
  const options = { settings, plans: [], cluster: undefined, now: sandbox.clock.wall() }
  return {
    history: listRollouts(inventory),
    report: reportOf(inventory, options),
    reportWithID: (id = '') => reportOfRollout(id, inventory, options),
    view: viewOf({ ...options, ...inventory }),
  }
}

const annotate = (cluster: Cluster, key: string, value: string | null) =>
  patchPlans(cluster, { metadata: { annotations: { [key]: value } } })

/** Both commands count from the moment at which the test asked for the rollout. */
async function expectDurationSince(began: number, cluster: Cluster): Promise<void> {
  const minutes = (cluster.sandbox.clock.wall() - began) / MINUTE
  const { report, view } = await read(cluster)
  expect(report).toMatchObject({ outcome: 'Complete', partial: undefined })
  expect(Math.abs(Date.parse(report.start ?? '') - began)).toBeLessThan(MINUTE)
  expect(report.seconds).toBeLessThanOrEqual(minutes * 60)
  expect(Math.abs((view.end?.minutes ?? 0) - (report.seconds ?? 0) / 60)).toBeLessThan(1)
}

test('a rollback has its own name and times, and the rollouts before it stay', async () => {
  const cluster = await upgraded(await createCluster({ cluster: { agents: 1 } }))
  await cluster.wait(() => false, 5 * MINUTE)
  await cluster.run(`--to ${BAD} --yes --no-wait`)
  await cluster.wait(() => cluster.versions().includes(BAD))
  await takeSnapshot(cluster)
  const began = cluster.sandbox.clock.wall()

  const { code, out } = await cluster.run('rollback --yes')

  expect(code).toBe(0)
  expect(out).toContain('server-1: Rolling back')
  expect(out).not.toContain('Blocked')
  expect(cluster.status()).toMatch(/^rollback to v1\.33\.4 [^]*Rolled back/)
  await expectDurationSince(began, cluster)
  const { history, report, reportWithID, view } = await read(cluster)
  expect(history).toMatchObject({
    notes: [],
    rollouts: [
      {
        kind: 'Upgrade',
        from: [OLD],
        target: NEW,
        outcome: 'Complete',
        requestedBy: 'drover upgrade',
      },
      {
        kind: 'Upgrade',
        from: [NEW],
        target: BAD,
        outcome: expect.stringMatching(/Superseded|Aborted/),
      },
      {
        kind: 'Rollback',
        from: [BAD],
        target: NEW,
        outcome: 'Complete',
        requestedBy: 'drover rollback',
      },
    ],
  })
  const [first, , last] = history.rollouts
  expect(view).toMatchObject({ kind: 'Rollback', rollout: last?.id, history: { length: 3 } })
  expect(reportMarkdown(report)[0]).toBe('# Rollback report')
  expect(report.plans.flatMap(({ from }) => from)).toEqual([BAD])
  expect(reportWithID(last?.id)).toEqual(report)
  expect(reportWithID(first?.id)).toMatchObject({ kind: 'Upgrade', end: first?.endedAt, plans: [] })
  expect(reportMarkdown(reportWithID(first?.id))).toContain(
    `| \`server-1\` | \`${OLD}\` | Done | \`${NEW}\` | no |  |`,
  )
  expect(() => reportWithID('nope')).toThrow('rollout "nope" not found')
})

test('a failure that a retry has fixed stays in the report, and so does its time', async () => {
  const cluster = await createCluster({ cluster: { agents: 1 } })
  const { trouble } = cluster.sandbox.machines.get('server-1')!
  trouble.programFailures = Number.POSITIVE_INFINITY
  const began = cluster.sandbox.clock.wall()
  expect((await cluster.run(`--to ${NEW} --yes`)).code).toBe(3)
  expect((await read(cluster)).history.rollouts).toMatchObject([{ outcome: 'Failed' }])
  await cluster.wait(() => false, 3 * MINUTE)
  trouble.programFailures = 0
  await annotate(cluster, 'drover.io/retry', formatTime(cluster.sandbox.clock.wall()))
  await cluster.wait(() => cluster.versions().includes(NEW))
  await upgraded(cluster)

  await expectDurationSince(began, cluster)
  const { history, report } = await read(cluster)
  expect(history.rollouts).toMatchObject([
    { outcome: 'Complete', failures: [{ node: 'server-1', attempts: 1 }] },
  ])
  expect(drawHistory(history).join('\n')).toContain('1 node failed along the way: server-1 (')
  expect(reportMarkdown(report).join('\n')).toContain('- `server-1`, attempt 1 at ')
  expect(report.plans[0]).toMatchObject({
    start: history.rollouts[0]?.failures[0]?.at,
    partial: true,
  })
  expect(documentedKeys('history')).toEqual(expect.arrayContaining(keysOf(history)))
})

test('a catch-up over several minor versions gives its whole time', async () => {
  const [step, target] = ['v1.31.9+rke2r1', 'v1.32.2+rke2r1']
  const cluster = await createCluster({
    cluster: { agents: 1, version: 'v1.30.4+rke2r1' },
    outside: channels({ 'v1.31': step }),
  })
  await cluster.apply(policy({ planNames: BOTH, versionPath: { stepThroughMinors: true } }))
  const began = cluster.sandbox.clock.wall()

  await upgraded(cluster, `--to ${target}`)

  await expectDurationSince(began, cluster)
  const { report, history } = await read(cluster)
  expect(report.rollouts).toMatchObject([{ target: step }, { target }])
  expect(drawHistory(history).join('\n')).toContain(`a step to ${target}`)
})

test('without a readable record, the rollout is reconstructed, and both are said', async () => {
  const cluster = await upgraded(await createCluster({ cluster: { agents: 1 } }))
  await annotate(cluster, 'drover.io/history', '{')

  const { history, report } = await read(cluster)

  expect(history.rollouts).toMatchObject([
    { from: [OLD], target: NEW, outcome: 'Complete', reconstructed: true },
  ])
  for (const { notes } of [history, report])
    expect(notes.join('\n')).toMatch(
      /of Plan server-plan cannot be read \(invalid JSON\)[^]*Reconstructed/,
    )
})
