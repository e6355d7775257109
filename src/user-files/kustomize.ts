/** Finds the files that kustomizations use as something other than resources. */
import { dirname, join } from 'node:path/posix'
import { isObject, type Json, type JsonObject, stringifyJson } from '../base/json.ts'
import type { FileProblem, Manifest } from './manifest.ts'

/** Source: kubernetes-sigs/kustomize, api/types/kustomization.go. */
const PATCHES = ['patches', 'patchesJson6902', 'patchesStrategicMerge', 'replacements']
const OTHER_INPUTS = [
  'configMapGenerator',
  'secretGenerator',
  'configurations',
  'crds',
  'generators',
  'transformers',
  'validators',
  'openapi',
  'helmCharts',
]
const FILE_KEYS = ['path', 'files', 'env', 'envs', 'valuesFile', 'additionalValuesFiles']

export const normalizedPath = (path: string): string => join(path.replaceAll('\\', '/'))

function textsIn(value: Json | undefined): string[] {
  if (typeof value === 'string') return [value]
  if (Array.isArray(value)) return (value as readonly Json[]).flatMap(textsIn)
  return isObject(value) ? FILE_KEYS.flatMap((key) => textsIn(value[key])) : []
}

/** A generator's file can be written as `KEY=PATH`. */
const pathsIn = ({ file, object }: Manifest, fields: readonly string[]): string[] =>
  fields
    .flatMap((field) => textsIn(object[field]))
    .map((text) => join(dirname(normalizedPath(file)), text.replace(/^[^=\n]*=/, '')))

function chartHomeOf({ helmCharts, helmGlobals }: JsonObject): string[] {
  const home = isObject(helmGlobals) ? helmGlobals['chartHome'] : undefined
  return helmCharts === undefined ? [] : [typeof home === 'string' ? home : 'charts']
}

/** A file that some kustomization lists as a resource is a manifest in any case. */
export function inputMatcher(kustomizations: readonly Manifest[]): (file: string) => boolean {
  const pathsOf = (fields: readonly string[]): Set<string> =>
    new Set(kustomizations.flatMap((kustomization) => pathsIn(kustomization, fields)))
  const [inputs, resources] = [pathsOf([...PATCHES, ...OTHER_INPUTS]), pathsOf(['resources'])]
  const chartHomes = kustomizations.flatMap(({ file, object }) =>
    chartHomeOf(object).map((home) => join(dirname(normalizedPath(file)), home, '/')),
  )
  return (file) => {
    const path = normalizedPath(file)
    const isInput = inputs.has(path) || chartHomes.some((home) => path.startsWith(home))
    return isInput && !resources.has(path)
  }
}

/**
 * Warns about each kustomization that patches Plans or policies.
 * @param textOf the content of a file, by its normalized path
 */
export function patchWarnings(
  kustomizations: readonly Manifest[],
  textOf: (path: string) => string,
): FileProblem[] {
  return kustomizations.flatMap((kustomization): FileProblem[] => {
    const { file, object, lineOf } = kustomization
    const field = PATCHES.find((key) =>
      [stringifyJson(object[key] ?? null), ...pathsIn(kustomization, [key]).map(textOf)].some(
        (text) => /\b(?:Plan|RolloutPolicy)\b/.test(text),
      ),
    )
    const message =
      `the ${field} are not applied. ` +
      'To include them, pipe the output of "kubectl kustomize DIRECTORY" to "-f -"'
    return field === undefined
      ? []
      : [{ severity: 'warning', file, line: lineOf([field]), message }]
  })
}
