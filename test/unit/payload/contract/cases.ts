/** What the payload does, as a table. */
import type { Reason } from '../../../../src/payload/refusal.ts'
import type { Success } from '../../../../src/payload/options.ts'
import type { Call, ReleaseFault, Setup } from './subject.ts'

export type Result = Reason | Success['result']

export type Step =
  | { readonly do: 'run'; readonly call: Call; readonly result: Result; readonly onDisk: string }
  | { readonly do: 'losePower'; readonly call: Call; readonly onDisk: string }
  | { readonly do: 'installManually'; readonly version: string }
  | { readonly do: 'loseNetworkWith'; readonly version: string }
  | { readonly do: 'breakMachine' }

export interface Case extends Setup {
  readonly name: string
  readonly steps: readonly Step[]
  /** How many backups exist at the end. */
  readonly backups: number
}

export const OLD = 'v1.32.11+rke2r2'
export const PATCH = 'v1.32.12+rke2r1'
const OLDER = 'v1.32.10+rke2r1'
const OLDER_REVISION = 'v1.32.11+rke2r1'
const MINOR = 'v1.33.10+rke2r1'
/** The patch release after `MINOR`, with etcd 3.6. */
const ETCD = 'v1.33.11+rke2r1'
const TWO_MINORS = 'v1.34.2+rke2r1'

const k3s = (version: string): string => version.replace('rke2r', 'k3s')

export const callOf = (to: string, more: Partial<Call> = {}): Call => ({
  command: 'upgrade',
  to,
  fault: undefined,
  attempt: 'plan/1/',
  flags: [],
  env: {},
  ...more,
})

function upgrade(to: string, result: Result, onDisk: string, more: Partial<Call> = {}): Step {
  return { do: 'run', call: callOf(to, more), result, onDisk }
}

const prepare: typeof upgrade = (to, result, onDisk, more) =>
  upgrade(to, result, onDisk, { ...more, command: 'prepare' })

const rollbackFrom = (version: string) => ({ env: { DROVER_PAYLOAD_ROLLBACK_FROM: version } })

type StepRow = readonly [
  role: Setup['role'],
  from: string,
  to: string,
  fault: ReleaseFault | undefined,
  result: Result,
]

const STEPS: readonly StepRow[] = [
  ['agent', OLD, PATCH, undefined, 'Upgraded'],
  ['agent', OLD, PATCH, 'crash', 'RolledBack'],
  ['agent', OLD, PATCH, 'hang', 'RolledBack'],
  ['agent', OLD, MINOR, 'apiServer', 'Upgraded'],
  ['agent', OLD, MINOR, 'diesAfterServing', 'RolledBack'],
  ['agent', OLD, TWO_MINORS, undefined, 'Upgraded'],
  ['server', OLD, PATCH, undefined, 'Upgraded'],
  ['server', OLD, PATCH, 'crash', 'RolledBack'],
  ['server', OLD, PATCH, 'apiServer', 'RolledBack'],
  ['server', OLD, PATCH, 'diesAfterServing', 'RolledBack'],
  ['server', OLD, MINOR, undefined, 'Upgraded'],
  ['server', OLD, MINOR, 'crash', 'RolledBack'],
  ['server', OLD, MINOR, 'hang', 'RolledBack'],
  ['server', OLD, MINOR, 'apiServer', 'RolledBack'],
  ['server', OLD, MINOR, 'kube-scheduler', 'DatastoreTouched'],
  ['server', OLD, MINOR, 'diesAfterServing', 'DatastoreTouched'],
  ['server', MINOR, ETCD, 'apiServer', 'RolledBack'],
  ['server', MINOR, ETCD, 'diesAfterServing', 'RolledBack'],
  ['sole server', MINOR, ETCD, undefined, 'Upgraded'],
  ['sole server', MINOR, ETCD, 'crash', 'RolledBack'],
  ['sole server', MINOR, ETCD, 'apiServer', 'DatastoreTouched'],
  ['sole server', MINOR, ETCD, 'diesAfterServing', 'DatastoreTouched'],
  ['server', k3s(OLD), k3s(PATCH), 'diesAfterServing', 'RolledBack'],
  ['server', k3s(OLD), k3s(MINOR), 'crash', 'RolledBack'],
  ['server', k3s(OLD), k3s(MINOR), 'diesAfterServing', 'DatastoreTouched'],
  ['server', k3s(MINOR), k3s(ETCD), 'diesAfterServing', 'RolledBack'],
  ['sole server', k3s(MINOR), k3s(ETCD), 'diesAfterServing', 'DatastoreTouched'],
  ['SQLite server', k3s(OLD), k3s(PATCH), undefined, 'Upgraded'],
  ['SQLite server', k3s(OLD), k3s(MINOR), 'crash', 'RolledBack'],
  ['SQLite server', k3s(OLD), k3s(MINOR), 'diesAfterServing', 'DatastoreTouched'],
  ['SQLite server', k3s(MINOR), k3s(ETCD), 'diesAfterServing', 'RolledBack'],
]

