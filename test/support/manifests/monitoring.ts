/** Reads the alerts and the dashboard of the optional part for Prometheus and Grafana. */
import type { ConfigMap } from '../../../src/kube/objects/types.ts'
import { manifestsOf, only } from './objects.ts'

export interface Alert {
  readonly alert: string
  readonly expr: string
  readonly labels: Readonly<Record<string, string>>
  readonly annotations: {
    readonly summary: string
    readonly description: string
    readonly runbook: string
  }
}

interface Panel {
  readonly title: string
  readonly targets?: readonly { readonly expr: string; readonly legendFormat?: string }[]
}

export const part = manifestsOf('manifests/components/monitoring')

/** In the format of Prometheus' own rule files. */
export const rules = only<{
  spec: { groups: readonly { name: string; rules: readonly Alert[] }[] }
}>(part, 'PrometheusRule').spec

export const alerts = rules.groups.flatMap((group) => group.rules)

const [dashboard = ''] = Object.values(only<ConfigMap>(part, 'ConfigMap').data ?? {})

/** Every query of the dashboard's panels. */
export const queries = (JSON.parse(dashboard) as { panels: readonly Panel[] }).panels.flatMap(
  ({ title, targets = [] }) =>
    targets.map(({ expr, legendFormat = '' }) => ({ title, expr, legend: legendFormat })),
)
