/** Runs the upgrade and each way back on the layouts of popular installers. */
import * as fs from 'node:fs'
import { posix } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import {
  PORTABLE_SCRIPT,
  RESTORE_SCRIPT,
  restoreScriptCall,
  setupCommands,
} from '../../../../src/payload/rollback/restore-script.ts'
import { carry, lastingSteps, run } from '../../../support/payload/kit.ts'
import type { Machine, Program } from '../../../support/payload/machine.ts'
import {
  launcher,
  PASSWORD,
  paste,
  pathOf,
  read,
  remove,
  snapshotFor,
  TOKEN,
  useShellMachine,
  write,
} from '../rollback/shell-machine.ts'
import { copyToShell, install, programOf, releaseOf, serviceOf } from './install.ts'
import { type Layout, REFUSED, VERSIONS, WORKING } from './layouts.ts'

useShellMachine()

const SNAPSHOT = '/srv/snapshot'

function named<T extends Layout>(layouts: readonly T[], name: string): T {
  const layout = layouts.find((entry) => entry.name.startsWith(name))
  if (layout === undefined) throw new Error(`There is no layout "${name}".`)
  return layout
}

/** The names by which the service and operators start the release. */
function commandsOf(layout: Layout): readonly string[] {
  const names = [...Object.keys(layout.symlinks ?? {}), ...(layout.hardLinks ?? [])]
  return [programOf(layout), ...names.filter((name) => /\/(?:kubectl|crictl|ctr)$/.test(name))]
}

/** Runs both steps of a Plan, and returns the result of the second. */
async function change(
  machine: Machine,
  layout: Layout,
  about: Program,
  rollbackFrom?: string,
): Promise<string> {
  carry(machine, { ...releaseOf(layout, about.version), ...about }, layout.distribution)
  expect((await run(machine, 'prepare', { rollbackFrom })).result).toMatchObject({
    result: 'Prepared',
  })
  return (await run(machine, 'upgrade', { rollbackFrom })).result.result
}

function expectRelease(machine: Machine, layout: Layout, version: string): void {
  for (const path of [...commandsOf(layout), `/proc/${machine.service?.pid}/exe`])
    expect([path, machine.inodeAt(path)?.data]).toEqual([path, expect.stringContaining(version)])
  for (const [path, target] of Object.entries(layout.symlinks ?? {}))
    expect(machine.host.machine.link(path)).toBe(target)
}

function copyWithBackup(machine: Machine, layout: Layout): void {
  const { distribution } = layout
  copyToShell(machine)
  write(SNAPSHOT, snapshotFor(PASSWORD))
  write(`/var/lib/rancher/${distribution}/server/token`, TOKEN)
  const killall = `${posix.dirname(programOf(layout))}/${distribution}-killall.sh`
  write(killall, '#!/bin/sh\necho killall >> /var/actions\n')
}

function expectRestore(layout: Layout, version: string, script = RESTORE_SCRIPT): void {
  const service = serviceOf(layout)
  const isAgent = layout.role === 'agent'
  const restart = layout.init === 'openrc' ? `rc-service ${service} restart` : `restart ${service}`
  const restore = [`stop ${service}`, 'killall', `reset with ${version}`, `start ${service}`]

  expect(
    paste(restoreScriptCall(version, isAgent ? 'restart' : 'restore', SNAPSHOT, script)),
  ).toEqual({ status: 0, said: '', actions: isAgent ? [restart] : restore })

  for (const path of commandsOf(layout)) expect(read(path)).toContain(` version ${version} `)
  if (isAgent) return
  const words = layout.command.replaceAll(/( --[\w-]+) (?!-)/g, '$1=').split(' ')
  const flags = words.filter((word) => /^--(?!server)/.test(word))
  expect(read('/var/reset-arguments')?.split('\n')).toEqual(expect.arrayContaining(flags))
}