const stepCase = ([role, from, to, fault, result]: StepRow): Case => ({
  name: `${from} to ${to} (${fault ?? 'good'}) ends with ${result}`,
  role,
  version: from,
  steps: [
    prepare(to, 'Prepared', from, { fault }),
    upgrade(to, result, result === 'RolledBack' ? from : to, { fault }),
  ],
  backups: role === 'agent' ? 0 : 1,
})

type VersionRow = readonly [
  role: Setup['role'],
  from: string,
  to: string,
  options: Partial<Call>,
  result: Result,
]

const VERSIONS: readonly VersionRow[] = [
  ['agent', OLD, k3s(PATCH), {}, 'WrongDistribution'],
  ['agent', OLD, OLDER, {}, 'Downgrade'],
  ['agent', OLD, OLDER_REVISION, {}, 'Downgrade'],
  ['agent', OLD, OLDER, { flags: ['--allow-downgrade'] }, 'Upgraded'],
  ['agent', OLD, OLDER, { env: { DROVER_PAYLOAD_ALLOW_DOWNGRADE: 'true' } }, 'Upgraded'],
  ['agent', OLD, OLDER, { ...rollbackFrom(PATCH), flags: ['--allow-downgrade'] }, 'Downgrade'],
  ['agent', OLDER, OLD, rollbackFrom(PATCH), 'Upgraded'],
  ['agent', MINOR, OLD, rollbackFrom(MINOR), 'Upgraded'],
  ['server', PATCH, OLD, rollbackFrom(PATCH), 'Upgraded'],
  ['server', MINOR, OLD, rollbackFrom(MINOR), 'Downgrade'],
  ['server', MINOR, OLD, { flags: ['--allow-downgrade'] }, 'Upgraded'],
  ['server', OLD, TWO_MINORS, {}, 'MinorSkipped'],
  ['server', OLD, TWO_MINORS, { flags: ['--allow-skip'] }, 'Upgraded'],
]

function versionCase([role, from, to, options, result]: VersionRow): Case {
  const isAllowed = result === 'Upgraded'
  return {
    name: `${from} to ${to} with ${JSON.stringify(options)} ends with ${result}`,
    role,
    version: from,
    steps: [
      prepare(to, isAllowed ? 'Prepared' : result, from, options),
      upgrade(to, result, isAllowed ? to : from, options),
    ],
    backups: isAllowed && role !== 'agent' ? 1 : 0,
  }
}

const CRASH = { fault: 'crash' } as const
const SCHEDULER = { fault: 'kube-scheduler' } as const
const SECOND_ATTEMPT = { attempt: 'plan/2/' }
const RETRY = { attempt: 'plan/1/again' }
const NO_BACKUP = { env: { DROVER_PAYLOAD_SNAPSHOT: 'off' } }
const BACKUP_ONLY = { env: { DROVER_PAYLOAD_BACKUP_ONLY: 'true' } }

