import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { type Code, SEVERITIES } from '../../../../src/commands/validate/finding.ts'
import {
  IMAGE,
  plan,
  policy,
  VERSION,
  validateObjects,
  validateText,
} from '../../../support/validate/kit.ts'

const role = (name: string, operator: string, values?: string[]) => ({
  key: `node-role.kubernetes.io/${name}`,
  operator,
  values,
})
const selecting = (...matchExpressions: object[]) => ({ nodeSelector: { matchExpressions } })
const waitsFor = (name: string) => ({ prepare: { image: IMAGE, args: ['prepare', name] } })
const servers = (spec: object = {}) =>
  plan({ ...selecting(role('control-plane', 'In', ['true'])), ...spec }, 'servers')
const agents = (spec: object = waitsFor('servers')) =>
  plan({ ...selecting(role('control-plane', 'DoesNotExist')), ...spec }, 'agents')
const window = (days: string[] | undefined, startTime = '01:00', endTime = '05:00') => ({
  window: { days, startTime, endTime },
})
const windows = (start: string, more: object = {}) => ({
  windows: [{ start, duration: '3h' }],
  ...more,
})
const freeze = (to: string) => ({ exclusions: [{ from: '2026-11-01T00:00:00Z', to }] })
const variable = (name: string): string => `\${${name}}`
const secret = (a: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 's' },
  data: { a },
})
const CHANNEL = { version: undefined, channel: 'https://update.rke2.io/v1-release/channels/stable' }

