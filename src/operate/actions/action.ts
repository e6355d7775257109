/** What the commands that set or remove annotations of Plans or nodes have in common. */
import { ANNOTATION_POLICY } from '../../api/names.ts'
import type { PlanStatus } from '../../api/plan/status.ts'
import { DroverError } from '../../base/errors.ts'
import type { Settings } from '../../base/settings.ts'
import type { Client } from '../../kube/client/client.ts'
import type { PlanView } from '../../rollout/public/state.ts'
import { reasonOf } from './holds.ts'

/** The Plan or node that an action applies to. */
export interface Subject {
  readonly name: string
  readonly annotations: Readonly<Record<string, string>>
  /** Only a Plan's status is used. */
  readonly status: Partial<PlanStatus>
  /** The names of the Plan's waves. Undefined if they are not known. */
  readonly waves?: readonly string[] | undefined
  /** Whether a node or a blocker waits for a retry. Undefined if that is not known. */
  readonly awaitsRetry?: boolean | undefined
}

export interface StoredSubject extends Subject {
  readonly path: string
  readonly uid: string
  /** Undefined for a node. */
  readonly view: PlanView | undefined
}

export interface ActionChange {
  /** What will happen. In the future tense, because the change may still be declined or fail. */
  readonly effect: string
  /** Printed after the change has been made. */
  readonly result: string
  /** Null removes an annotation. Empty if there is nothing to change. */
  readonly annotations: Readonly<Record<string, string | null>>
  /** Why the change may not do what the operator expects. Printed before it is made. */
  readonly warning?: string
}

export interface Input {
  /** How the commands in the texts begin, such as `drover --context prod`. */
  readonly command: string
  readonly now: number
  readonly reason?: string | undefined
  readonly wave?: string | undefined
  /** The subject was not named, but chosen by `--all` or a selector. */
  readonly bulk?: boolean
}

export interface OperatorAction {
  /** The command's name. */
  readonly name: string
  readonly kind: 'plan' | 'node'
  /** Set for actions that let Drover change machines. Actions that stop it apply immediately. */
  readonly needsConfirmation?: true
  /** Adds what `change` has to know from other objects. */
  readMore?(
    subjects: readonly StoredSubject[],
    client: Client,
    settings: Settings,
    input: Input,
  ): Promise<readonly StoredSubject[]>
  /** What the user may have meant by a name that does not exist. */
  hintForUnknown?(client: Client, name: string): Promise<string | undefined>
  /** @throws DroverError `Usage` when the action does not apply to a named subject */
  change(subject: Subject, input: Input): ActionChange
}

export const notApplicable = (message: string, hint?: string): DroverError =>
  new DroverError('Usage', message, { retry: 'never', hint })

export const unchanged = (text: string): ActionChange => ({
  effect: text,
  result: text,
  annotations: {},
})

export const describeReason = (value: string | undefined): string =>
  reasonOf(value) === undefined ? '' : ` (reason: ${value})`

export const replacedReasonText = (value: string | undefined): string =>
  reasonOf(value) === undefined ? '' : ` This replaces the earlier reason (${value}).`

/** Begins the value of each pause that `pause --all` sets, and that `resume --all` removes. */
export const PAUSED_BY_ALL = 'pause --all'

export const isPausedByAll = (value = ''): boolean =>
  value === PAUSED_BY_ALL || value.startsWith(`${PAUSED_BY_ALL}: `)

export const JOBS_FINISH = 'Upgrade Jobs that are already running will finish.'

/** A complete Plan has no blocker, but takes no release that its policy might have delayed. */
export const missesPolicy = ({
  annotations,
  status: { leadingHold, upcoming = [] },
}: Pick<Subject, 'annotations' | 'status'>): boolean =>
  annotations[ANNOTATION_POLICY] !== 'none' &&
  [leadingHold, ...upcoming].some((entry) => entry?.reason === 'PolicyGone')
