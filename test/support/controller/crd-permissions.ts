/**
 * What the controller reads before a step that changes bundled CRDs. Few steps do, and those report
 * a missing permission themselves, so the self-check leaves these out.
 */
import { splitCrdName } from '../../../src/api/releases/bundled-crds.ts'
import { CHART_NAMESPACE } from '../../../src/api/releases/crd-hazard.ts'
import { CRD_CHARTS, type CrdChart } from '../../../src/api/releases/known-crds.ts'
import type { Permission } from '../../../src/controller/setup/permissions.ts'

const why = 'needed to check that a bundled chart deletes no objects'

const crdNamesOf = ({ rows }: CrdChart) =>
  rows.flatMap(({ defines }) => defines).flatMap(({ names }) => names)

const ofHelm = (resource: string): Permission => ({
  group: 'helm.cattle.io',
  resource,
  verbs: ['get'],
  namespace: CHART_NAMESPACE,
  why,
})

function listing(crd: string): Permission {
  const { group, plural } = splitCrdName(crd)
  return { group, resource: plural, verbs: ['list'], why }
}

export const CRD_PERMISSIONS: readonly Permission[] = [
  { group: 'apiextensions.k8s.io', resource: 'customresourcedefinitions', verbs: ['get'], why },
  ofHelm('helmcharts'),
  ofHelm('helmchartconfigs'),
  ...[...new Set(CRD_CHARTS.flatMap(crdNamesOf))].map(listing),
]
