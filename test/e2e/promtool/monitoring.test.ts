/**
 * What the alerts of `manifests/components/monitoring` do, and whether its queries are valid,
 * according to Prometheus' own promtool.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { prometheusMetrics } from '../../../src/observability/prometheus.ts'
import { alerts, queries, rules } from '../../support/manifests/monitoring.ts'

/**
 * Runs promtool in a folder with these files, as JSON, which is YAML. Throws with its output when
 * it finds an error.
 */
function promtool(files: Readonly<Record<string, unknown>>, ...args: readonly string[]): string {
  const cwd = mkdtempSync(join(tmpdir(), 'drover-promtool-'))
  try {
    for (const [name, content] of Object.entries(files))
      writeFileSync(join(cwd, name), JSON.stringify(content))
    return execFileSync('promtool', args, { cwd, encoding: 'utf8', stdio: 'pipe' })
  } catch (error) {
    const { stdout, stderr } = error as { stdout?: string; stderr?: string }
    throw new Error(`promtool ${args.join(' ')}: ${stdout}${stderr}`, { cause: error })
  } finally {
    rmSync(cwd, { recursive: true })
  }
}

interface Case {
  readonly what: string
  /**
   * One value a minute, in promtool's notation: `1x9` is ten times 1, `0+2x9` rises by 2, `_` is a
   * missing value.
   */
  readonly series: Readonly<Record<string, string>>
  readonly alert: string
  /** Minutes at which the alert does not fire, and at which it does. */
  readonly silent: readonly number[]
  readonly firing?: readonly number[]
  readonly labels?: Readonly<Record<string, string>>
  readonly summary?: string
  readonly runbook?: string
}

const from = (pod: string): string => `job="drover", namespace="system-upgrade", pod="${pod}"`
const A = from('drover-a')
const B = from('drover-b')
const AGENTS = 'plan="system-upgrade/agents"'
const NAMESPACE = { namespace: 'system-upgrade' }
const ABOUT = { ...NAMESPACE, plan: 'system-upgrade/agents' }

const SERVERS = 'plan="system-upgrade/servers"'
const RELEASE = 'v1.33.4+rke2r1'
const VERSION = `version="${RELEASE}"`

