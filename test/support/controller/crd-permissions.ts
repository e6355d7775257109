/**
 * What the controller reads before a step that changes bundled CRDs. Few steps do, and those report
 * a missing permission themselves, so the self-check leaves these out.
 */
import { splitCrdName } from '../../../src/api/bundled-crds.ts'
import { CHART_NAMESPACE } from '../../../src/api/crd-hazard.ts'
import { CRD_CHARTS, type CrdChart } from '../../../src/api/known-crds.ts'
import type { Permission } from '../../../src/controller/setup/permissions.ts'

const why = 'needed to check that a bundled chart deletes no objects'

const definitionsOf = ({ rows }: CrdChart) =>
  rows
    .flatMap(({ defines }) => defines)
    .flatMap(({ names, storage }) => names.map((name) => ({ name, storage })))

function changesStorage(chart: CrdChart): boolean {
  const all = definitionsOf(chart)
  return all.some((a) => all.some((b) => a.name === b.name && a.storage !== b.storage))
}

const ofHelm = (resource: string, charts: readonly CrdChart[]): Permission => ({
  group: 'helm.cattle.io',
  resource,
  verbs: ['get'],
  namespace: CHART_NAMESPACE,
  names: charts.map(({ name }) => name),
  why,
})

function listing(crd: string): Permission {
  const { group, plural } = splitCrdName(crd)
  return { group, resource: plural, verbs: ['list'], why }
}

export const CRD_PERMISSIONS: readonly Permission[] = [
  { group: 'apiextensions.k8s.io', resource: 'customresourcedefinitions', verbs: ['get'], why },
  ofHelm('helmcharts', CRD_CHARTS),
  ofHelm('helmchartconfigs', CRD_CHARTS.filter(changesStorage)),
  ...[...new Set(CRD_CHARTS.flatMap(definitionsOf).map(({ name }) => name))].map(listing),
]
