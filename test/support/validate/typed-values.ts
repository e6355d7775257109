/** Values as people type them, in YAML, each with the fix that it must get. */
import { parse, stringify } from 'yaml'
import { plan, policy } from './kit.ts'

type Case = readonly [kind: 'Plan' | 'RolloutPolicy', spec: string, fix: string]

const each = (kind: Case[0], spec: string, fixes: Readonly<Record<string, string>>): Case[] =>
  Object.entries(fixes).map(([value, fix]) => [kind, spec.replace('$', () => value), fix])

const LOCAL = '. For local time, replace Z with an offset such as +01:00'
const WINDOW = 'windows: [{start: "0 22 * * SAT", duration: 6h, timeZone: $}]'

export const TYPED: readonly Case[] = [
  ...each('RolloutPolicy', 'soak: $', {
    '1 day': 'Use "24h"',
    '2w': 'Use "336h"',
    '1 hour': 'Use "1h"',
    '1h 30min': 'Use "1h30m"',
    '1d 12h': 'Use "36h"',
    '1,5h': 'Use "1h30m"',
    '.5h': 'Use "30m"',
    '6H': 'Use "6h"',
    PT90S: 'Use "1m30s"',
    '90': 'Add a unit: "90s", "90m" or "90h"',
    '"90"': 'Add a unit: "90s", "90m" or "90h"',
    '0': 'Use "0s"',
    P1M: 'use a duration such as 90s, 15m or 1h30m',
    '1 month': 'use a duration such as 90s, 15m or 1h30m',
  }),
  ...each('RolloutPolicy', 'failure: {backoff: {cap: $}}', { '2d': 'Use "48h"' }),
  ...each('RolloutPolicy', 'lead: $', { auto: 'Use "Auto"', '30 min': 'Use "30m"' }),
  ...each('RolloutPolicy', WINDOW, {
    Berlin: 'Use "Europe/Berlin"',
    'America/New York': 'Use "America/New_York"',
    CEST: 'Use "Europe/Berlin"',
    'UTC+2': 'Use "Etc/GMT-2"',
    '"-05:00"': 'Use "Etc/GMT+5"',
    IST: 'unknown time zone IST. Use an IANA name such as Europe/Berlin',
  }),
  ...each('RolloutPolicy', 'windows: [{start: "$", duration: 6h}]', {
    '22:00': 'Use "0 22 * * *"',
    'Saturday 10pm': 'Use "0 22 * * SAT"',
    'every Sunday at 2:30': 'Use "30 2 * * SUN"',
    daily: 'Use "@daily"',
    '0 22 * * SAT, SUN': 'Use "0 22 * * SAT,SUN"',
    '0 22 * * 5-1': 'Use "0 22 * * FRI,SAT,SUN,MON"',
    '0 22 * * weekends': 'Use "0 22 * * SAT,SUN"',
    '0 0 22 * * SAT': 'Use "0 22 * * SAT"',
    'CRON_TZ=Asia/Tokyo 0 22 * * SAT': 'Use "0 22 * * SAT", and set timeZone to "Asia/Tokyo"',
  }),
  ...each('RolloutPolicy', 'exclusions: [{from: $, to: "2027-01-04T00:00:00Z"}]', {
    '2026-12-18': `Use "2026-12-18T00:00:00Z"${LOCAL}`,
    '18.12.2026': `Use "2026-12-18T00:00:00Z"${LOCAL}`,
    '"2026-12-18 9:30"': `Use "2026-12-18T09:30:00Z"${LOCAL}`,
    '2026-12-18T22:00:00': `Use "2026-12-18T22:00:00Z"${LOCAL}`,
    '2026-12-18T22:00Z': 'Use "2026-12-18T22:00:00Z"',
    '2026-12-18T22:00:00+0100': 'Use "2026-12-18T22:00:00+01:00"',
    '2026-02-30T00:00:00Z': 'must be a date that exists and a time with seconds',
    '01/02/2026': 'such as 2026-12-18T00:00:00Z, got "01/02/2026"',
  }),
  ...each('RolloutPolicy', 'exclusions: [{from: "2026-12-18T00:00:00Z", to: $}]', {
    '2027-01-04': `Use "2027-01-04T00:00:00Z", or "2027-01-04T23:59:59Z" to include that day${LOCAL}`,
  }),
  ...each('RolloutPolicy', 'budget: {maxUnavailable: $}', {
    '"25 %"': 'Use "25%"',
    '0.25': 'Use "25%"',
  }),
  ...each('RolloutPolicy', '$', {
    'failure: {retries: "3"}': 'Use 3, without quotes',
    'verify: {minReadySeconds: 2m}': 'Use 120, a number of seconds',
    'etcdSnapshot: {policy: required}': 'Use "Require"',
    'etcdSnapshot: {policy: Off}': 'Use "Off", with the quotes',
    'after: all': 'Use ["all"]',
    'planSelector: env=prod': 'Use {"matchLabels":{"env":"prod"}}',
    'notify: [{url: example.com/token}]': 'invalid value. Start the URL with https:// or http://',
    'notify: [{url: "https://example.com", events: node-failed}]': 'Use ["NodeFailed"]',
    'versionPath: {allow: [1.33.4+k3s1 to 1.32.9]}': 'Use "v1.33.4+k3s1>v1.32.9+k3s1"',
  }),
  ...each('Plan', 'window: {days: [$], startTime: "01:00", endTime: "05:00"}', {
    Saturday: 'Use "saturday"',
    '6': 'Use "saturday"',
    tues: 'Use "tuesday"',
    'FRI-MON': 'List each day: friday, saturday, sunday, monday',
  }),
  ...each('Plan', 'window: {days: $, startTime: "01:00", endTime: "05:00"}', {
    weekend: 'Use ["saturday","sunday"]',
  }),
  ...each('Plan', 'window: {days: [sat], startTime: "01:00", endTime: $}', {
    '10 PM': 'Use "22:00"',
    '9:30pm': 'Use "21:30"',
    '"22.00"': 'Use "22:00"',
    '22.30': 'Use "22:30"',
    '2200': 'Use "22:00"',
    '"24:00"': 'Use "23:59:59"',
    late: 'Invalid time format: late. Use a time of day such as "22:00"',
  }),
  ...each('Plan', 'window: {days: [sat], startTime: "01:00", endTime: 10pm, timeZone: $}', {
    'europe/berlin': 'Use "Europe/Berlin"',
  }),
  ...each('Plan', '$', {
    'concurrency: "2"': 'Use 2, without quotes',
    'jobActiveDeadlineSecs: 30m': 'Use 1800, a number of seconds',
    'postCompleteDelay: 1d': 'Use "24h"',
    'drain: true': 'Use {}',
    'drain: {timeout: 5 min}': 'Use "5m"',
    'nodeSelector: {kubernetes.io/os: linux}': 'Put labels under matchLabels',
    'nodeSelector: {matchExpressions: [{key: a, operator: exists}]}': 'Use "Exists"',
    'version: ""\n  channel: stable': 'Use "https://update.rke2.io/v1-release/channels/stable"',
  }),
]

export const ACCEPTED: readonly Case[] = [
  ...each('RolloutPolicy', WINDOW, { 'europe/berlin': '', utc: '', CET: '' }),
  ...each('RolloutPolicy', 'windows: [{start: "0 22 * * $", duration: 6h}]', {
    'SAT-SUN': '',
    Saturday: '',
  }),
  ...each('RolloutPolicy', '$', {
    'budget: {maxUnavailable: "2"}': '',
    'exclusions: [{from: "2026-12-18T00:00:00.5+01:00", to: "2027-01-04T00:00:00Z"}]': '',
  }),
]

/** Returns an object as YAML whose spec has the given text, unchanged. */
export function yamlWith(kind: Case[0], text: string): string {
  const { spec, ...head } = kind === 'Plan' ? plan() : policy({})
  const given = Object.keys(parse(`  ${text}`) as object)
  const others = Object.entries(spec).filter(([key]) => !given.includes(key))
  const lines = others.map(([key, value]) => `  ${key}: ${JSON.stringify(value)}\n`)
  return `${stringify(head)}spec:\n  ${text}\n${lines.join('')}`
}
