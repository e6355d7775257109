/** An RKE2 node is done when every static pod that it ran before is new and Ready. */
import { describe, expect } from '@jest/globals'
import { agentPlan, serverPlan } from '../../support/controller/harness.ts'
import { NEW, OLD, story, type Story } from '../../support/controller/story.ts'
import { agentsOnly } from '../../support/controller/story-kit.ts'
import { AGENTS, SERVERS } from '../../support/names.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

const servers = { cluster: { servers: 3, agents: 0 } } as const

const done = (s: Story, nodes: readonly string[], plan: string): readonly string[] =>
  nodes.filter((node) => s.label(node, plan) !== undefined)

describe('static pods after an upgrade', () => {
  for (const version of [NEW, OLD.replace(/r\d+$/, 'r9')])
    story(
      `a server is not done before RKE2 has replaced them for ${version}`,
      servers,
      async (s) => {
        await s.begin()
        await s.apply(serverPlan({ version }))
        await s.until('all servers are done', () => {
          const labeled = done(s, SERVERS, 'server-plan')
          expect(labeled.flatMap((node) => s.sandbox.machines.get(node)?.unfinishedPods)).toEqual(
            [],
          )
          return labeled.length === 3
        })
      },
    )

  for (const [component, nodes, plan, options] of [
    ['kube-controller-manager', SERVERS, serverPlan(), servers],
    ['kube-scheduler', SERVERS, serverPlan(), servers],
    ['cloud-controller-manager', SERVERS, serverPlan(), servers],
    [
      'kube-proxy',
      AGENTS,
      agentPlan({ concurrency: 1, prepare: undefined }),
      { cluster: agentsOnly },
    ],
  ] as const) {
    const { name } = plan.metadata

    story(
      `a release that breaks ${component} fails one node until it is repaired`,
      options,
      async (s) => {
        s.sandbox.releases.set(NEW, component)
        await s.begin()
        await s.apply(plan)
        await s.wait(20 * MINUTE)
        const [node = '', ...others] = nodes.filter((each) => s.runs(each) > 0)
        const failure = () => s.record(node).past?.[`system-upgrade/${name}`]
        expect(others).toEqual([])
        expect(failure()).toMatchObject({ reason: 'ControlPlaneAway', attempts: 1 })
        expect(failure()?.message).toContain(
          `${node} runs ${NEW}, but pod ${component}-${node} is not Ready (last exit code 1): CrashLoopBackOff`,
        )

        await s.annotatePlan(name, { 'drover.io/retry': '1' })
        await s.wait(30 * MINUTE)
        expect(failure()).toMatchObject({ reason: 'ControlPlaneAway', attempts: 2 })
        expect(done(s, nodes, name)).toEqual([])

        s.sandbox.releases.delete(NEW)
        await s.annotatePlan(name, { 'drover.io/retry': '2' })
        await s.until('the rollout continues', () => done(s, nodes, name).length === 3, HOUR)
      },
    )

    story(`a ${component} that was broken before fails nothing`, options, async (s) => {
      s.sandbox.releases.set(OLD, component).set(NEW, component)
      for (const node of nodes) s.sandbox.machines.get(node)?.reboot()
      await s.wait(5 * MINUTE)
      await s.begin()
      await s.apply(plan)
      await s.until('all nodes are done', () => done(s, nodes, name).length === 3)
      expect(s.events('ControlPlaneAway')).toEqual([])
    })
  }
})
