/** What `drover validate` reports about Plans and RolloutPolicies. */
import { type Fault, faultAt, faultText, type FieldPath } from '../../api/schema/fault.ts'
import { nameText, printable } from '../../user-files/manifest.ts'

/** `note` says what could not be checked, or what is often intended. */
export type ValidationSeverity = 'error' | 'warning' | 'note'

/** The codes are stable, and listed in docs/runbook.md. */
export const SEVERITIES = {
  InvalidFile: 'error',
  PlanInvalid: 'error',
  PolicyUnreadable: 'error',
  PolicyConflict: 'error',
  VersionUnresolved: 'error',
  ImageVersionMismatch: 'error',
  DependencyCycle: 'error',
  VersionFormat: 'warning',
  DistributionMismatch: 'warning',
  PinnedImage: 'warning',
  VersionsDiffer: 'warning',
  AgentsDoNotWait: 'warning',
  UnknownPlan: 'warning',
  PlanWaitsForItself: 'warning',
  PolicyUnused: 'warning',
  PolicyDropsSafeguards: 'warning',
  ServersRestartTogether: 'warning',
  ConcurrencyZero: 'warning',
  SelectsNoNodes: 'warning',
  RemovedRoleLabel: 'warning',
  WindowNeverOpens: 'warning',
  WindowTooShort: 'warning',
  WindowOnEitherDay: 'warning',
  OvernightWindow: 'warning',
  DrainTimeoutTooShort: 'warning',
  ReleaseRuleUnused: 'warning',
  ReleaseBlocked: 'warning',
  ReleaseRulesDiffer: 'warning',
  BlockNeverMatches: 'warning',
  MinorsBehindUnusable: 'warning',
  ChannelMaySkipMinor: 'warning',
  SoakAfterEachNode: 'warning',
  GateWaitsForCordon: 'warning',
  InvalidJob: 'warning',
  InvalidLabel: 'warning',
  DeprecatedField: 'warning',
  SuspiciousFile: 'warning',
  NoPlans: 'note',
  PolicyOverridden: 'note',
  Placeholder: 'note',
} as const satisfies Record<string, ValidationSeverity>

export type Code = keyof typeof SEVERITIES

export interface ValidationFinding extends Fault {
  readonly code: Code
}

export interface ObjectRef {
  readonly kind: 'Plan' | 'RolloutPolicy'
  readonly namespace: string
  readonly name: string
}

export interface ObjectFinding extends ValidationFinding {
  readonly object: ObjectRef
}

export const about = (
  kind: ObjectRef['kind'],
  { namespace, name }: Omit<ObjectRef, 'kind'>,
  findings: readonly ValidationFinding[],
): readonly ObjectFinding[] =>
  findings.map((finding) => ({ ...finding, object: { kind, namespace, name } }))

/** Such as `Plan agents: spec.version: …`. */
export function findingText(
  { kind, name }: { readonly kind: string; readonly name: string },
  fault: Fault,
): string {
  const subject = name === '' ? kind : `${kind} ${nameText(name)}`
  return printable(`${subject}: ${faultText(fault)}`)
}

export const withCode = (code: Code, faults: readonly Fault[]): readonly ValidationFinding[] =>
  faults.map((fault) => ({ ...fault, code }))

/** A variable that Flux, envsubst or a template replaces before the object is applied. */
export const isPlaceholder = (value: unknown): boolean =>
  typeof value === 'string' && /\$\{|\{\{|\$[A-Z][A-Z\d_]+\b/.test(value)

export const unchecked = (path: FieldPath): ValidationFinding => ({
  code: 'Placeholder',
  ...faultAt(
    path,
    'contains a variable, and was not checked',
    'Pass the output of the tool that replaces the variable',
  ),
})
