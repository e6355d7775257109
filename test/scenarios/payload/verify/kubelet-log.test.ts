import { expect, test } from '@jest/globals'
import { carry, NEW, rke2Machine, run } from '../../../support/payload/kit.ts'

const LOG = '/var/lib/rancher/rke2/agent/logs/kubelet.log'
const EXIT = 'E1229 16:40:54.045099 1 run.go:72] "command failed" err="unknown flag: --max-pod"\n'

async function failureWith(log: string, writtenAfterMs: number): Promise<string> {
  const machine = rke2Machine()
  carry(machine, { version: NEW, behaviour: 'hang' })
  machine.file(LOG, log).modifiedAt += writtenAfterMs
  return (await run(machine)).result.message
}

test('a kubelet that exits is reported with its error', async () => {
  expect(await failureWith(EXIT, 60_000)).toContain('(kubelet.log: unknown flag: --max-pod)')
})

test('an error from before the restart, or before a later start, is left out', async () => {
  expect(await failureWith(EXIT, -60_000)).not.toContain('max-pod')
  expect(await failureWith(`${EXIT}I1229 16:41:00 Started\n`, 60_000)).not.toContain('max-pod')
})
