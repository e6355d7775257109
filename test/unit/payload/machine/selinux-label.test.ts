/** The machine's `stat` and `chcon` are imitated here. test/e2e/qemu runs the real ones. */
import { expect, test } from '@jest/globals'
import type { Host, RunResult } from '../../../../src/payload/machine/host.ts'
import { keepLabel } from '../../../../src/payload/machine/selinux-label.ts'

const [OLD, NEW] = ['/usr/bin/rke2', '/usr/bin/.rke2.drover-next']
const OWN_LABEL = 'system_u:object_r:container_runtime_exec_t:s0'
const FOLDER_LABEL = 'system_u:object_r:bin_t:s0'
const SUCCESS: RunResult = { code: 0, stdout: '', stderr: '' }

interface LabeledFiles {
  readonly labels: Map<string, string>
  readonly programs: string[]
  readonly run: Host['runOnMachine']
}

/** @param broken the results of programs that do not do their work */
function files(newLabel: string, broken: Readonly<Record<string, RunResult>> = {}): LabeledFiles {
  const labels = new Map([
    [OLD, OWN_LABEL],
    [NEW, newLabel],
  ])
  const programs: string[] = []
  const run: Host['runOnMachine'] = async ([program = '', ...args]) => {
    programs.push(program)
    const [option = '', , path = ''] = args
    const result = broken[program]
    if (result !== undefined) return result
    if (program === 'stat') return { ...SUCCESS, stdout: `${labels.get(path)}\n` }
    labels.set(path, labels.get(option.replace('--reference=', '')) ?? '')
    return SUCCESS
  }
  return { labels, programs, run }
}

test('a label that was copied with the extended attributes is only read', async () => {
  const { programs, run } = files(OWN_LABEL)
  await keepLabel(run, OLD, NEW)
  expect(programs).toEqual(['stat', 'stat'])
})

test("a file with its folder's label gets that of the old file", async () => {
  const { labels, run } = files(FOLDER_LABEL)
  await keepLabel(run, OLD, NEW)
  expect([...labels.values()]).toEqual([OWN_LABEL, OWN_LABEL])
})

test('a label that the policy does not allow to set is an error', async () => {
  const { run } = files(FOLDER_LABEL, { chcon: { ...SUCCESS, code: 1, stderr: 'denied\n' } })
  await expect(keepLabel(run, OLD, NEW)).rejects.toThrow(
    `cannot give ${NEW} the SELinux label ${OWN_LABEL}: denied`,
  )
})

test('the label is read back, whatever chcon reports', async () => {
  const { run } = files(FOLDER_LABEL, { chcon: SUCCESS })
  await expect(keepLabel(run, OLD, NEW)).rejects.toThrow(
    `cannot give ${NEW} the SELinux label ${OWN_LABEL}: it still has ${FOLDER_LABEL}`,
  )
})

test.each([
  ['fails', { code: 1, stdout: '?\n', stderr: 'No data available\n' }, 'No data available'],
  ['does not know labels', { ...SUCCESS, stdout: '?\n' }, 'stat printed "?"'],
])('labels do not count as equal if stat %s', async (_, stat, cause) => {
  await expect(keepLabel(files(FOLDER_LABEL, { stat }).run, OLD, NEW)).rejects.toThrow(
    `cannot read the SELinux label of ${OLD}: ${cause}`,
  )
})
