/**
 * Tells Drover's objects from others of the same name. Drover's label marks what an installation
 * has created or overwritten, so it is not put on an existing object that Drover only uses.
 */
import { covers } from '../../controller/public/installation.ts'
import { DEPLOYMENT, type InstallObject, OWN_LABELS } from './manifest.ts'
import type { Survey } from './survey.ts'

/** `Mislabeled`: foreign, but labeled by `kubectl apply` or by an earlier release. */
export type ObjectOrigin = 'Missing' | 'Drover' | 'Foreign' | 'Mislabeled'

/** The kinds that SUC or an administrator is likely to have created under the same names. */
const SHARED_KINDS: ReadonlySet<string> = new Set(['ServiceAccount', 'ConfigMap', 'NetworkPolicy'])

/** An installation creates its first few objects within this time, in any order. */
const SAME_INSTALLATION_MS = 5_000

export function objectOrigin(object: InstallObject, survey: Survey): ObjectOrigin {
  const live = survey.live(object)
  if (live === undefined) return 'Missing'
  if (!hasOwnLabel(live)) return 'Foreign'
  return SHARED_KINDS.has(live.kind) && predatesDrover(live, survey) ? 'Mislabeled' : 'Drover'
}

export function isForeignObject(object: InstallObject, survey: Survey): boolean {
  const origin = objectOrigin(object, survey)
  return origin === 'Foreign' || origin === 'Mislabeled'
}

const hasOwnLabel = ({ metadata }: InstallObject): boolean => covers(metadata.labels, OWN_LABELS)

export function withoutOwnLabel(object: InstallObject): InstallObject {
  if (!hasOwnLabel(object)) return object
  const { labels = {}, ...metadata } = object.metadata
  const others = Object.entries(labels).filter(([key]) => !(key in OWN_LABELS))
  if (others.length === 0) return { ...object, metadata }
  return { ...object, metadata: { ...metadata, labels: Object.fromEntries(others) } }
}

function predatesDrover(live: InstallObject, survey: Survey): boolean {
  const [name, namespace] = [DEPLOYMENT, survey.namespace]
  const firstObjects = [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name, namespace } },
    { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole', metadata: { name } },
  ].flatMap((object) => survey.live(object) ?? [])
  return (
    firstObjects.length > 0 &&
    firstObjects.every((first) => createdAt(first) - createdAt(live) > SAME_INSTALLATION_MS)
  )
}

const createdAt = ({ metadata }: InstallObject): number =>
  Date.parse(metadata.creationTimestamp ?? '')
