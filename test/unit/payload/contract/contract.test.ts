/**
 * Scenarios and simulations run a model of the payload, so it has to act like the real one. Beyond
 * the difference tested here, the model has its own messages and durations, keeps every backup, and
 * checks neither etcd's quorum nor the machine's files and images.
 */
import { describe, expect, test } from '@jest/globals'
import { EXIT_CODES } from '../../../../src/payload/refusal.ts'
import { CASES, callOf, OLD, PATCH, type Result, type Step } from './cases.ts'
import { modelSubject } from './model.ts'
import { realSubject } from './real.ts'
import type { Call, Subject } from './subject.ts'

const CODES: Record<Result, number> = {
  ...EXIT_CODES,
  Prepared: 0,
  Upgraded: 0,
  AlreadyThere: 0,
  Restarted: 0,
}

function reportedVersions({ to, env }: Call, result: Result, from: string) {
  if (CODES[result] !== 0 || 'DROVER_PAYLOAD_BACKUP_ONLY' in env) return {}
  return result === 'AlreadyThere' ? { to } : { from, to }
}

async function expectRun(
  subject: Subject,
  step: Step & { do: 'run' },
  from: string,
): Promise<void> {
  const { call } = step
  const earlier = subject.backups()
  const { code, result } = await subject.run(call)
  const saved = subject.backups().find((name) => !earlier.includes(name))
  expect({
    call,
    code,
    result: result?.result,
    final: result?.final,
    versions: { from: result?.from, to: result?.to },
    snapshot: result?.snapshot,
    onDisk: subject.onDisk(),
  }).toEqual({
    call,
    code: CODES[step.result],
    result: step.result,
    final: true,
    versions: reportedVersions(call, step.result, from),
    snapshot: call.command === 'prepare' ? saved : undefined,
    onDisk: step.onDisk,
  })
}

async function play(subject: Subject, steps: readonly Step[], version: string): Promise<void> {
  let from = version
  for (const step of steps) {
    switch (step.do) {
      case 'run':
        await expectRun(subject, step, from)
        from = step.onDisk
        break
      case 'installManually':
        await subject.installManually(step.version)
        from = step.version
        break
      case 'losePower':
        await subject.runUntilPowerLoss(step.call)
        expect(subject.onDisk()).toBe(step.onDisk)
        break
      case 'loseNetworkWith':
        subject.loseNetworkWith(step.version)
        break
      case 'breakMachine':
        subject.breakMachine()
    }
  }
}

describe.each([
  ['the payload', realSubject],
  ['the model', modelSubject],
])('%s', (_, create) => {
  test.each(CASES.map((one) => [one.role, one.name, one] as const))(
    '%s: %s',
    async (_role, _name, one) => {
      const subject = await create(one)
      try {
        await play(subject, one.steps, one.version)
      } finally {
        await subject.stop()
      }
      expect(subject.backups()).toHaveLength(one.backups)
    },
  )
})

test('in a patch step, the model leaves a late static pod that fails to the controller', async () => {
  const results = []
  for (const create of [realSubject, modelSubject]) {
    const subject = await create({ role: 'server', version: OLD })
    const { result } = await subject.run(callOf(PATCH, { fault: 'kube-scheduler' }))
    results.push(result?.result)
    await subject.stop()
  }
  expect(results).toEqual(['RolledBack', 'Upgraded'])
})
