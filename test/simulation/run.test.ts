import { describe, expect, test } from '@jest/globals'
import type { Process, Request } from '../../src/base/process.ts'
import { runController } from '../../src/controller/run.ts'
import { parseSettings } from '../../src/controller/setup/settings.ts'
import { runScenario } from './run.ts'
import type { Scenario } from './scenario.ts'
import { makeScenario } from './world.ts'

/** Three servers, the manual's server Plan, and no faults. */
const calm: Scenario = {
  ...makeScenario(1),
  machines: [1, 2, 3].map((i) => ({
    name: `server-${i}`,
    role: 'server' as const,
    version: 'v1.33.3+rke2r1',
  })),
  workloads: [],
  policies: [],
  secrets: [],
  channels: {},
  leftovers: [],
  eagerOperator: false,
  splitBrain: false,
  plans: [
    {
      apiVersion: 'upgrade.cattle.io/v1',
      kind: 'Plan',
      metadata: { name: 'server-plan', namespace: 'system-upgrade' },
      spec: {
        concurrency: 1,
        version: 'v1.33.4+rke2r1',
        cordon: true,
        nodeSelector: {},
        serviceAccountName: 'system-upgrade',
        upgrade: { image: 'rancher/rke2-upgrade' },
      },
    },
  ],
  controllers: [{ skewMs: 0, startMs: 0 }],
  rates: {},
  crashRate: 0,
  happenings: [],
  calmMs: 60_000,
}

const idle = async (process: Process, _env: unknown, signal: AbortSignal) => {
  while (!signal.aborted) await process.clock.sleep(60_000, signal)
}

async function send(process: Process, request: Request) {
  return process.transport.send(request, new AbortController().signal)
}

describe('runScenario', () => {
  test('a controller that does nothing breaks promise 11', async () => {
    const { violations } = await runScenario(calm, { controller: idle })
    expect(violations.map((violation) => violation.message).sort()).toEqual(
      ['server-1', 'server-2', 'server-3'].map(
        (name) => `${name} is not done by system-upgrade/server-plan and nothing holds it`,
      ),
    )
  })

  test('a controller that cordons without a claim, record and look is caught at that write', async () => {
    const { violations } = await runScenario(calm, {
      controller: async (process, env, signal) => {
        await send(process, {
          method: 'PATCH',
          path: '/api/v1/nodes/server-1',
          contentType: 'application/merge-patch+json',
          body: { spec: { unschedulable: true } },
        })
        await idle(process, env, signal)
      },
    })
    expect(violations.map((violation) => violation.promise)).toEqual([
      '2 claim first',
      '3 only our cordons',
    ])
  })

  test('a controller that dies after the calm leaves the next one the time to find out that nothing goes on', async () => {
    const hour = 3_600_000
    const dies = {
      do: 'crashAroundWrite',
      controller: 0,
      write: 1,
      side: 'crashBefore',
      backAfterMs: 0,
    } as const
    const { virtualMs, counters } = await runScenario(
      {
        ...calm,
        machines: calm.machines.slice(0, 1),
        unyielding: [],
        happenings: [{ atMs: 0, action: dies }],
      },
      {
        controller: async (process, env, signal) => {
          await process.clock.sleep(hour, signal)
          await send(process, { method: 'DELETE', path: '/api/v1/namespaces/default/pods/none' })
          await idle(process, env, signal)
        },
      },
    )
    expect(counters).toMatchObject({ 'kill crashBefore': 1 })
    expect(virtualMs).toBeGreaterThan(3 * hour)
  })

  test('an operator deletes a hung pod whose Job has no deadline, so that the rollout ends', async () => {
    const { violations } = await runScenario(
      {
        ...calm,
        machines: calm.machines.slice(0, 1),
        plans: calm.plans.map((plan) => ({
          ...plan,
          spec: { ...plan.spec, jobActiveDeadlineSecs: 0 },
        })),
        happenings: [{ atMs: 0, action: { do: 'hangProgram', machine: 0 } }],
        calmMs: 300_000,
      },
      {
        controller: (process, env, signal) =>
          runController(process, parseSettings(env, []).settings, signal),
      },
    )
    expect(violations).toEqual([])
  })

  test('the same seed gives the same history', async () => {
    const scenario = makeScenario(11)
    const [first, second] = [
      await runScenario(scenario, { controller: idle, stopAtViolation: false }),
      await runScenario(scenario, { controller: idle, stopAtViolation: false }),
    ]
    expect(first.writes).toBeGreaterThan(100)
    expect(second).toEqual(first)
  })
})
