/**
 * Elemental's `suc-upgrade` installs the new system, asks for a reboot and exits with 1. After the
 * reboot it finds the new system and exits with 0.
 */
import { readFileSync } from 'node:fs'
import { expect } from '@jest/globals'
import { parse } from 'yaml'
import type { ConfigMap } from '../../../src/kube/objects/types.ts'
import { serverPlan } from '../../support/controller/harness.ts'
import { story, type Story } from '../../support/controller/story.ts'
import { SERVERS } from '../../support/names.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

const SHIPPED = (parse(readFileSync('manifests/config.yaml', 'utf8')) as ConfigMap).data ?? {}

/** Machines that go down 60 s after the request. Returns how often each one has rebooted. */
function elemental(s: Story): ReadonlyMap<string, number> {
  const reboots = new Map<string, number>()
  const asked = new Set<string>()
  s.sandbox.programs.set('elemental-os', async (_pod, machine, io) => {
    await io.clock.sleep(5 * SECOND)
    if (reboots.has(machine.name)) return 0
    if (!asked.has(machine.name))
      void io.clock.sleep(60 * SECOND).then(() => {
        reboots.set(machine.name, (reboots.get(machine.name) ?? 0) + 1)
        machine.reboot()
      })
    asked.add(machine.name)
    return 1
  })
  return reboots
}

story(
  'all nodes are upgraded with the shipped settings',
  { cluster: { servers: 3, agents: 0 } },
  async (s) => {
    const reboots = elemental(s)
    await s.begin('drover-1', SHIPPED)
    await s.apply(
      serverPlan({
        version: 'v2.1.0',
        upgrade: { image: 'elemental-os', command: ['/usr/sbin/suc-upgrade'] },
      }),
    )
    await s.until('all is done', () => s.complete('server-plan'), 60 * MINUTE)
    expect(SERVERS.map((name) => [name, reboots.get(name), s.cordoned(name)])).toEqual(
      SERVERS.map((name) => [name, 1, false]),
    )
    expect(s.sandbox.etcd.lost).toBe(0)
  },
)
