/** Checks docs/reference/cli.md against the definitions of the commands, and json.md against their output. */
import { readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { dirname, relative } from 'node:path/posix'
import { listedCommands } from '../../../src/cli/command.ts'
import type { Flag } from '../../../src/cli/flag.ts'
import { spellingOf } from '../../../src/cli/help.ts'
import { COMMON_FLAGS } from '../../../src/cli/shared-flags.ts'
import type { NodeExplanation, PlanExplanation } from '../../../src/commands/explain/explanation.ts'
import { toJsonOutput } from '../../../src/commands/rehearse/run.ts'
import type { Rehearsal } from '../../../src/inspect/rehearsal/rehearse.ts'
import type { View } from '../../../src/inspect/view/view.ts'
import { recordedReleases } from '../../compatibility/recordings.ts'
import { readSurface } from '../../compatibility/surface/surface.ts'
import { COMMANDS } from '../../support/cli/commands.ts'
import { expectGeneratedText } from '../../support/docs/generated.ts'
import { documentedKeys, keysOf } from '../../support/docs/json-keys.ts'

const PAGE = 'docs/reference/cli.md'

/** Help texts use quotes and plain flags where Markdown uses code spans. */
const markdown = (text: string): string =>
  text
    .replaceAll(/"([^"]+)"|(?<= )(--[a-z-]+|DROVER_\w+=\w+)/g, '`$1$2`')
    .replaceAll(/docs\/(\S+\.md)/g, (path, name) => `[${name}](${relative(dirname(PAGE), path)})`)

const item = (flag: Flag): string => `- \`${spellingOf(flag)}\`: ${markdown(flag.description)}`

const showsFlag = (form: string, { name, short }: Flag): boolean =>
  form.split(/[ [\]]/).some((word) => word === `--${name}` || word === `-${short}`)

test('the commands and flags are those of --help', () => {
  const commands = listedCommands(COMMANDS)
  const common = new Set<unknown>(COMMON_FLAGS)
  const all = commands.flatMap(([, { flags }]) => flags)
  // Flags that several commands share are described once.
  const shared = [...new Set(all.filter((flag, index) => all.indexOf(flag) !== index))].filter(
    (flag) => !common.has(flag),
  )
  const offline = commands
    .filter(([, { flags }]) => !COMMON_FLAGS.every((flag) => flags.includes(flag)))
    .map(([name]) => `\`${name}\``)
  const sections = commands.flatMap(([name, { usage, description, flags }]) => {
    const options = flags.filter((flag) => shared.includes(flag))
    const suffix = options
      .filter((flag) => !usage.some((form) => showsFlag(form, flag)))
      .map((flag) => ` [${spellingOf(flag).replace(', ', '|')}]`)
      .join('')
    const own = flags.filter((flag) => !shared.includes(flag) && !common.has(flag))
    return [
      `### ${name}`,
      usage.map((form) => `\`drover ${form}${suffix}\``).join(', '),
      ...description.map(markdown),
      ...(own.length === 0 ? [] : [own.map(item).join('\n')]),
    ]
  })
  const blocks = [
    `All commands except ${new Intl.ListFormat('en').format(offline)} accept:`,
    COMMON_FLAGS.map(item).join('\n'),
    'Where the usage shows them:',
    shared.map(item).join('\n'),
    ...sections,
  ]
  expectGeneratedText(PAGE, `${blocks.join('\n\n')}\n`)
})

test('the exit codes include all that a release was recorded with', () => {
  const page = readFileSync(PAGE, 'utf8')
  const codes = recorded('exit code').flatMap(
    (entry) => /^drover .* exits (\d+) /.exec(entry)?.[1] ?? [],
  )
  expect(codes.length).toBeGreaterThan(0)
  expect(codes.filter((code) => !page.includes(`\n| ${code} |`))).toEqual([])
})

/** Makes every key required, so that a new key does not compile until the samples have it. */
type Complete<T> = T extends object ? { readonly [K in keyof T]-?: Complete<T[K]> } : T

const nodeCounts = { selected: 1, done: 0, inFlight: 0, failed: 0, held: 1 }
const blocker = { reason: 'NodeHeld', endedBy: 'person' } as const
const node = { name: 'a', plan: 'p', message: '', ...blocker }
const end = { at: '', minutes: 1, seconds: 1, after: '' }

const outlook = {
  upcoming: [{ version: '', firstSeen: '', startsAt: '', reason: '', message: '' }],
  withdrawn: [{ version: '', withdrawnAt: '', current: true }],
  silentSince: '',
  detachedPods: [{ workload: '', pod: '' }],
  health: {
    state: '',
    since: '',
    message: '',
    qualifiesAt: '',
    components: [{ name: '', state: '', reason: '', message: '', deadline: '' }],
  },
  lastQualified: { version: '', from: '', healthySince: '', qualifiedAt: '', revoked: '' },
  workloads: '',
  workloadsNotReturned: [{ name: '', message: '' }],
  rollback: { automatic: true, reason: '', message: '', fix: '' },
} as const

