/**
 * The optional part for Prometheus and Grafana uses only what the controller really exposes.
 * test/e2e/promtool checks what the alerts do.
 */
import { beforeAll, describe, expect, test } from '@jest/globals'
import { FAILURE_REASONS, BLOCKER_REASONS } from '../../../src/api/reasons/reasons.ts'
import type { Deployment } from '../../../src/kube/objects/types.ts'
import type { SoakState } from '../../../src/observability/metrics.ts'
import { prometheusMetrics } from '../../../src/observability/prometheus.ts'
import type { Phase } from '../../../src/rollout/reconcile/decision.ts'
import { anchorsOf } from '../../support/docs/snippets.ts'
import { type Alert, alerts, part, queries } from '../../support/manifests/monitoring.ts'
import { manifestsOf, only } from '../../support/manifests/objects.ts'

interface PodMonitor {
  readonly spec: {
    readonly selector: { readonly matchLabels: Readonly<Record<string, string>> }
    readonly jobLabel: string
    readonly podMetricsEndpoints: readonly { readonly port: string }[]
  }
}

const { spec: monitor } = only<PodMonitor>(part, 'PodMonitor')
const pod = only<Deployment>(manifestsOf('manifests'), 'Deployment').spec?.template
const job = pod?.metadata?.labels?.[monitor.jobLabel]

/** Labels that the Prometheus Operator gives to all time series of a PodMonitor. */
const OF_THE_POD = ['container', 'endpoint', 'instance', 'job', 'namespace', 'pod']

const PHASES = {
  Pending: true,
  Preflight: true,
  Draining: true,
  Upgrading: true,
  Verifying: true,
  Soaking: true,
  Done: true,
  Failed: true,
} satisfies Record<Phase, true>

const SOAK_STATES = {
  Soaking: true,
  Interrupted: true,
  Overdue: true,
  Qualified: true,
} satisfies Record<SoakState, true>

/**
 * What labels can say. Of other labels the values are known from the start: the time series stand
 * at 0.
 */
const VALUES: Readonly<Record<string, readonly string[]>> = {
  'drover_nodes phase': Object.keys(PHASES),
  'drover_failed_nodes reason': FAILURE_REASONS,
  'drover_stalled reason': ['NodeFailed', ...Object.keys(BLOCKER_REASONS)],
  'drover_cluster_health state': ['Healthy', 'Degraded', 'Unknown'],
  'drover_release_soak state': Object.keys(SOAK_STATES),
  'drover_stalled ended_by': [...new Set(Object.values(BLOCKER_REASONS))],
}

/** Labels of each time series, with their values so far. */
const exposed = new Map<string, ReadonlyMap<string, ReadonlySet<string>>>()

beforeAll(async () => {
  const { registry } = prometheusMetrics()
  for (const { name, type, values } of await registry.getMetricsAsJSON()) {
    const { labelNames } = registry.getSingleMetric(name) as unknown as {
      labelNames: readonly string[]
    }
    const labels = new Map(
      labelNames.map((label) => [
        label,
        new Set(values.map((sample) => String((sample.labels as Record<string, unknown>)[label]))),
      ]),
    )
    if (String(type) !== 'histogram') exposed.set(name, labels)
    else {
      for (const suffix of ['sum', 'count']) exposed.set(`${name}_${suffix}`, labels)
      exposed.set(`${name}_bucket`, new Map([...labels, ['le', new Set()]]))
    }
  }
})

const GROUPING = /\b(?:by|on) \(([^)]*)\)/g
const OPERATORS = new Set(['and', 'or', 'unless'])

const groupedBy = (expr: string): readonly string[] =>
  [...expr.matchAll(GROUPING)].flatMap(([, labels = '']) => labels.split(', '))