const FOUND: readonly (readonly [Code, text: string, objects: readonly object[]])[] = [
  ['InvalidFile', 'Did you mean matchLabels?', [plan({ nodeSelector: { matchLabel: {} } })]],
  ['PlanInvalid', 'no more than 63', [plan({}, 'a'.repeat(64))]],
  ['PlanInvalid', 'both', [plan({ drain: { deleteLocalData: true, deleteEmptydirData: true } })]],
  ['PolicyUnreadable', 'spec.lead', [plan(), policy(windows('@daily', { lead: '4h' }))]],
  ['PolicyUnreadable', 'size or nodeSelector', [plan(), policy({ waves: [{ name: 'a' }] })]],
  [
    'PolicyConflict',
    'a and b',
    [plan(), ...['a', 'b'].map((name) => policy({ planNames: ['all'] }, name))],
  ],
  ['VersionUnresolved', 'Set spec.version', [plan({ version: undefined })]],
  ['ImageVersionMismatch', 'v1.32.1', [plan({ upgrade: { image: `${IMAGE}:v1.32.1-rke2r1` } })]],
  ['VersionFormat', `Use "${VERSION}"`, [plan({ version: 'v1.33.4' })]],
  ['VersionFormat', `"v", so the image tag 1.33.4-rke2r1`, [plan({ version: '1.33.4+rke2r1' })]],
  [
    'VersionFormat',
    'Use "v1.33.4+k3s1"',
    [plan({ version: '1.33.4', upgrade: { image: 'k3s-upgrade' } })],
  ],
  ['VersionFormat', 'such as', [plan({ version: 'latest' })]],
  [
    'VersionFormat',
    'never match',
    [plan(), policy({ versionPath: { allow: [`${VERSION} -> v1.32.9+rke2r1`] } })],
  ],
  ['DistributionMismatch', 'spec.version: is for K3s', [plan({ version: 'v1.33.4+k3s1' })]],
  [
    'DistributionMismatch',
    'spec.channel: is for RKE2',
    [plan({ ...CHANNEL, upgrade: { image: 'k3s-upgrade' } })],
  ],
  [
    'PinnedImage',
    'Remove the tag',
    [plan({ ...CHANNEL, upgrade: { image: `${IMAGE}:v1.33.4-rke2r1` } })],
  ],
  ['VersionsDiffer', 'waits until', [servers({ version: 'v1.33.5+rke2r1' }), agents()]],
  ['VersionsDiffer', 'targets channel', [servers(CHANNEL), agents()]],
  ['AgentsDoNotWait', '["prepare","servers"]', [servers(), agents({})]],
  [
    'AgentsDoNotWait',
    '"privileged":true',
    [servers(), agents({ upgrade: { image: 'example.com/drover-rke2-upgrade' } })],
  ],
  ['AgentsDoNotWait', 'SERVER_PLAN', [plan(selecting(role('control-plane', 'NotIn', ['true'])))]],
  ['UnknownPlan', '"server"', [servers(), agents(waitsFor('server'))]],
  ['UnknownPlan', 'spec.after[0]', [plan(), policy({ after: ['other'] })]],
  ['UnknownPlan', 'spec.planNames[1]', [plan(), policy({ planNames: ['all', 'other'] }, 'p')]],
  ['PlanWaitsForItself', 'itself', [plan(waitsFor('all'))]],
  ['PolicyUnused', 'spec.planNames', [plan(), policy({ planNames: ['other'] }, 'p')]],
  ['PolicyUnused', 'namespace other', [plan(), policy({}, 'default', { namespace: 'other' })]],
  ['PolicyUnused', 'cannot match', [policy({}, 'freeze')]],
  ['ConcurrencyZero', 'unset or 0', [plan({ concurrency: undefined })]],
  ['SelectsNoNodes', 'Use {}', [plan({ nodeSelector: undefined })]],
  [
    'SelectsNoNodes',
    'all the terms',
    [plan(selecting(role('a', 'In', ['x']), role('a', 'In', ['y'])))],
  ],
  [
    'RemovedRoleLabel',
    'control-plane',
    [plan({ ...selecting(role('master', 'Exists')), version: 'v1.34.1+rke2r1' })],
  ],
  ['WindowNeverOpens', 'no days', [plan(window(undefined))]],
  ['WindowNeverOpens', 'no date', [plan(window(['sat'])), policy(windows('0 2 30 2 *'))]],
  [
    'WindowNeverOpens',
    'until 2036-01-05T02:00:00Z',
    [plan(), policy(windows('0 2 * * SAT', freeze('2036-01-01T00:00:00Z')))],
  ],
  ['WindowNeverOpens', 'never overlaps', [plan(window(['sun'])), policy(windows('0 2 * * SAT'))]],
  ['WindowNeverOpens', 'never overlaps', [plan(window(['sat'])), policy(windows('0 5 * * SAT'))]],
  ['WindowTooShort', '2h', [plan(window(['sat'])), policy(windows('0 4 * * SAT', { lead: '2h' }))]],
  ['WindowTooShort', 'one second', [plan(window(['sat'], '00:00', '00:00'))]],
  ['WindowOnEitherDay', '"0 2 * * SAT#2"', [plan(), policy(windows('0 2 8-14 * 6'))]],
  ['OvernightWindow', 'spans midnight', [plan(window(['sat'], '22:00'))]],
  ['DrainTimeoutTooShort', '"300s"', [plan({ drain: { timeout: 300 } })]],
  [
    'InvalidJob',
    `Use "${IMAGE}:v1.33.4-rke2r1"`,
    [plan({ upgrade: { image: `${IMAGE}:${VERSION}` } })],
  ],
  ['InvalidJob', 'Use "Exists"', [plan({ tolerations: [{ operator: 'exists' }] })]],
  ['InvalidJob', 'set a key', [plan({ tolerations: [{ effect: 'NoSchedule' }] })]],
  ['InvalidJob', 'Use 0644', [plan({ secrets: [{ name: 'a', path: '', defaultMode: 644 }] })]],
  ['InvalidLabel', 'postCompleteLabels.a', [plan({ postCompleteLabels: { a: '$(VERSION)' } })]],
  ['DeprecatedField', 'engine', [plan(), policy({ drain: { engine: 'Job' } })]],
  ['SuspiciousFile', 'replaces', [plan(), plan()]],
  ['NoPlans', 'no Plans', [policy({ planNames: ['other'], after: ['third'] }, 'p')]],
  ['PolicyOverridden', 'precedence', [plan(), policy({}), policy({ planNames: ['all'] }, 'p')]],
  ['Placeholder', 'variable', [servers({ version: '$VERSION' }), agents()]],
  ['Placeholder', 'spec.concurrency', [plan({ concurrency: variable('NODES') })]],
  ['Placeholder', 'spec.channel', [plan({ ...CHANNEL, channel: variable('CHANNEL') })]],
  ['Placeholder', 'metadata.namespace', [plan({}, 'a', { namespace: variable('NAMESPACE') })]],
  ['Placeholder', 'nodeSelector', [plan(selecting(role('a', 'In', [variable('ROLE')])))]],
  [
    'Placeholder',
    'timeZone',
    [plan({ window: { ...window(['sat']).window, timeZone: variable('TIMEZONE') } })],
  ],
  ['Placeholder', 'Secret s: data.a', [secret(variable('TOKEN'))]],
  ['InvalidFile', 'not base64', [secret('pa$Sword')]],
  ['InvalidFile', 'Did you mean channel?', [plan({ chanel: variable('CHANNEL') })]],
]