/** Each situation is checked against all alerts: at most one may fire for it. */
const SITUATIONS: readonly (Pick<Case, 'what' | 'series'> & Partial<Case>)[] = [
  {
    what: 'a release that waits while the last one soaks',
    series: {
      [`drover_holds{${A}, ${AGENTS}, reason="ReleasePending", ended_by="time"}`]: '1x60',
      [`drover_release_start_timestamp_seconds{${A}, ${AGENTS}, ${VERSION}}`]: '600000x60',
      [`drover_release_soak{${A}, ${SERVERS}, ${VERSION}, state="Soaking"}`]: '1x60',
      [`drover_cluster_health{${A}, ${SERVERS}, state="Healthy"}`]: '1x60',
    },
  },
  {
    what: 'a release that somebody has blocked',
    series: {
      [`drover_stalled{${A}, ${AGENTS}, reason="ReleaseBlocked", ended_by="person"}`]: '1x60',
      [`drover_release_soak{${A}, ${AGENTS}, ${VERSION}, state="Overdue"}`]: '1x60',
    },
  },
  {
    what: 'a channel that has been silent for a day, also when the leader changes',
    series: {
      [`drover_channel_silent_seconds{${A}, ${AGENTS}}`]: '85800+60x19 stale',
      [`drover_channel_silent_seconds{${B}, ${AGENTS}}`]: '_x20 87000+60x40',
      [`drover_channel_silent_seconds{${B}, ${SERVERS}}`]: '_x20 87000+60x40',
      [`drover_channel_polls_total{${B}, result="error"}`]: '0+1x60',
    },
    alert: 'DroverChannelSilent',
    silent: [15],
    firing: [16, 21],
    labels: NAMESPACE,
    summary: 'A release channel has not returned a release for more than a day',
    runbook: 'docs/runbook.md#silent-channel',
  },
  {
    what: 'a release that is withdrawn after the servers got it',
    series: {
      [`drover_release_withdrawn{${A}, ${SERVERS}, ${VERSION}}`]: '1x60',
      [`drover_release_withdrawn{${A}, ${AGENTS}, ${VERSION}}`]: '1x60',
      [`drover_release_soak{${A}, ${SERVERS}, ${VERSION}, state="Overdue"}`]: '1x60',
      [`drover_stalled{${A}, ${AGENTS}, reason="ReleaseWithdrawn", ended_by="person"}`]: '1x60',
    },
    alert: 'DroverReleaseWithdrawn',
    silent: [4],
    firing: [5],
    labels: { ...NAMESPACE, version: RELEASE },
    summary: `The channel has withdrawn release ${RELEASE}`,
    runbook: 'docs/runbook.md#withdrawn-release',
  },
  {
    what: 'a degraded cluster that fails a soak and stops a rollout',
    series: {
      [`drover_cluster_health{${A}, ${SERVERS}, state="Degraded"}`]: '1x60',
      [`drover_release_soak{${A}, ${SERVERS}, ${VERSION}, state="Interrupted"}`]: '1x60',
      [`drover_stalled{${A}, ${AGENTS}, reason="ClusterDegraded", ended_by="person"}`]: '1x60',
    },
    alert: 'DroverClusterDegraded',
    silent: [4],
    firing: [5],
    labels: NAMESPACE,
    summary: 'The cluster is in a worse state than before the upgrade',
    runbook: 'docs/runbook.md#degraded-cluster',
  },
  {
    what: 'a cluster that is degraded because a node is lost',
    series: {
      [`drover_cluster_health{${A}, ${SERVERS}, state="Degraded"}`]: '1x60',
      [`drover_failed_nodes{${A}, ${AGENTS}, reason="NodeLost"}`]: '1x60',
    },
    alert: 'DroverNodeLost',
  },
  ...['Interrupted', 'Overdue'].map((state) => ({
    what: `a soak that is ${state} without a known cause`,
    series: {
      [`drover_release_soak{${A}, ${SERVERS}, ${VERSION}, state="${state}"}`]: '1x60',
      [`drover_release_soak{${A}, ${AGENTS}, ${VERSION}, state="${state}"}`]: '1x60',
      [`drover_cluster_health{${A}, ${AGENTS}, state="Unknown"}`]: '1x60',
    },
    alert: 'DroverSoakStuck',
    silent: [29],
    firing: [30],
    labels: { ...NAMESPACE, version: RELEASE },
    summary: `The soak of version ${RELEASE} cannot end`,
    runbook: 'docs/runbook.md#stuck-soak',
  })),
]