/** The metrics of an expression, each with its matchers as `[label, values]`. */
function selectors(expr: string): readonly {
  readonly metric: string
  readonly matchers: readonly (readonly [string, string])[]
}[] {
  const plain = expr.replace(GROUPING, '').replace(/\[[^\]]*\]/g, '')
  return [...plain.matchAll(/\b([a-z_]\w*)\b(?!\s*\()(?:\{([^}]*)\})?/g)].flatMap(
    ([, metric = '', matchers = '']) =>
      OPERATORS.has(metric)
        ? []
        : [
            {
              metric,
              matchers: [...matchers.matchAll(/(\w+)(?:=~|!~|!=|=)"([^"]*)"/g)].map(
                ([, label = '', values = '']) => [label, values],
              ),
            },
          ],
  )
}

/** What an expression names and the controller does not expose. */
function unknownIn(expr: string): readonly string[] {
  const used = selectors(expr)
  const isLabel = (metric: string, label: string) =>
    OF_THE_POD.includes(label) || exposed.get(metric)?.has(label) === true
  return [
    ...(used.length === 0 ? ['no metric'] : []),
    ...used.flatMap(({ metric, matchers }) => [
      ...(exposed.has(metric) ? [] : [metric]),
      ...matchers.flatMap(([label, values]) => {
        if (!isLabel(metric, label)) return [`${metric} ${label}`]
        if (values === '$plan') return []
        const known =
          label === 'job'
            ? [job]
            : (VALUES[`${metric} ${label}`] ?? [...(exposed.get(metric)?.get(label) ?? [])])
        return values
          .split('|')
          .flatMap((value) => (known.includes(value) ? [] : [`${metric} ${label} ${value}`]))
      }),
    ]),
    ...groupedBy(expr).filter((label) => !used.some(({ metric }) => isLabel(metric, label))),
  ]
}

test('what does not exist is found', () => {
  expect(unknownIn('sum by (phase, node) (drover_nodes{phase="Lost"})')).toEqual([
    'drover_nodes phase Lost',
    'node',
  ])
  expect(unknownIn('rate(drover_drains_total{result=~"a|b"}[5m]) > 0')).toEqual([
    'drover_drains_total',
    'drover_drains_total result',
  ])
  expect(unknownIn('absent(up{job="drover"})')).toEqual(['up'])
  expect(
    unknownIn('drover_evictions_total{result=~"blocked|lost", job="other"} or vector(0)'),
  ).toEqual(['drover_evictions_total result lost', 'drover_evictions_total job other'])
  expect(unknownIn('vector(1)')).toEqual(['no metric'])
})

describe('alerts', () => {
  test.each(alerts)(
    '$alert names what exists, and fills its texts',
    ({ expr, annotations }: Alert) => {
      expect(unknownIn(expr)).toEqual([])
      const filled = Object.values(annotations).flatMap((text) =>
        [...text.matchAll(/\$labels\.(\w+)/g)].map((match) => match[1]),
      )
      expect(groupedBy(expr)).toEqual(expect.arrayContaining(filled))
    },
  )

  test.each(alerts)('$alert links to a section of the runbook', ({ annotations }: Alert) => {
    const [page = '', anchor = ''] = annotations.runbook.split('#')
    const reasons =
      anchor === '{{ $labels.reason | toLower }}'
        ? Object.keys(BLOCKER_REASONS).map((reason) => reason.toLowerCase())
        : [anchor]

    expect(page).toBe('docs/runbook.md')
    expect(anchorsOf(page)).toEqual(expect.arrayContaining(reasons))
  })
})

test.each(queries)('the dashboard shows what exists: $title: $expr', ({ expr, legend }) => {
  expect(unknownIn(expr)).toEqual([])
  const shown = [...legend.matchAll(/\{\{(\w+)\}\}/g)].map((match) => match[1])
  const grouped = groupedBy(expr)
  expect(grouped.length > 0 ? grouped : OF_THE_POD).toEqual(expect.arrayContaining(shown))
})

test('the PodMonitor finds the pods of the controller and their metrics', () => {
  expect(pod?.metadata?.labels).toMatchObject(monitor.selector.matchLabels)
  const ports = pod?.spec?.containers.flatMap(({ ports: all = [] }) => all.map(({ name }) => name))
  expect(monitor.podMetricsEndpoints.map(({ port }) => port)).toEqual(ports)
})
