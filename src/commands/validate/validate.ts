/** Checks Plans and RolloutPolicies as they are written in files, without a cluster. */
import { scriptsIn } from '../../api/plan/secret-scripts.ts'
import { decodePolicy } from '../../api/policy/decode-policy.ts'
import type { FieldPath } from '../../api/schema/fault.ts'
import { groupedBy } from '../../base/cached.ts'
import { isObject } from '../../base/json.ts'
import {
  type FileProblem,
  type Manifest,
  type Manifests,
  quotedPathText,
} from '../../user-files/manifest.ts'
import { errorsIn, planIn } from './errors.ts'
import {
  type Code,
  findingText,
  isPlaceholder,
  type ObjectRef,
  SEVERITIES,
  unchecked,
  type ValidationFinding,
  type ValidationSeverity,
} from './finding.ts'
import { formFor, schemaAt, valueAt, withForm } from './forms.ts'
import type { ScriptsOf } from './restarts.ts'
import { review } from './review.ts'

export interface Diagnostic {
  readonly severity: ValidationSeverity
  readonly code: Code
  readonly file: string
  /** Absent if the file could not be read. */
  readonly line?: number
  /** Names the object, the problem and the fix. */
  readonly message: string
}

interface Source extends ObjectRef {
  readonly manifest: Manifest
}

/** These conclude that an object is missing, which a file that was not read may contain. */
const NEED_ALL_OBJECTS: ReadonlySet<Code> = new Set([
  'AgentsDoNotWait',
  'NoPlans',
  'PolicyUnused',
  'ReleaseRuleUnused',
  'ReleaseRulesDiffer',
  'UnknownPlan',
])

/**
 * Returns all problems, in the order of the files and lines.
 * @param namespace the namespace of objects that name none
 */
export function validate(read: Manifests, namespace: string, nowMs: number): readonly Diagnostic[] {
  const sources = read.objects.flatMap((manifest): Source[] => {
    const { type: kind, name } = manifest
    return kind === 'Plan' || kind === 'RolloutPolicy'
      ? [{ kind, namespace: manifest.namespace ?? namespace, name, manifest }]
      : []
  })
  const isComplete = read.problems.every(({ severity, field }) => severity !== 'error' || field)
  const findings = reviewed(sources, scriptsAmong(read, namespace), nowMs)
  return inOrder(read, [
    ...objectProblems(read),
    ...findings.filter(({ code }) => isComplete || !NEED_ALL_OBJECTS.has(code)),
  ])
}

/** Returns the problems of the files, and the errors that each object has by itself. */
export function objectProblems(read: Manifests): readonly Diagnostic[] {
  const { objects, problems } = read
  const byObject = groupedBy(problems, ({ field }) => field?.manifest)
  const replaced = new Set<FileProblem>()
  const errors = objects
    .filter(({ type }) => type === 'Plan' || type === 'RolloutPolicy')
    .flatMap((manifest) =>
      furtherErrors(manifest, byObject.get(manifest) ?? [], replaced).map((error) =>
        located(error, manifest),
      ),
    )
  const kept = problems.filter((problem) => !replaced.has(problem))
  return inOrder(read, [...kept.map(fromReader), ...errors])
}

function inOrder({ objects }: Manifests, all: readonly Diagnostic[]): readonly Diagnostic[] {
  const files = [...new Set([...objects, ...all].map(({ file }) => file))]
  const rank = new Map(files.map((file, index) => [file, index]))
  return all.toSorted(
    (a, b) => (rank.get(a.file) ?? 0) - (rank.get(b.file) ?? 0) || (a.line ?? 0) - (b.line ?? 0),
  )
}

function fromReader(problem: FileProblem): Diagnostic {
  if (problem.field !== undefined) {
    const { manifest, path, isKey } = problem.field
    if (isPlaceholder(isKey ? path.at(-1) : valueAt(manifest.object, path)))
      return located(unchecked(path), manifest)
  }
  const { severity, file, line, message } = withForm(problem)
  const code = severity === 'error' ? 'InvalidFile' : 'SuspiciousFile'
  return { severity, code, file, ...(line === undefined ? {} : { line }), message }
}

function located(
  finding: ValidationFinding,
  { type: kind, name, file, lineOf }: Manifest,
): Diagnostic {
  const { code, path } = finding
  const message = findingText({ kind, name }, finding)
  return { severity: SEVERITIES[code], code, file, line: lineOf(path), message }
}

const isWithin = (path: FieldPath, parent: FieldPath): boolean =>
  parent.every((key, index) => path[index] === key)

/**
 * Returns one error for each field that the reader has not reported. Where the reader can only cite
 * a regular expression, the controller's error is used, and the reader's is added to `replaced`.
 */
function furtherErrors(
  manifest: Manifest,
  found: readonly FileProblem[],
  replaced: Set<FileProblem>,
): readonly ValidationFinding[] {
  const byField = new Map(
    errorsIn(manifest)
      .toReversed()
      .map((finding) => [quotedPathText(finding.path), finding]),
  )
  const reported = found.flatMap((problem) => {
    const path = problem.field?.path ?? []
    const isPattern =
      typeof valueAt(manifest.object, path) === 'string' &&
      schemaAt(manifest, path)?.pattern !== undefined
    if (!isPattern || !byField.has(quotedPathText(path)) || formFor(manifest, path) !== undefined)
      return [path]
    replaced.add(problem)
    return []
  })
  return [...byField.values()]
    .filter(({ path }) => !reported.some((other) => isWithin(path, other) || isWithin(other, path)))
    .reverse()
}

const keyOf = ({ kind, namespace, name }: ObjectRef): string => `${kind}/${namespace}/${name}`

function scriptsAmong({ objects }: Manifests, defaultNamespace: string): ScriptsOf {
  const secrets = new Map(
    objects
      .filter(({ type, valid }) => type === 'Secret' && valid)
      .map(({ namespace = defaultNamespace, name, object }) => [`${namespace}/${name}`, object]),
  )
  return (namespace, name) => scriptsIn(secrets.get(`${namespace}/${name}`) ?? {})
}

function reviewed(
  sources: readonly Source[],
  scriptsOf: ScriptsOf,
  nowMs: number,
): readonly Diagnostic[] {
  const byKey = new Map(sources.map((source) => [keyOf(source), source]))
  const applied = groupedBy([...byKey.values()], ({ kind }) => kind)
  const plans = (applied.get('Plan') ?? []).map(({ namespace, name, manifest }) => {
    const decoded = planIn(manifest)
    if (decoded.is === 'Failed') return { namespace, name, plan: undefined }
    const { plan } = decoded
    return { namespace, name, plan: { ...plan, metadata: { ...plan.metadata, namespace } } }
  })
  const policies = (applied.get('RolloutPolicy') ?? []).flatMap(({ namespace, manifest }) => {
    const { metadata, spec } = manifest.object
    const written = isObject(metadata) ? metadata : {}
    return decodePolicy({ metadata: { ...written, namespace }, spec }) ?? []
  })
  return review(plans, policies, { nowMs, defaults: 'Unknown', scriptsOf }).flatMap((finding) => {
    const source = byKey.get(keyOf(finding.object))
    return source === undefined ? [] : [located(finding, source.manifest)]
  })
}