const CASES: readonly Case[] = [
  ...SITUATIONS.filter((one): one is Case => one.firing !== undefined),
  {
    what: 'a wave that waits for approval, also when the leader changes',
    series: {
      [`drover_stalled{${A}, ${AGENTS}, reason="AwaitingApproval", ended_by="person"}`]:
        '_ 1x3 stale',
      [`drover_stalled{${B}, ${AGENTS}, reason="AwaitingApproval", ended_by="person"}`]:
        '_x4 1x10 stale',
    },
    alert: 'DroverNeedsPerson',
    silent: [0, 5, 20],
    firing: [6, 14],
    labels: { ...ABOUT, reason: 'AwaitingApproval' },
    summary: 'Plan system-upgrade/agents needs manual action: AwaitingApproval',
    runbook: 'docs/runbook.md#awaitingapproval',
  },
  {
    what: 'a Plan that somebody has paused, a failed node, and a wait that the cluster can end',
    series: {
      [`drover_stalled{${A}, ${AGENTS}, reason="Paused", ended_by="person"}`]: '1x20',
      [`drover_stalled{${A}, plan="system-upgrade/servers", reason="NodeFailed", ended_by="person"}`]:
        '1x20',
      [`drover_stalled{${A}, plan="system-upgrade/others", reason="BudgetReached", ended_by="cluster"}`]:
        '1x20',
    },
    alert: 'DroverNeedsPerson',
    silent: [20],
  },
  {
    what: 'a budget that stays used up',
    series: {
      [`drover_stalled{${A}, ${AGENTS}, reason="BudgetReached", ended_by="cluster"}`]:
        '_ 1x3 stale',
      [`drover_stalled{${A}, ${AGENTS}, reason="DrainPutOff", ended_by="time"}`]: '_x4 1x3 stale',
      [`drover_stalled{${A}, plan="system-upgrade/others", reason="Paused", ended_by="person"}`]:
        '1x20',
    },
    alert: 'DroverNotMoving',
    silent: [0, 10],
    firing: [1, 7],
    labels: ABOUT,
    summary: 'Plan system-upgrade/agents has made no progress for a long time',
    runbook: 'docs/runbook.md#runbook',
  },
  {
    what: 'two lost nodes among others that failed',
    series: {
      [`drover_failed_nodes{${A}, ${AGENTS}, reason="NodeLost"}`]: '_ 2x5 stale',
      [`drover_failed_nodes{${A}, ${AGENTS}, reason="JobFailed"}`]: '3x10',
    },
    alert: 'DroverNodeLost',
    silent: [0, 7],
    firing: [1],
    labels: ABOUT,
    summary: 'Plan system-upgrade/agents: 2 node(s) did not come back after the upgrade',
    runbook: 'docs/runbook.md#nodelost',
  },
  {
    what: 'failed nodes, besides one that is lost',
    series: {
      [`drover_failed_nodes{${A}, ${AGENTS}, reason="NodeLost"}`]: '1x10',
      [`drover_failed_nodes{${A}, ${AGENTS}, reason="JobFailed"}`]: '_ 3x5 stale',
    },
    alert: 'DroverNodeFailed',
    silent: [0, 7],
    firing: [1],
    labels: { ...ABOUT, reason: 'JobFailed' },
    summary: 'Plan system-upgrade/agents: the upgrade failed on 3 node(s) with JobFailed',
    runbook: 'docs/runbook.md#failures',
  },
  {
    what: 'a leader that goes, while another program still has one',
    series: {
      [`leader_election_master_status{${A}, name="system-upgrade-controller"}`]: '1x5 0x20',
      'leader_election_master_status{job="kube-scheduler", name="kube-scheduler"}': '1x30',
    },
    alert: 'DroverNoLeader',
    silent: [5, 10],
    firing: [11],
    summary: 'Drover has no leader',
    runbook: 'docs/runbook.md#no-leader',
  },
  {
    what: 'a change of the leader that takes three minutes',
    series: {
      [`leader_election_master_status{${A}, name="system-upgrade-controller"}`]: '1x5 stale',
      [`leader_election_master_status{${B}, name="system-upgrade-controller"}`]: '_x8 1x20',
    },
    alert: 'DroverNoLeader',
    silent: [5, 8, 15, 25],
  },
  {
    what: 'no replica at all',
    series: { up: '1x10' },
    alert: 'DroverNoLeader',
    silent: [4],
    firing: [5],
    summary: 'Drover has no leader',
    runbook: 'docs/runbook.md#no-leader',
  },
  {
    what: 'a pass that fails now and then, and later each time',
    series: {
      [`controller_runtime_reconcile_errors_total{${A}, controller="plan"}`]: '0x9 1x9 1+1x10',
      'controller_runtime_reconcile_errors_total{job="another", namespace="system-upgrade", controller="plan"}':
        '0+9x30',
    },
    alert: 'DroverErrors',
    silent: [15, 20],
    firing: [30],
    labels: NAMESPACE,
    summary: 'Drover is failing to reconcile Plans',
    runbook: 'docs/runbook.md#internalerror',
  },
  {
    what: 'a channel that is down for half an hour, and is asked again every five minutes',
    series: {
      [`drover_channel_polls_total{${A}, result="resolved"}`]: '0+1x200',
      [`drover_channel_polls_total{${A}, result="error"}`]: '0x60 1x4 2x4 3x4 4x4 5x4 6x100',
    },
    alert: 'DroverChannelFails',
    silent: [60, 70, 180],
    firing: [85],
    labels: NAMESPACE,
    summary: 'A release channel is not returning a valid version',
    runbook: 'docs/runbook.md#versionunresolved',
  },
  {
    what: 'a webhook that refuses one notification',
    series: {
      [`drover_notifications_total{${A}, result="refused"}`]: '0x9 1x100',
      [`drover_notifications_total{${A}, result="retried"}`]: '0+1x110',
    },
    alert: 'DroverNotificationFailed',
    silent: [9, 75],
    firing: [10, 60],
    labels: NAMESPACE,
    summary: 'Drover could not deliver a notification to a webhook',
    runbook: 'docs/runbook.md#warnings',
  },
]

