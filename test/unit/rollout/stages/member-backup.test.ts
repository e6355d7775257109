/** The etcd snapshot before the upgrade of server `a`. */
import { describe, expect, test } from '@jest/globals'
import type { Work } from '../../../../src/api/state/record.ts'
import type { NodeView } from '../../../../src/rollout/reconcile/cluster-state.ts'
import { requireMemberBackup } from '../../../../src/rollout/stages/member-backup.ts'
import { requireSnapshotTaken } from '../../../../src/rollout/stages/preflight.ts'
import { backupJobName } from '../../../../src/suc/names.ts'
import { answers, aPlan, aServer, aWork, NEW } from '../../../support/rollout/build.ts'
import { claimed, justRead, runStage, type Setup, TIME } from '../one-reconcile.ts'
import { CANNOT_PULL, jobWithPod, prepared, SUPERVISE, WITH_SUPERVISION } from './preflight-jobs.ts'

describe('a server without etcd', () => {
  const member = aServer('etcd', {
    controlPlane: false,
    labels: { 'plan.upgrade.cattle.io/p': 'disabled' },
  })
  const backUp = (setup: Setup = {}, work: Partial<Work> = {}, others = [member]) =>
    runStage(requireMemberBackup, {
      policy: SUPERVISE,
      nodes: [
        aServer('a', { etcd: false, ...claimed('a', { ...WITH_SUPERVISION, ...work }) }),
        ...others,
      ],
      ...setup,
    })
  const offline: NodeView[] = [{ ...member, ready: 'Unknown' }]

  test('waits for the snapshot of a member', () => {
    expect(backUp()).toMatchObject({ does: ['createJob'], waitsFor: 'Preparing' })
    expect(backUp(jobWithPod(backupJobName, { ranContainer: true }))).toMatchObject({
      does: [],
      waitsFor: 'Preparing',
    })
    expect(backUp(jobWithPod(backupJobName, prepared({ snapshot: 'before' })))).toMatchObject({
      report: undefined,
      work: { memberBackupAt: TIME, snapshot: 'before' },
    })
  })

  test('needs no second snapshot', () => {
    expect(backUp({}, { memberBackupAt: TIME })).toMatchObject({ report: undefined, does: [] })
  })

  test('needs none after another API server was upgraded', () => {
    const upgraded = aServer('b', { etcd: false, kubeletVersion: NEW })
    expect(backUp({}, {}, [member, upgraded])).toMatchObject({ report: undefined, does: [] })
  })

  test.each([
    ['no etcd member is Ready', {}, offline],
    ['cannot pull', { ...jobWithPod(backupJobName, CANNOT_PULL), lastedMs: 90_000 }, [member]],
  ])('takes a patch release with the warning "%s"', (warning, setup, others) => {
    expect(backUp(setup, {}, others)).toMatchObject({
      report: undefined,
      work: { warnings: { BackupIncomplete: expect.stringContaining(warning) } },
    })
  })

  test('takes no one-way step without a snapshot', () => {
    const { written } = backUp({}, { from: 'v1.32.7+rke2r1' }, offline)
    expect(written?.past?.['system-upgrade/p']?.reason).toBe('PrepareFailed')
  })
})

describe('a server that was claimed because Drover would take the required snapshot', () => {
  const verified = (work: Partial<Work>, ageMs = 0) =>
    runStage(requireSnapshotTaken, {
      policy: { etcdSnapshot: { policy: 'Require' } },
      nodes: [aServer('a', claimed('a', { snapshotDue: true, ...work }))],
      answers: answers('snapshots', [['etcd', justRead([], ageMs)]]),
    })

  test('continues with it, and is not checked again', () => {
    const { report, work } = verified({ snapshot: 'before' })
    expect(report).toBeUndefined()
    expect(work).toEqual(aWork(aPlan('p'), { snapshot: 'before' }))
  })

  test('fails without it, once the snapshots have been listed again', () => {
    expect(verified({}, 1)).toMatchObject({ waitsFor: 'NoRecentEtcdSnapshot', does: [] })
    expect(verified({}).written?.past?.['system-upgrade/p']).toMatchObject({
      reason: 'PrepareFailed',
      machine: 'Unchanged',
    })
  })
})
