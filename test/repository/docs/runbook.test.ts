import { expect, test } from '@jest/globals'
import { adviceFor } from '../../../src/api/reasons/advice.ts'
import { BLOCKER_REASONS, type BlockerReason } from '../../../src/api/reasons/reasons.ts'
import { expectGeneratedText } from '../../support/docs/generated.ts'
import { anchorsOf, read } from '../../support/docs/snippets.ts'
import { errorsWithoutLiteral } from './codes/in-source.ts'
import { listOfCodes, ownCodes, SECTIONS } from './codes/list.ts'

const PAGE = 'docs/runbook.md'

test.each(SECTIONS)('$title: exactly the codes of the source have a meaning', (section) => {
  expect(Object.keys(section.meanings).toSorted()).toEqual(ownCodes(section).toSorted())
})

test('error codes are literals, so that the list can find them', () => {
  expect(errorsWithoutLiteral()).toEqual([])
})

test('the list of codes is up to date', () => {
  expectGeneratedText(PAGE, listOfCodes())
})

test('the section anchors of earlier releases still exist', () => {
  const released = [
    'runbook',
    'stop-go-on-try-again',
    'a-whole-plan',
    'a-node-that-waits-for-its-turn',
    'a-node-under-way',
    'index',
    'common-commands',
    'a-waiting-node',
    'a-node-in-progress',
    'failures',
    'nodenotready-after-the-upgrade',
    'no-leader',
    'warnings',
  ]
  expect(anchorsOf(PAGE)).toEqual(expect.arrayContaining(released))
})

test('a command for the plugin names the namespace of the Plans', () => {
  const names = { namespace: 'fleet', plan: 'p', node: 'a' }
  const commands = (Object.keys(BLOCKER_REASONS) as BlockerReason[]).flatMap(
    (reason) => adviceFor({ reason, endedBy: 'person' }, names).run?.[1] ?? [],
  )
  const ofPlugin = commands.filter((command) => command.startsWith('kubectl drover'))
  expect(ofPlugin.length).toBeGreaterThan(5)
  expect(ofPlugin.filter((command) => !command.startsWith('kubectl drover -n fleet '))).toEqual([])
})

test('every command begins with one of the given prefixes', () => {
  const names = { namespace: 'ns', plan: 'p', node: 'a' }
  const prefixes = { command: 'drover --context c', kubectl: 'kubectl --context c' }
  const commands = (Object.keys(BLOCKER_REASONS) as BlockerReason[]).flatMap((reason) =>
    ['Pod/a/b', 'RolloutPolicy/a/b', 'PodDisruptionBudget/a/b'].flatMap(
      (blockedBy) =>
        adviceFor({ reason, endedBy: 'person', blockedBy }, names, prefixes).run?.[1] ?? [],
    ),
  )
  expect(commands.length).toBeGreaterThan(90)
  expect(commands.filter((command) => !/^(drover|kubectl) --context c /.test(command))).toEqual([])
})

test('the runbook uses only the installed command', () => {
  expect(read(PAGE)).not.toMatch(/kubectl drover|kubectl[^`\n]* exec |dist\/main\.js/)
})
