import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { PAYLOAD_WARNINGS } from '../../../src/api/policy/supervision.ts'
import { adviceFor } from '../../../src/api/reasons/advice.ts'
import {
  BLOCKER_REASONS,
  type BlockerReason,
  FAILURE_REASONS,
  isFailureReason,
} from '../../../src/api/reasons/reasons.ts'
import { anchorsOf } from '../../support/docs/snippets.ts'

const runbook = readFileSync(new URL('../../../docs/runbook.md', import.meta.url), 'utf8')
const [holdPart, failurePart] = runbook.split('\n## Failures\n') as [string, string]

/** Text of each `### \`Reason\`` section, by reason. */
function sections(part: string): Map<string, string> {
  const found = new Map<string, string>()
  for (const piece of part.split('\n### ').slice(1)) {
    const reason = /^`(\w+)`/.exec(piece)?.[1]
    if (reason === undefined) throw new Error(`heading without a reason: ${piece.split('\n')[0]}`)
    if (found.has(reason)) throw new Error(`${reason} is documented twice`)
    found.set(reason, piece.slice(piece.indexOf('\n')).split('\n## ')[0]!.trim())
  }
  return found
}

const ENDED_BY = { time: '**Clears with time', cluster: '**Clears when**', person: '**Action:**' }

test('exactly the hold reasons are documented', () => {
  expect([...sections(holdPart).keys()].toSorted()).toEqual(Object.keys(BLOCKER_REASONS).toSorted())
})

test.each(Object.entries(BLOCKER_REASONS))(
  '%s: who can unblock it is as in the code',
  (reason, endedBy) => {
    const text = sections(holdPart).get(reason) ?? ''
    const named = Object.entries(ENDED_BY).flatMap(([who, words]) =>
      text.includes(`\n${words}`) ? [who] : [],
    )
    expect(named).toEqual([endedBy])
    // The section must contain more than that sentence: it must also describe the reason.
    expect(text.indexOf(`\n${ENDED_BY[endedBy]}`)).toBeGreaterThan(20)
  },
)

test('a hold that needs an operator is documented with what to do', () => {
  const silent = Object.entries(BLOCKER_REASONS).filter(
    ([reason, endedBy]) =>
      endedBy === 'person' && !/\n\*\*Action:\*\* \[?\w/.test(sections(holdPart).get(reason) ?? ''),
  )
  expect(silent.map(([reason]) => reason)).toEqual([])
})

test('exactly the failure reasons are documented', () => {
  expect([...sections(failurePart).keys()].toSorted()).toEqual(FAILURE_REASONS.toSorted())
})

test('the index links each reason once, in the column that says whether it needs action', () => {
  const index = runbook.split('\n## Index\n')[1]?.split('\n## ')[0] ?? ''
  const rows = [...index.matchAll(/^\|[^|]+\|([^|]*)\|([^|]*)\|$/gm)]
  const linksIn = (column: 1 | 2) =>
    rows.flatMap((row) => row[column]?.match(/\[\w+\]\(#[\w-]+\)/g) ?? []).toSorted()
  const link = (reason: string, suffix = '') => `[${reason}](#${reason.toLowerCase()}${suffix})`
  const blockers = (needsAction: boolean) =>
    Object.entries(BLOCKER_REASONS).flatMap(([reason, endedBy]) =>
      (endedBy === 'person') === needsAction ? [link(reason)] : [],
    )
  const failures = FAILURE_REASONS.map((reason) =>
    link(reason, reason in BLOCKER_REASONS ? '-after-the-upgrade' : ''),
  )

  expect(linksIn(1)).toEqual([...blockers(true), ...failures].toSorted())
  expect(linksIn(2)).toEqual(blockers(false).toSorted())
})

test('the section anchors of earlier releases still exist', () => {
  const released = [
    'runbook',
    'stop-go-on-try-again',
    'a-whole-plan',
    'a-node-that-waits-for-its-turn',
    'a-node-under-way',
    'failures',
    'no-leader',
    'warnings',
  ]
  expect(anchorsOf('docs/runbook.md')).toEqual(expect.arrayContaining(released))
})

test('exactly the reasons of warning events are in the table', () => {
  const source = (folder: string) =>
    readdirSync(new URL(`../../../src/${folder}`, import.meta.url), {
      recursive: true,
      encoding: 'utf8',
    })
      .filter((name) => name.endsWith('.ts'))
      .map((name) =>
        readFileSync(new URL(`../../../src/${folder}/${name}`, import.meta.url), 'utf8'),
      )
  const reasons = [...source('rollout'), ...source('controller')].flatMap((text) =>
    [
      ...text.matchAll(
        /(?:'Warning',\s*(?:reason: )?|\b(?:planWarning|warnings)\((?:[^'()]*,)?\s*)'(\w+)'/g,
      ),
    ].map(([, reason = '']) => reason),
  )
  reasons.push(...PAYLOAD_WARNINGS.map(({ reason }) => reason))
  const table = runbook.slice(runbook.indexOf('\n## Warnings\n'))
  const listed = [...table.matchAll(/^\| (`\w+`(?:, `\w+`)*) \|/gm)].flatMap(([, names = '']) =>
    names.replaceAll('`', '').split(', '),
  )
  expect(reasons.length).toBeGreaterThan(10)
  // Failures have their own sections, but a drain timeout need not be a failure.
  const others = [...new Set(reasons)].filter(
    (reason) => reason === 'DrainTimeout' || !isFailureReason(reason),
  )
  expect(listed.toSorted()).toEqual(others.toSorted())
})

test('a hold that a person ends is documented with the command that the status shows', () => {
  const names = { namespace: 'system-upgrade', plan: 'server-plan', node: 'agent-1' }
  const missing = (Object.keys(BLOCKER_REASONS) as BlockerReason[]).flatMap((reason) => {
    const blockedBy = reason === 'DrainBlocked' ? 'PodDisruptionBudget/default/web' : undefined
    if (BLOCKER_REASONS[reason] !== 'person' && blockedBy === undefined) return []
    // By default, only servers are blocked for these reasons.
    const node = ['CordonedByOthers', 'CrdsAtRisk'].includes(reason) ? 'server-1' : names.node
    const [, command] =
      adviceFor(
        { reason, endedBy: 'person', ...(blockedBy === undefined ? {} : { blockedBy }) },
        { ...names, node },
        { command: 'drover', kubectl: 'kubectl' },
      ).run ?? []
    return sections(holdPart).get(reason)?.includes(`\`${command}\``) === true
      ? []
      : [`${reason}|${command}`]
  })
  expect(missing).toEqual([])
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
  expect(runbook).not.toMatch(/kubectl drover|kubectl[^`\n]* exec |dist\/main\.js/)
})