test.each(FOUND)('%s: %s', (code, text, objects) => {
  expect(validateObjects(...objects)).toMatchObject([
    { code, severity: SEVERITIES[code], message: expect.stringContaining(text) },
  ])
})

test('a cycle through prepare and after is an error of both Plans', () => {
  const found = validateObjects(servers(), agents(), policy({ after: ['agents'] }))
  expect(found).toMatchObject([
    {
      code: 'DependencyCycle',
      message: expect.stringContaining('servers: this Plan and Plan agents'),
    },
    {
      code: 'DependencyCycle',
      message: expect.stringContaining('agents: this Plan and Plan servers'),
    },
  ])
})

test.each<readonly [string, readonly object[]]>([
  ['agents that wait through a policy', [servers(), agents({}), policy({ after: ['servers'] })]],
  ['one version in two spellings', [servers({ version: 'v1.33.4-rke2r1' }), agents()]],
  ['one Plan for all nodes', [plan()]],
  [
    'a name as the version of a pinned image',
    [plan({ version: 'round-2', upgrade: { image: `${IMAGE}:v1.33.4-rke2r1` } })],
  ],
  ['a version with a platform', [plan({ version: 'v1.33.4-rke2r1-linux-amd64' })]],
  [
    'a script with the argument prepare',
    [plan({ prepare: { image: IMAGE, command: ['patch'], args: ['prepare', 'eu'] } })],
  ],
  [
    'a Plan for etcd servers',
    [plan(selecting(role('etcd', 'Exists'), role('control-plane', 'DoesNotExist')))],
  ],
  ['the old role label on an old version', [plan(selecting(role('master', 'Exists')))]],
  ['an OS patch for agents', [servers(), agents({ version: '7', upgrade: { image: 'alpine' } })]],
  [
    'a script in an upgrade image',
    [agents({ version: '7', upgrade: { image: IMAGE, command: ['sh'] } })],
  ],
  ['a timeout in nanoseconds', [plan({ drain: { timeout: 60_000_000_000 } })]],
  ['a variable in a label', [plan({ postCompleteLabels: { a: '$(LATEST_VERSION)' } })]],
  ['a window on February 29', [plan(), policy(windows('0 2 29 2 *'))]],
  ['a freeze that ends', [plan(), policy(windows('0 2 * * SAT', freeze('2027-03-01T00:00:00Z')))]],
  ['windows that overlap in some months', [plan(window(['sat'])), policy(windows('0 2 1 * *'))]],
  [
    'an explicit and an implied namespace',
    [plan(), policy({}, 'default', { namespace: 'system-upgrade' })],
  ],
])('nothing is reported for %s', (_name, objects) => {
  expect(validateObjects(...objects)).toEqual([])
})

test('an object that cannot be read causes no warnings about others', () => {
  const named = policy({ planNames: ['servers'] }, 'p')
  expect(validateObjects(servers({ cordon: 5 }), agents(), named)).toMatchObject([{ line: 1 }])
  expect(validateText(`a: [\n---\n${JSON.stringify(agents())}`)).toMatchObject([
    { code: 'InvalidFile' },
  ])
})

test('all errors of an object are listed, each at its line', () => {
  const found = validateText(`apiVersion: drover.io/v1alpha1
kind: RolloutPolicy
metadata: {name: default}
spec:
  windows:
    - start: "22:00"
      duration: 1day
      timeZone: Berlin
  soak: soon
`)
  expect(found.map(({ line, message }) => `${line} ${message.split(': ')[1]}`)).toEqual([
    '6 spec.windows[0].start',
    '7 spec.windows[0].duration',
    '8 spec.windows[0].timeZone',
    '9 spec.soak',
  ])
})

test('text from a file cannot control the terminal', () => {
  const found = validateObjects(
    plan({ window: { ...window(['sat']).window, timeZone: '\u001B[2J\n' } }),
  )
  expect(found).toMatchObject([{ message: expect.stringContaining('zone \\u001b[2J\\u000a') }])
})

test('the runbook lists each code with its severity', () => {
  const [, section = ''] = readFileSync('docs/runbook.md', 'utf8').split('## Problems in files')
  const entries = section.matchAll(/`(\w+)`\S* \((error|warning|note)\)/g)
  const listed = [...entries].map(([, code, severity]) => [code, severity])
  expect(Object.fromEntries(listed)).toEqual(SEVERITIES)
})
