/**
 * Cluster: one server, SQLite, links to a versioned binary.
 *
 * A nearly full file system is refused before the cordon. With the estimated space, the upgrade and
 * `drover rollback` succeed, and the links stay.
 */
import { expect, test } from '@jest/globals'
import { restoreScriptCall } from '../../../src/payload/rollback/restore-script.ts'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { expectUpgraded, journalOf } from './expectations.ts'
import type { RealMachine } from './machine.ts'
import { upgradeTo } from './operator.ts'
import { findReleases, type RealRelease } from './releases.ts'

const { previousPatch, newest } = findReleases().k3s
const BIN = '/usr/local/bin'
const FILE = `${BIN}/k3s-${previousPatch.version}`
const LINKS = ['k3s', 'kubectl', 'crictl', 'ctr'].map((name) => `${BIN}/${name}`)
const UNPACKED = '/var/lib/rancher/k3s/data'
/** Enough for the new binary, but not for what it unpacks. */
const TIGHT_MIB = 120

/** The layout of PyratLabs/ansible-role-k3s, with a small file system for the unpacked releases. */
async function beforeStart({ on, binary }: RealMachine): Promise<void> {
  await on('mv', binary, FILE)
  for (const link of LINKS) await on('ln', '--symbolic', '--force', FILE, link)
  await on('mkdir', '--parents', UNPACKED)
  await on('mount', '--types=tmpfs', '--options=size=1g,mode=755', 'tmpfs', UNPACKED)
}

async function expectLinksLeadTo({ on }: RealMachine, { version }: RealRelease): Promise<void> {
  expect(await on('readlink', ...LINKS)).toBe(`${FILE}\n`.repeat(LINKS.length))
  expect(await on(`${BIN}/kubectl`, 'version', '--client')).toContain(version)
}

test(
  'a server with links to a versioned file is refused while its disk is full, upgraded, and rolled back',
  () =>
    withCluster(
      { release: previousPatch, parts: ['sqlite'], supervise: 'Auto', beforeStart },
      async (cluster) => {
        const server = cluster.machine('server-1')
        const resize = (mib: number) => server.on('mount', '-o', `remount,size=${mib}m`, UNPACKED)
        const usedMib = Number.parseInt(await server.on('du', '-sm', UNPACKED), 10)
        const invocation = await server.invocation()
        await resize(usedMib + TIGHT_MIB)

        const refused = cluster.drover(...upgradeTo(newest))
        await refused.exitsWith(3)
        expect(refused.output()).toMatch(/MiB\s+for\s+the\s+unpacked\s+runtime/)
        expect(await cluster.kubectl('get', 'nodes')).not.toContain('SchedulingDisabled')
        expect(await server.invocation()).toBe(invocation)

        // Little more than the estimate, which must therefore be enough.
        await resize(2 * usedMib + 40)
        await cluster.drover('retry', 'server-plan', '--yes').exitsWith(0)
        await cluster.drover(...upgradeTo(newest)).exitsWith(0)
        await expectUpgraded(cluster, newest)
        await expectLinksLeadTo(server, newest)
        expect(journalOf(server)).toMatchObject({ phase: 'done', binary: FILE })
        await server.on('sh', '-c', restoreScriptCall(previousPatch.version, 'check'))

        await cluster.drover('rollback', '--yes').exitsWith(0)
        await expectUpgraded(cluster, previousPatch)
        await expectLinksLeadTo(server, previousPatch)
      },
    ),
  SCENARIO_MS,
)
