/** The objects of manifests/, for a namespace and a choice of optional parts. */
import { isObject } from '../../base/json.ts'
import { INSTALL_DEFAULTS } from '../../base/settings.ts'
import { DEFAULT_NAMESPACE } from '../../cli/find-namespace.ts'
import { type InstallObject, isNamed, SETTINGS_CONFIG_MAP } from './manifest.ts'
import type { Description, Part } from './shipped.ts'

/** The keys whose value is the name of a namespace. */
const NAMESPACE_KEYS: ReadonlySet<string> = new Set(['namespace', 'kubernetes.io/metadata.name'])

/** Deployments come last, because their pods need all the rest. */
export function objectsOf(
  shipped: Description,
  namespace: string,
  parts: readonly Part[],
): readonly InstallObject[] {
  const chosen = parts.map((part) => shipped.parts[part])
  const patches = chosen.flatMap((part) => part.patches)
  const objects = [...shipped.core, ...chosen.flatMap((part) => part.objects)].map((object) => {
    const own = patches.filter((patch) => isNamed(patch, object.kind, object.metadata.name))
    return inNamespace(own.reduce<unknown>(merged, object) as InstallObject, namespace)
  })
  return objects.toSorted((a, b) => Number(isDeployment(a)) - Number(isDeployment(b)))
}

export const objectsOfPart = (
  shipped: Description,
  namespace: string,
  part: Part,
): InstallObject[] => shipped.parts[part].objects.map((object) => inNamespace(object, namespace))

export const isDeployment = ({ kind }: InstallObject): boolean => kind === 'Deployment'

export const isSettings = (object: InstallObject): boolean =>
  isNamed(object, 'ConfigMap', SETTINGS_CONFIG_MAP)

/** A first installation rolls back and protects workloads, unless the settings already choose. */
export const withFirstSettings = (settings: InstallObject): InstallObject => ({
  ...settings,
  data: {
    DROVER_SUPERVISE: INSTALL_DEFAULTS.supervise,
    DROVER_WORKLOADS: INSTALL_DEFAULTS.workloads,
    ...(settings['data'] as object | undefined),
  },
})

function merged(target: unknown, patch: unknown): unknown {
  if (!isObject(target) || !isObject(patch)) return patch
  const changed = Object.entries(patch).map(([key, value]) => [key, merged(target[key], value)])
  return { ...target, ...Object.fromEntries(changed) }
}

function inNamespace(object: InstallObject, namespace: string): InstallObject {
  if (object.kind === 'Namespace')
    return { ...object, metadata: { ...object.metadata, name: namespace } }
  const replace = (key: string, value: unknown): unknown => {
    if (NAMESPACE_KEYS.has(key) && value === DEFAULT_NAMESPACE) return namespace
    return value === `--namespace=${DEFAULT_NAMESPACE}` ? `--namespace=${namespace}` : value
  }
  return JSON.parse(JSON.stringify(object), replace) as InstallObject
}
