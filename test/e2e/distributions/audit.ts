/** Compares what Drover says with the machines, and collects mismatches so that one run shows all. */
import { statSync } from 'node:fs'
import { basename } from 'node:path'
import { expect } from '@jest/globals'
import type { RolloutDetails, RolloutRecord, ServerRecord } from '../../../src/api/state/history.ts'
import { messageOf } from '../../../src/base/errors.ts'
import type { SavedBackup } from '../../../src/payload/backup/backup-list.ts'
import type { RealCluster } from './cluster.ts'
import { note, until } from './until.ts'

/** The controller writes the record after the status. */
const RECORD_SECONDS = 15

type ListedRollout = RolloutRecord & Pick<RolloutDetails, 'servers' | 'failures'>

export interface ExpectedRollout
  extends Pick<RolloutRecord, 'kind' | 'from' | 'target' | 'outcome' | 'requestedBy'> {
  /** In the order of their names. */
  readonly servers: readonly Partial<ServerRecord>[]
  readonly failures: readonly object[]
}

export interface Audit {
  /** Notes a failure of `check`, and continues. */
  verify(what: string, check: () => unknown): Promise<void>
  /** Runs `drover`, and verifies its exit code and that it prints each text. */
  command(args: readonly string[], code: number, ...texts: readonly string[]): Promise<string>
  /** Verifies the whole list, and the backups of the last rollout. */
  history(expected: readonly ExpectedRollout[]): Promise<void>
}

export async function audited(
  cluster: RealCluster,
  scenario: (audit: Audit) => Promise<void>,
): Promise<void> {
  const mismatches: string[] = []
  async function verify(what: string, check: () => unknown): Promise<void> {
    try {
      await check()
    } catch (error) {
      mismatches.push(`${what}: ${messageOf(error)}`)
      note(`MISMATCH in ${mismatches.at(-1)}`)
    }
  }
  const audit: Audit = {
    verify,
    async command(args, code, ...texts) {
      const what = `drover ${args.join(' ')}`
      const command = cluster.drover(...args)
      await verify(what, () => command.exitsWith(code))
      for (const text of texts) await verify(what, () => expect(command.output()).toContain(text))
      return command.output()
    },
    async history(expected) {
      let listed: readonly ListedRollout[] = []
      async function matches(): Promise<void> {
        listed = await readHistory(cluster)
        expect(listed).toMatchObject(expected.map((rollout) => ({ ...rollout })))
        expect(new Set(listed.map(({ id }) => id)).size).toBe(listed.length)
      }
      const what = `rollout ${expected.length}`
      await verify(what, () => until('the history is true', matches, RECORD_SECONDS))
      for (const { servers, target } of listed.slice(-1))
        for (const server of servers)
          await verify(`${what}, ${server.name}`, () => expectBackup(cluster, server, target))
      await audit.command(['history'], 0)
    },
  }
  await verify('the scenario, which could not continue', () => scenario(audit))
  if (mismatches.length > 0) throw new Error(mismatches.join('\n\n'))
}

async function readHistory(cluster: RealCluster): Promise<ListedRollout[]> {
  const text = await cluster.drover('history', '--output=json').exitsWith(0)
  return (JSON.parse(text) as { rollouts: ListedRollout[] }).rollouts.map((rollout) => ({
    ...rollout,
    servers: rollout.servers.toSorted((a, b) => a.name.localeCompare(b.name)),
  }))
}

/** It is the machine's newest snapshot, and the release before the rollout wrote it. */
function expectBackup(cluster: RealCluster, server: ServerRecord, target: string): void {
  const { name, from, supervised, backup } = server
  if (supervised !== true) {
    expect(backup).toBeFalsy()
    return
  }
  const machine = cluster.machine(name)
  const path = `${machine.dataDir}/server/db/snapshots/${basename(backup ?? 'none')}`
  expect(statSync(machine.path(path)).size).toBeGreaterThan(0)
  const saved = JSON.parse(machine.read('/var/lib/drover/backups.json')) as {
    backups: SavedBackup[]
  }
  expect(saved.backups.at(-1)).toMatchObject({ path, from, to: target })
}
