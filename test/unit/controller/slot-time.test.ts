/** A verified node does not keep its slot while Kubernetes finishes the bookkeeping for its Job. */
import { expect, test } from '@jest/globals'
import { agentPlan, createWorld, NEW } from '../../support/controller/harness.ts'
import { MINUTE } from '../../support/time.ts'

test.each([
  ['fails, and its Job is deleted', 'Failed', 0, []],
  ['succeeds, and its Job becomes complete', 'Succeeded', 10, ['Complete']],
])(
  'a slot is released within a second of the Ready check when the pod %s',
  async (_what, phase, minReady, ends) => {
    let stalled = false
    const world = await createWorld({
      cluster: { servers: 1, agents: 1 },
      sandbox: { allow: (user) => !(stalled && user === 'system:kube-controller-manager') },
    })
    const { sandbox } = world
    const statuses = (resource: string) =>
      sandbox.server
        .peekAll(resource, 'system-upgrade')
        .map(
          ({ status }) => status as { phase?: string; conditions?: { type: string }[] } | undefined,
        )
    try {
      sandbox.machines.get('server-1')?.replaceBinary(NEW)
      sandbox.machines.get('server-1')?.restartService()
      sandbox.programs.set('rancher/rke2-upgrade', async (_pod, machine, { clock }) => {
        await clock.sleep(2000)
        stalled = true
        machine.replaceBinary(NEW)
        machine.restartService()
        // The exit code is lost unless the service is back.
        if (phase === 'Succeeded') await clock.sleep(30_000)
        return 0
      })
      world.controller('drover-1', { DROVER_VERIFY_MIN_READY: `${minReady}s` })
      await sandbox.run(() => false, MINUTE)
      await world.apply(agentPlan({ prepare: undefined, drain: undefined }))
      expect(
        await sandbox.run(
          () => stalled && statuses('pods').some((status) => status?.phase === phase),
          5 * MINUTE,
        ),
      ).toBe(true)
      // The Ready check begins once kube-proxy has been replaced.
      await sandbox.run(() => sandbox.machines.get('agent-1')?.unfinishedPods.length === 0, MINUTE)
      const endedAt = sandbox.clock.mono()

      await sandbox.run(() => world.plan('agent-plan')?.status?.applying?.length === 0, MINUTE)
      expect(Math.floor((sandbox.clock.mono() - endedAt) / 1000)).toBe(minReady)
      expect(world.complete('agent-plan')).toBe(true)

      stalled = false
      await sandbox.run(() => false, 2 * MINUTE)
      expect(statuses('jobs').map((status) => status?.conditions?.at(-1)?.type)).toEqual(ends)
      expect(
        sandbox.machines.get('agent-1')?.timeline.filter(({ what }) => what === 'programStart'),
      ).toHaveLength(1)
    } finally {
      await world.stop()
    }
  },
)
