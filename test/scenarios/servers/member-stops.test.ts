/** An etcd member stops while another waits for its upgrade, and its Node still shows Ready. */
import { describe, expect } from '@jest/globals'
import type { MachineSpec } from '../../../src/sandbox/machines/model.ts'
import { serverPlan } from '../../support/controller/harness.ts'
import { story, type Story } from '../../support/controller/story.ts'
import { MINUTE, SECOND } from '../../support/time.ts'

const NODES = ['server-1', 'server-2', 'server-3']
const NEW = 'v1.33.4+k3s1'
const cluster = {
  servers: 3,
  agents: 0,
  machine: (spec: MachineSpec) => ({ ...spec, version: 'v1.33.3+k3s1' }),
  workloads: [{ name: 'web', replicas: 3, spread: true }],
} as const

const POD_PATH = '/api/v1/namespaces/default/pods'

/** Begins a drain that lasts until the returned function is called. */
async function beginDrain(s: Story): Promise<() => Promise<void>> {
  const pods = s.sandbox.server
    .peekAll('pods')
    .filter(({ metadata }) => metadata.namespace === 'default')
  const setFinalizers = async (finalizers: readonly string[]): Promise<void> => {
    for (const { metadata } of pods)
      await s.patch(`${POD_PATH}/${metadata.name}`, { metadata: { finalizers } })
  }
  await setFinalizers(['example.org/slow'])
  await s.begin()
  await s.apply(serverPlan({ version: NEW, upgrade: { image: 'rancher/k3s-upgrade' }, drain: {} }))
  await s.until('a server is cordoned', () => NODES.some((node) => s.cordoned(node)))
  await s.wait(30 * SECOND)
  return () => setFinalizers([])
}

/** Stops another member, and ends the wait `ms` later. Nothing may start until the member is back. */
async function stopMemberBefore(s: Story, ms: number, endWait: () => Promise<void>): Promise<void> {
  const other = s.sandbox.machines.get(NODES.find((node) => !s.cordoned(node)) ?? '')
  other?.powerOff()
  await s.wait(ms)
  await endWait()
  await s.wait(3 * MINUTE)
  expect(NODES.map((node) => s.runs(node))).toEqual([0, 0, 0])
  other?.powerOn()
  await s.until('all are done', () =>
    NODES.every((node) => s.label(node, 'server-plan') !== undefined),
  )
  expect(s.sandbox.etcd.lost).toBe(0)
}

describe('no upgrade starts if another member stopped', () => {
  for (const seconds of [1, 24])
    story(`${seconds} s before the end of the drain`, { cluster }, async (s) => {
      await stopMemberBefore(s, seconds * SECOND, await beginDrain(s))
    })

  story('right before the end of a pause that follows the drain', { cluster }, async (s) => {
    const endDrain = await beginDrain(s)
    await s.annotatePlan('server-plan', { 'drover.io/paused': 'true' })
    await endDrain()
    await s.wait(5 * SECOND)
    await stopMemberBefore(s, SECOND, () =>
      s.annotatePlan('server-plan', { 'drover.io/paused': null }),
    )
  })
})