describe.each(WORKING)('$name', (layout) => {
  const { distribution } = layout
  const { old, next } = VERSIONS[distribution]

  test('a release that does not start is rolled back', async () => {
    const machine = install(layout)
    expect(await change(machine, layout, { version: next, behaviour: 'crash' })).toBe('RolledBack')
    expectRelease(machine, layout, old)
  })

  test('is upgraded, and restored by the script', async () => {
    const machine = install(layout)
    expect(await change(machine, layout, { version: next })).toBe('Upgraded')
    expectRelease(machine, layout, next)

    copyWithBackup(machine, layout)
    expectRestore(layout, old)
    if (layout.role === 'agent') return

    copyWithBackup(machine, layout)
    paste(setupCommands({ distribution, version: old, upgraded: next, hasEtcd: true }, false))
    expectRestore(layout, old, PORTABLE_SCRIPT)
  })

  test('is rolled back on request, and the script undoes that too', async () => {
    const machine = install(layout)
    await change(machine, layout, { version: next })

    expect(await change(machine, layout, { version: old }, next)).toBe('Upgraded')
    expectRelease(machine, layout, old)

    copyWithBackup(machine, layout)
    expectRestore(layout, next)
  })
})

test.each(REFUSED)('$name is refused before the cordon', async (layout) => {
  const { distribution, reason, advice } = layout
  const machine = install(layout)
  carry(machine, releaseOf(layout, VERSIONS[distribution].next), distribution)

  // As in a supervised upgrade, and with an upgrade image of Drover's.
  for (const rpm of ['replace', 'refuse'] as const)
    for (const command of ['prepare', 'upgrade'] as const) {
      const { result } = await run(machine, command, { rpm })
      expect(result).toMatchObject({ result: reason, message: expect.stringMatching(advice) })
      expect(result.message).not.toMatch(distribution === 'k3s' ? /rke2/i : /k3s/i)
    }
  expect(lastingSteps(machine)).toEqual([])
})

test.each(["Alpine's package", 'an overlay in memory'])('%s has an override', async (name) => {
  const layout = named(REFUSED, name)
  const machine = install(layout)
  carry(machine, { version: VERSIONS.k3s.next, carries: 'b'.repeat(64) }, 'k3s')
  expect((await run(machine, 'upgrade', { hostCheck: false })).result.result).toBe('Upgraded')
})

test.each<[string, Layout]>([
  [
    "Alpine's package has been replaced with upstream's build",
    { ...named(REFUSED, "Alpine's package"), withoutLauncher: false },
  ],
  [
    'the data is in memory too',
    { ...named(REFUSED, 'an overlay in memory'), mounts: [['/', 'tmpfs']] },
  ],
])('nothing is refused if %s', async (_, layout) => {
  expect(await change(install(layout), layout, { version: VERSIONS.k3s.next })).toBe('Upgraded')
})

test("a kubectl of the operator's own is left alone", async () => {
  const layout = { ...named(WORKING, 'techno-tim'), files: { '/usr/local/bin/kubectl': 'own' } }
  const machine = install(layout)
  await change(machine, layout, { version: VERSIONS.k3s.next })
  expect(machine.inodeAt('/usr/local/bin/kubectl')?.data).toBe('own')
})

test('the script stops nothing after the installer has moved the link to another file', async () => {
  const layout = named(WORKING, 'PyratLabs, links')
  const machine = install(layout)
  await change(machine, layout, { version: VERSIONS.k3s.next })
  copyWithBackup(machine, layout)
  write('/usr/local/bin/k3s-v1.34.6+k3s1', launcher('v1.34.6+k3s1', 'c'))
  remove('/usr/local/bin/k3s')
  fs.symlinkSync('k3s-v1.34.6+k3s1', pathOf('/usr/local/bin/k3s'))

  expect(paste(restoreScriptCall(VERSIONS.k3s.old, 'restore', SNAPSHOT))).toEqual({
    status: 1,
    actions: [],
    said: expect.stringContaining('/usr/local/bin/k3s no longer leads to'),
  })
})