const STATUS: Complete<View> = {
  now: '',
  cluster: '',
  command: '',
  from: '',
  to: '',
  say: [
    {
      ...blocker,
      situation: 'NodeDown',
      topic: 'Upcoming',
      plans: [],
      release: '',
      ready: 'False',
      roles: [],
      failsAt: '',
      failure: {
        reason: '',
        summary: '',
        cause: '',
        operation: 'upgrade',
        target: '',
        machine: '',
        nodes: [
          { names: [], count: 1, version: '', ready: 'True', cordoned: true, attempt: 'None' },
        ],
      },
      failed: true,
      stalled: true,
      plan: '',
      node: '',
      alsoNodes: [],
      since: '',
      retryAt: '',
      blockedBy: '',
      text: '',
      more: '',
      log: '',
      run: [],
    },
  ],
  end,
  rollout: '',
  stillUpgrading: true,
  checkingHealth: true,
  chartWait: { node: '', from: '', to: '' },
  path: { target: '', step: 1, steps: 2 },
  kind: 'Rollback',
  history: [
    {
      id: '',
      kind: 'Rollback',
      from: [],
      target: '',
      outcome: 'Complete',
      startedAt: '',
      endedAt: '',
      requestedBy: '',
      plans: [],
      failed: 0,
      moreFailed: true,
      reconstructed: true,
    },
  ],
  endUnknown: true,
  leftOut: 1,
  nodeCounts,
  plans: [
    {
      name: 'p',
      concurrency: 1,
      complete: true,
      outdated: true,
      nodeCounts,
      waves: [],
      ...outlook,
    },
  ],
  nodes: [
    {
      ...node,
      wave: '',
      version: 'v1.33.3',
      phase: 'Pending',
      skipped: true,
      since: '',
      steps: [],
      expected: ['', ''],
    },
  ],
  inProgress: [{ name: '', phase: 'Upgrading' }],
  groups: [{ name: '', nodes: [], phases: '' }],
  skipped: [node],
}

const wait = { ...blocker, plan: 'p', node: 'a', message: '', blockedBy: '', fromMs: 0, untilMs: 0 }

const REHEARSAL: Complete<Rehearsal> = {
  fromMs: 0,
  end: { atMs: 0, earliestMs: 0, latestMs: 0 },
  upgrades: [
    { plan: 'p', node: 'a', version: '', takenAt: 0, startedAt: 0, endedAt: 0, failed: true },
  ],
  releases: [
    { plan: 'p', version: '', startsAt: 0, qualifiedAt: 0, reason: '', message: '', unseen: true },
  ],
  channelErrors: [],
  stops: [wait],
  refused: [wait],
  left: [{ plan: 'p', nodes: 1, names: [], why: wait }],
  blockers: [wait],
  failure: { plan: 'p', node: 'a', holds: 0, stopsAPI: true },
  assumed: [],
}

const blockers = [{ ...blocker, message: '', blockedBy: '', retryAt: '' }]

const EXPLAINED_NODE: Complete<NodeExplanation> = {
  node: '',
  version: '',
  ready: 'True',
  cordoned: true,
  cordonedBy: '',
  plans: [{ plan: '', phase: 'Done', hash: '', blockers, position: 1, behind: '', skippedFor: '' }],
  unreadablePlans: [],
}

const EXPLAINED_PLAN: Complete<PlanExplanation> = {
  plan: '',
  version: '',
  applying: [],
  complete: true,
  blockers,
  nodes: [{ name: '', phase: 'Done', blockers }],
  ...outlook,
}

const recorded = (kind: 'json key' | 'exit code'): string[] =>
  recordedReleases().flatMap(({ folder }) => readSurface(folder)[kind])

test.each([
  ['status', STATUS],
  ['rehearse', toJsonOutput(REHEARSAL)],
  ['explain node', EXPLAINED_NODE],
  // The table of `status` has the keys inside of these.
  [
    'explain plan',
    {
      ...EXPLAINED_PLAN,
      upcoming: [],
      withdrawn: [],
      health: {},
      lastQualified: {},
      rollback: {},
      workloadsNotReturned: [],
      detachedPods: [],
    },
  ],
] as const)('the keys of %s are exactly those of its type', (command, sample) => {
  expect(documentedKeys(command)).toEqual(keysOf(sample))
})

test.each(['status', 'rehearse'] as const)(
  'the keys of %s include all released ones',
  (command) => {
    const released = recorded('json key').flatMap((entry) => {
      const [source, key = ''] = entry.split(' ')
      return source === command ? [key] : []
    })
    expect(released.length).toBeGreaterThan(20)
    expect(documentedKeys(command)).toEqual(expect.arrayContaining(released))
  },
)