const HISTORIES: readonly Case[] = [
  {
    name: 'the running release needs no backup',
    role: 'server',
    version: OLD,
    steps: [prepare(OLD, 'Prepared', OLD), upgrade(OLD, 'AlreadyThere', OLD)],
    backups: 0,
  },
  {
    name: 'a failed release is installed once per attempt',
    role: 'server',
    version: OLD,
    steps: [
      prepare(PATCH, 'Prepared', OLD, CRASH),
      upgrade(PATCH, 'RolledBack', OLD, CRASH),
      upgrade(PATCH, 'AlreadyTried', OLD, CRASH),
      prepare(PATCH, 'AlreadyTried', OLD, CRASH),
      upgrade(PATCH, 'RolledBack', OLD, { ...CRASH, flags: ['--force'] }),
      upgrade(PATCH, 'RolledBack', OLD, { ...CRASH, ...SECOND_ATTEMPT }),
      prepare(PATCH, 'Prepared', OLD, { ...CRASH, ...RETRY }),
      upgrade(PATCH, 'RolledBack', OLD, { ...CRASH, ...RETRY }),
      upgrade(OLD, 'AlreadyThere', OLD, rollbackFrom(PATCH)),
    ],
    backups: 2,
  },
  {
    name: 'a retry on the new minor version takes no snapshot, and fails again',
    role: 'server',
    version: OLD,
    steps: [
      upgrade(MINOR, 'DatastoreTouched', MINOR, SCHEDULER),
      upgrade(MINOR, 'AlreadyTried', MINOR, SCHEDULER),
      prepare(MINOR, 'Prepared', MINOR, { ...SCHEDULER, ...RETRY }),
      upgrade(MINOR, 'NotProven', MINOR, { ...SCHEDULER, ...RETRY }),
      upgrade(OLD, 'Downgrade', MINOR, rollbackFrom(MINOR)),
    ],
    backups: 1,
  },
  {
    name: 'a release can be installed again after a requested rollback',
    role: 'agent',
    version: OLD,
    steps: [
      upgrade(PATCH, 'Upgraded', PATCH),
      upgrade(OLD, 'Upgraded', OLD, rollbackFrom(PATCH)),
      upgrade(PATCH, 'Upgraded', PATCH),
    ],
    backups: 0,
  },
  {
    name: 'only a requested retry undoes a manual rollback',
    role: 'agent',
    version: OLD,
    steps: [
      upgrade(PATCH, 'Upgraded', PATCH),
      { do: 'installManually', version: OLD },
      upgrade(PATCH, 'AlreadyTried', OLD, SECOND_ATTEMPT),
      upgrade(PATCH, 'Upgraded', PATCH, RETRY),
    ],
    backups: 0,
  },
  {
    name: 'the old release does not start either',
    role: 'agent',
    version: OLD,
    steps: [
      { do: 'breakMachine' },
      upgrade(PATCH, 'RollbackFailed', OLD),
      upgrade(PATCH, 'AlreadyTried', OLD, SECOND_ATTEMPT),
    ],
    backups: 0,
  },
  {
    name: '--no-rollback leaves the failed release',
    role: 'agent',
    version: OLD,
    steps: [upgrade(PATCH, 'NotProven', PATCH, { ...CRASH, flags: ['--no-rollback'] })],
    backups: 0,
  },
  {
    name: 'the next pod continues after a power loss',
    role: 'server',
    version: OLD,
    steps: [
      { do: 'losePower', call: callOf(MINOR), onDisk: MINOR },
      upgrade(MINOR, 'Upgraded', MINOR),
    ],
    backups: 1,
  },
  {
    name: 'an agent boots with the old release, and the next pod starts over',
    role: 'agent',
    version: OLD,
    steps: [
      { do: 'losePower', call: callOf(MINOR), onDisk: OLD },
      upgrade(MINOR, 'Upgraded', MINOR),
    ],
    backups: 0,
  },
  {
    name: 'a boot does not undo a requested rollback',
    role: 'agent',
    version: PATCH,
    steps: [{ do: 'losePower', call: callOf(OLD, rollbackFrom(PATCH)), onDisk: OLD }],
    backups: 0,
  },
  {
    name: 'a node that is not Ready with the release is rolled back',
    role: 'agent',
    version: OLD,
    steps: [{ do: 'loseNetworkWith', version: PATCH }, upgrade(PATCH, 'RolledBack', OLD)],
    backups: 0,
  },
  {
    name: 'the next pod rolls back after a power loss',
    role: 'server',
    version: OLD,
    steps: [
      { do: 'losePower', call: callOf(PATCH, { fault: 'apiServer' }), onDisk: OLD },
      upgrade(PATCH, 'RolledBack', OLD, { fault: 'apiServer' }),
    ],
    backups: 0,
  },
  {
    name: 'etcd 3.6 can go back while another member has 3.5',
    role: 'server',
    version: MINOR,
    steps: [upgrade(ETCD, 'Upgraded', ETCD), upgrade(MINOR, 'Upgraded', MINOR, rollbackFrom(ETCD))],
    backups: 1,
  },
  {
    name: 'etcd 3.6 cannot go back once all members have run it',
    role: 'sole server',
    version: MINOR,
    steps: [upgrade(ETCD, 'Upgraded', ETCD), upgrade(MINOR, 'Downgrade', ETCD, rollbackFrom(ETCD))],
    backups: 1,
  },
  {
    name: 'backups can be turned off',
    role: 'server',
    version: OLD,
    steps: [
      prepare(MINOR, 'Prepared', OLD, NO_BACKUP),
      upgrade(MINOR, 'Upgraded', MINOR, NO_BACKUP),
    ],
    backups: 0,
  },
  {
    name: 'a backup for another server checks no versions',
    role: 'server',
    version: OLD,
    steps: [
      prepare(OLDER, 'Prepared', OLD, BACKUP_ONLY),
      prepare(OLD, 'Prepared', OLD, BACKUP_ONLY),
    ],
    backups: 2,
  },
  {
    name: 'a server that is prepared ahead takes no backup',
    role: 'server',
    version: OLD,
    steps: [prepare(PATCH, 'Prepared', OLD, { env: { DROVER_PAYLOAD_AHEAD: 'true' } })],
    backups: 0,
  },
  {
    name: 'a backup for another server needs etcd',
    role: 'agent',
    version: OLD,
    steps: [prepare(PATCH, 'SnapshotFailed', OLD, BACKUP_ONLY)],
    backups: 0,
  },
]

export const CASES: readonly Case[] = [
  ...STEPS.map(stepCase),
  ...VERSIONS.map(versionCase),
  ...HISTORIES,
]
