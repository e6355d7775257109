/** The steps of a restore, as they are printed. */
import { expect, test } from '@jest/globals'
import type { SavedFile } from '../../../../src/cli/terminal/save-file.ts'
import type { Restore } from '../../../../src/commands/rollback/restore.ts'
import { restoreSteps } from '../../../../src/commands/rollback/restore-steps.ts'
import { restoreText } from '../../../../src/commands/rollback/restore-text.ts'
import { NEW, OLD } from '../../../support/rollout/build.ts'
import { HOUR } from '../../../support/time.ts'
import { release, START, STARTED_AT } from './kit.ts'

const SCRIPT = `sh /var/lib/drover/restore.sh ${OLD}`

function printed(facts: Partial<Restore> = {}, setupFile?: SavedFile): string {
  const restore: Restore = {
    datastore: 'Etcd',
    source: { name: 'server-1', upgradedBy: 'Payload', address: '192.0.2.1' },
    backup: { state: 'Named', name: 'before', path: '/snapshots/before', at: START },
    otherServers: [{ name: 'server-2', upgradedBy: 'Payload' }],
    agents: [{ name: 'agent-1', upgradedBy: 'Payload' }],
    ...facts,
  }
  const step = { from: release(NEW), to: release(OLD) }
  const steps = restoreSteps(restore, step, 'drover')
  return restoreText({
    cluster: 'prod',
    reason: undefined,
    step,
    restore,
    steps,
    now: START + HOUR,
    setupFile,
  }).join('\n')
}

const commandsIn = (text: string): string[] =>
  [...text.matchAll(/^ +On (.+):\n +(.+)/gm)].map(([, where, command]) => `${where}: ${command}`)

test('with etcd, one server restores the snapshot, and the others join it', () => {
  expect(commandsIn(printed())).toEqual([
    'server-1, server-2: <paste the setup from above>',
    `server-1: ${SCRIPT} check /snapshots/before`,
    `server-2: ${SCRIPT} check-join`,
    `server-1, server-2: ${SCRIPT} stop`,
    `server-1: ${SCRIPT} restore /snapshots/before`,
    `server-2: ${SCRIPT} join 192.0.2.1`,
    `agent-1: ${SCRIPT} restart`,
    `server-2: ${SCRIPT} joined`,
    `your computer: drover rollback --to ${OLD}`,
  ])
})

test('with an external datastore, no server restores or joins', () => {
  const text = printed({ datastore: 'External' })

  expect(text).toContain('3. Restore the external datastore from its own backup')
  expect(commandsIn(text)).toEqual([
    'server-1, server-2: <paste the setup from above>',
    `server-1, server-2: ${SCRIPT} check`,
    `server-1, server-2: ${SCRIPT} stop`,
    `server-1, server-2: ${SCRIPT} restart`,
    `agent-1: ${SCRIPT} restart`,
    `your computer: drover rollback --to ${OLD}`,
  ])
})

test('the time of a backup that only the machine can name is approximate', () => {
  const backup = { state: 'OnMachine', name: undefined, path: undefined, at: START } as const

  expect(printed({ backup })).toContain(`since about ${STARTED_AT}`)
  expect(printed()).toContain(`since ${STARTED_AT}`)
})

test.each([
  ['Payload', 'rollback.txt'],
  ['Script', "service's log"],
] as const)('the repair of one server comes first: %s', (upgradedBy, place) => {
  const [first] = printed({
    source: { name: 'server-1', upgradedBy, address: '192.0.2.1' },
    otherServers: [{ name: 'server-2', upgradedBy: 'Nothing' }],
  }).split('\n\n')
  expect(first).toMatch(/^If only one server is down/)
  expect(first).toContain(place)
})

test('a setup that is saved is named instead of printed', () => {
  const text = printed({}, { is: 'Saved', path: '/home/setup.sh' })
  expect(text).toContain('\n  /home/setup.sh\n')
  expect(text).not.toContain('END_OF_SCRIPT')
  expect(commandsIn(text)[0]).toBe('server-1, server-2: sh setup.sh')
})

test('a setup that cannot be saved is printed, after the cause', () => {
  expect(printed({}, { is: 'Failed', message: 'EROFS' })).toBe(
    printed().replace('# ----- Setup', 'Warning: cannot save the setup in a file: EROFS\n$&'),
  )
})
