/**
 * One rollout for each kind of harm, without other faults, so that the checkers of health and soaks
 * are certain to apply. Random scenarios often end before their harm.
 */
import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { runController } from '../../src/controller/run.ts'
import { parseSettings } from '../../src/controller/setup/settings.ts'
import { MINUTE } from '../support/time.ts'
import type { AddOnAction } from './add-ons.ts'
import { runScenario } from './run.ts'
import type { Happening, Scenario } from './scenario.ts'

const version = 'v1.30.4+rke2r1'
const base: Scenario = JSON.parse(readFileSync('test/simulation/found/late-baseline.json', 'utf8'))

const STOP = { health: { onDegraded: 'Stop' }, soak: '3m' }
const SOAK = { release: { soak: '20m' } }

const ADD_ONS = [
  { name: 'ingress', namespace: 'kube-system', replicas: 1 },
  { name: 'calico-typha', namespace: 'calico-system', replicas: 1 },
]

const harm = (addOn: AddOnAction['addOn'], minute = 0): Happening => ({
  atMs: minute * MINUTE,
  action: { do: 'breakAddOn', addOn },
})

const flapping = [5, 10, 15, 20].flatMap((minute): Happening[] => [
  harm('Agent', minute),
  { atMs: (minute + 4) * MINUTE, action: { do: 'repairAddOn', addOn: 'Agent' } },
])

const machines = (role: 'server' | 'agent', length: number) =>
  Array.from({ length }, (_, i) => ({ name: `${role}-${i + 1}`, role, version: 'v1.30.3+rke2r1' }))

test.each([
  ['a harmless release qualifies', 3, 1, { ...STOP, ...SOAK }, [], 'check soak ends'],
  ["a user's chart raises no alarm", 1, 1, SOAK, [harm('Application')], 'check soak ends'],
  ['a broken Calico stops the agents', 1, 1, STOP, [harm('Calico')], 'excused degraded'],
  ['a dead agent stops the others', 1, 3, STOP, [harm('Agent')], 'seen health degraded by node'],
  ['a lost ingress spoils the soak', 1, 1, SOAK, [harm('Removal')], 'seen soak failed for good'],
  ['a flapping agent spoils the soak', 1, 1, SOAK, flapping, 'seen soak passed after trouble'],
])('%s', async (_name, servers, agents, spec, happenings, expected) => {
  const until = happenings === flapping ? 'done' : 'first'
  const scenario: Scenario = {
    ...base,
    machines: [...machines('server', servers), ...machines('agent', agents)],
    // A workload on the agent would fail with it, and hide whether the node itself is noticed.
    workloads: happenings === flapping ? [] : ADD_ONS,
    plans: base.plans.map((plan) => ({ ...plan, spec: { ...plan.spec, version, concurrency: 1 } })),
    policies: base.policies.map((policy) => ({ ...policy, spec })),
    controllers: base.controllers.slice(0, 1),
    rates: {},
    calmMs: 0,
    happenings: [{ atMs: 0, action: { do: 'awaitRollout', version, until, happenings } }],
  }

  const { violations, counters } = await runScenario(scenario, {
    controller: (process, env, signal) =>
      runController(process, parseSettings(env, []).settings, signal),
  })

  expect(violations).toEqual([])
  expect(counters[expected]).toBeGreaterThan(0)
})
