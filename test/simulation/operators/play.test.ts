import { expect, test } from '@jest/globals'
import { PLANS } from '../../support/names.ts'
import { recommendedBy } from './advice.ts'
import { createOperatedCluster, type OperatedCluster } from './cluster.ts'
import { type FinishedCommand, runOperatorCommand, typedAs } from './commands.ts'
import { findWrongDowngrades } from './downgrades.ts'
import { pairsMet } from './meetings.ts'
import { killController } from './outages.ts'
import { playOperator } from './play.ts'
import { awaitLateBinaries, findMissingScripts, findWrongBackup } from './restores.ts'
import { findFalseSuccess } from './success.ts'
import { removeAnnotations } from './tool.ts'

const [NEVER_RUN, OLD, NEW] = ['v1.30.3+rke2r1', 'v1.30.4+rke2r1', 'v1.30.5+rke2r1']
const NEWER = 'v1.30.6+rke2r1'
const SHORT_PATH_SEED = 62
const UNSUPERVISED_SEED = 1

const rollback = (fields: Partial<FinishedCommand>): FinishedCommand => ({
  verb: 'rollback',
  args: [],
  code: 0,
  reply: {},
  message: '',
  screen: '',
  hasWritten: true,
  changesBefore: 0,
  ...fields,
})

function restoreOf(version: string, backup: string): FinishedCommand {
  const command = `sh /var/lib/drover/restore.sh ${version} stop`
  const steps = [{ commands: [{ machines: ['server-1'], command }] }]
  return rollback({ reply: { version, restore: { server: 'server-1', backup, steps } } })
}

const inCluster = (body: (cluster: OperatedCluster) => Promise<void>) => async () => {
  const cluster = await createOperatedCluster(UNSUPERVISED_SEED, () => undefined)
  cluster.ledger.saveSnapshot(cluster.sandbox.machines.get('server-1')!, 'first')
  try {
    await body(cluster)
  } finally {
    await cluster.stop()
  }
}

test('a seed gives the same transcript again', async () => {
  const first = await playOperator(SHORT_PATH_SEED)

  expect(first.exercised.length).toBeGreaterThanOrEqual(5)
  expect(await playOperator(SHORT_PATH_SEED)).toEqual(first)
}, 280_000)

test(
  'a success is false while another binary is on a disk',
  inCluster(async (cluster) => {
    const upgrade = await runOperatorCommand(cluster, { verb: 'upgrade', args: ['--to', NEW] })
    expect(findFalseSuccess(cluster, upgrade)).toEqual([])

    cluster.sandbox.machines.get('agent-1')!.replaceBinary(OLD)

    expect(findFalseSuccess(cluster, upgrade)).toEqual([expect.stringContaining('agent-1')])
  }),
)

test(
  'only --to allows a version that the rollout did not come from',
  inCluster(async (cluster) => {
    await runOperatorCommand(cluster, { verb: 'upgrade', args: ['--to', NEW] })
    const { changes } = cluster.ledger
    const backTo = (version: string, args: string[] = []) =>
      findWrongDowngrades(
        [...changes, { ...changes[0]!, wasOnDisk: NEW, wasRunning: NEW, version }],
        [rollback({ args, reply: { version }, changesBefore: changes.length })],
      )

    expect(backTo(OLD)).toEqual([])
    expect(backTo(NEVER_RUN, ['--to', NEVER_RUN])).toEqual([])
    expect(backTo(NEVER_RUN)).toHaveLength(1)
  }),
)

test(
  'a restore needs its snapshot, its script and a stopped rollout',
  inCluster(async (cluster) => {
    const { ledger } = cluster
    await runOperatorCommand(cluster, { verb: 'upgrade', args: ['--to', NEW, '--no-wait'] })

    expect(await awaitLateBinaries(cluster, restoreOf(OLD, 'first'))).not.toEqual([])
    expect(findWrongBackup(ledger, restoreOf(OLD, 'first'))).toEqual([])
    expect(findWrongBackup(ledger, restoreOf(OLD, 'unknown'))).toHaveLength(1)
    expect(findWrongBackup(ledger, restoreOf(NEVER_RUN, 'first'))).toHaveLength(1)
    expect(findMissingScripts(ledger, restoreOf(OLD, 'first'))).toHaveLength(1)
  }),
)

test(
  'features meet only if they take effect on an unfinished request',
  inCluster(async (cluster) => {
    const disturb = async (): Promise<string[]> => {
      await cluster.patch(`${PLANS}/agent-plan`, {
        metadata: { annotations: { 'drover.io/retry': 'old' } },
      })
      await removeAnnotations(cluster)
      await killController(cluster)
      return pairsMet(cluster)
    }
    await runOperatorCommand(cluster, { verb: 'upgrade', args: ['--to', NEW] })
    expect(await disturb()).toEqual([])

    await runOperatorCommand(cluster, { verb: 'upgrade', args: ['--to', NEWER, '--no-wait'] })

    expect(await disturb()).toEqual(['killed controller + removed annotations'])
  }),
)

test('recommended commands are found in sentences', () => {
  const message = `Run "drover retry server-plan" or drover rollback --to ${OLD}. Or add --to ${NEW}.`

  expect(recommendedBy(rollback({ code: 1, message })).map(typedAs)).toEqual([
    'drover retry server-plan',
    `drover rollback --to ${OLD}`,
    `drover rollback --to ${NEW}`,
  ])
})
