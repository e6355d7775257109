/**
 * Finds the options of a program in its Go sources. A missed option only goes unchecked, but a
 * wrong one blocks upgrades. So an option counts as gone only if its name has left the sources.
 */

const matches = (sources: readonly string[], pattern: RegExp): string[][] =>
  sources.flatMap((text) => [...text.matchAll(pattern)].map(([, ...groups]) => groups))

const namesIn = (sources: readonly string[], pattern: RegExp): Set<string> =>
  new Set(matches(sources, pattern).map(([name = '']) => name))

/** The programs treat `_` as `-`. */
const normalized = (flag: string): string => flag.replaceAll('_', '-')

const FLAG = '"([a-z][a-z0-9_-]*)"'

/** Such as `fs.StringVar(&o.Name, "name", …)`, or the kubelet's `register(global, local, "name")`. */
const REGISTRATIONS = [
  new RegExp(`\\.\\w*VarP?\\([^"\\n]*,\\s*${FLAG},`, 'g'),
  new RegExp(`\\b(?:fs|flags)\\.(?:String|Bool|Int|Duration)\\(${FLAG},`, 'g'),
  new RegExp(`[rR]egister\\w*\\(global, local, ${FLAG}`, 'g'),
]

export const flagsIn = (sources: readonly string[]): Set<string> =>
  new Set(REGISTRATIONS.flatMap((pattern) => [...namesIn(sources, pattern)].map(normalized)))

/** Includes names that are only defined as constants, or that another module defines as one. */
export function possibleFlagsIn(sources: readonly string[]): Set<string> {
  const constants = namesIn(sources, new RegExp(`^(?:const |\\t+)\\w+\\s+:?= ${FLAG}`, 'gm'))
  const foreign = [...namesIn(sources, /[rR]egister\w*\(global, local, \w+\.(\w+)/g)].map((name) =>
    name.replaceAll(/\B[A-Z]/g, '-$&').toLowerCase(),
  )
  return new Set([...flagsIn(sources), ...[...constants].map(normalized), ...foreign])
}

/** cobra, klog and cAdvisor define these, or the sources build their names. */
const INDIRECT_FLAGS = ['help', 'version', 'v', 'vmodule', 'boot-id-file', 'machine-id-file']
const AUDIT_BACKENDS = ['log', 'webhook']

/** Errs the other way: it may list too many, but must not miss a flag that the program accepts. */
export function acceptedFlagsIn(sources: readonly string[]): Set<string> {
  const calls = [...namesIn(sources, /\.\w*VarP?F?\((\s*[^"\n]*,\s*(?:"[\w-]+"|[\w.]+),)/g)]
  const identifiers = namesIn(calls, /[\s.](\w+),/g)
  const constants = matches(sources, new RegExp(`(\\b\\w+)\\s+:?= ${FLAG}`, 'g'))
    .filter(([identifier = '']) => identifiers.has(identifier))
    .map(([, name = '']) => name)
  const audit = [...namesIn(sources, /Sprintf\("audit-%s-([a-z-]+)"/g)].flatMap((name) =>
    AUDIT_BACKENDS.map((backend) => `audit-${backend}-${name}`),
  )
  const literals = namesIn(calls, new RegExp(FLAG, 'g'))
  return new Set(
    [...flagsIn(sources), ...literals, ...constants, ...audit, ...INDIRECT_FLAGS].map(normalized),
  )
}

/** Some definitions lack the type. */
export function featureGatesIn(sources: readonly string[]): Set<string> {
  const files = sources.filter((text) => /\b(?:FeatureSpec|VersionedSpecs)\b/.test(text))
  return namesIn(files, /^(?:const |\t)\w+\s+(?:(?:featuregate\.)?Feature\s+)?= "([A-Z]\w+)"/gm)
}

const SPEC = /\{[^{}]*\bDefault: +(?:true|false)[^{}]*\}/g

/** The gates that cannot be changed in v1.MINOR, each with its value. */
export function lockedGatesIn(sources: readonly string[], minor: number): Map<string, boolean> {
  const files = sources
    .filter((text) => text.includes('LockToDefault'))
    .map((text) => text.replaceAll(/\/\/.*/g, ''))
  const names = new Map(
    matches(sources, /^\t(\w+)\s+(?:featuregate\.)?Feature\s+= "(\w+)"/gm).map(
      ([constant, name]) => [constant, name],
    ),
  )
  const entries = matches(
    files,
    /^\t+(?:\w+\.)?([A-Z]\w+): +(\{[^{}]*\}|\{(?:\s*\{[^{}]*\},)+\s*\})/gm,
  )
  const locked = new Map<string, boolean>()
  for (const [constant = '', body = ''] of entries) {
    // A gate has one spec, or one for each version that has changed it.
    const spec = body
      .match(SPEC)
      ?.findLast((text) => Number(/"1\.(\d+)"/.exec(text)?.[1] ?? 0) <= minor)
    if (spec !== undefined && /LockToDefault: +true/.test(spec))
      locked.set(names.get(constant) ?? constant, /\bDefault: +true/.test(spec))
  }
  return locked
}

export function admissionPluginsIn(sources: readonly string[]): Set<string> {
  const files = sources.filter((text) => text.includes('*admission.Plugins'))
  return namesIn(files, /\bPluginName\s+(?:string\s+)?= "(\w+)"/g)
}