test.each(CASES)(
  '$alert: $what',
  ({ series, alert, silent, firing = [], labels, summary, runbook }) => {
    const rule = alerts.find((one) => one.alert === alert)
    const fired = {
      exp_labels: { ...rule?.labels, ...labels },
      exp_annotations: { summary, description: rule?.annotations.description, runbook },
    }
    const unit = {
      interval: '1m',
      input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
      alert_rule_test: [
        ...silent.map((minute) => ({ eval_time: `${minute}m`, alertname: alert })),
        ...firing.map((minute) => ({
          eval_time: `${minute}m`,
          alertname: alert,
          exp_alerts: [fired],
        })),
      ],
    }
    const files = {
      'rules.yaml': rules,
      'test.yaml': { rule_files: ['rules.yaml'], evaluation_interval: '1m', tests: [unit] },
    }

    expect(promtool(files, 'test', 'rules', 'test.yaml')).toContain('SUCCESS')
  },
)

test.each(SITUATIONS)('no other alert fires for $what', ({ series, alert }) => {
  const all = { ...series, [`leader_election_master_status{${A}}`]: '1x60' }
  const unit = {
    interval: '1m',
    input_series: Object.entries(all).map(([name, values]) => ({ series: name, values })),
    promql_expr_test: [
      {
        expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: '59m',
        exp_samples: alert === undefined ? [] : [{ labels: `{alertname="${alert}"}`, value: 1 }],
      },
    ],
  }
  const files = {
    'rules.yaml': rules,
    'test.yaml': { rule_files: ['rules.yaml'], evaluation_interval: '1m', tests: [unit] },
  }

  expect(promtool(files, 'test', 'rules', 'test.yaml')).toContain('SUCCESS')
})

test('each alert has a case in which it fires', () => {
  expect(
    new Set(CASES.flatMap(({ alert, firing }) => (firing === undefined ? [] : alert))),
  ).toEqual(new Set(alerts.map(({ alert }) => alert)))
})

test('the metrics are valid, and are named as Prometheus recommends', async () => {
  const input = await prometheusMetrics().registry.metrics()

  expect(execFileSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' })).toBe('')
})

test('the rules are valid', () => {
  expect(promtool({ 'rules.yaml': rules }, 'check', 'rules', 'rules.yaml')).toContain(
    `SUCCESS: ${alerts.length} rules found`,
  )
})

test('the queries of the dashboard are valid', () => {
  const filled = queries.map(({ expr }, index) => ({
    record: `query:${index}`,
    expr: expr.replace(/\$__(rate_interval|range)/g, '5m').replaceAll('$plan', '.*'),
  }))
  const groups = [{ name: 'dashboard', rules: filled }]

  expect(promtool({ 'rules.yaml': { groups } }, 'check', 'rules', 'rules.yaml')).toContain(
    `SUCCESS: ${queries.length} rules found`,
  )
})
