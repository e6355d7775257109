/**
 * Notifications of a RolloutPolicy: the webhooks, the events, and the message. Messages are sent at
 * least once; see docs/reference/notifications.md.
 */
import * as f from './policy-fields.ts'
import type { Advice } from '../reasons/advice.ts'

/**
 * The events. Those about a rollout are sent once for its hash, except NodeFailed (for each failed
 * attempt) and RolloutStalled (for each stall). The others are sent once for each occurrence.
 */
export const NOTIFY_EVENTS = {
  RolloutStarted: 'the Plan has started to upgrade its first node',
  WaveDone: 'all nodes in a wave (a group of nodes) have been upgraded',
  ApprovalNeeded: 'a wave of nodes has been upgraded, and the rollout needs approval to continue',
  NodeFailed: 'an attempt to upgrade a node failed',
  RolloutStalled: 'the Plan has been stalled for one minute',
  RolloutComplete: "all nodes have been upgraded to the Plan's target version",
  ReleaseAnnounced: "a release is waiting under the policy's spec.release, and has a start time",
  ReleaseWithdrawn: 'the channel has gone back from a release to a lower one',
  ChannelSilent: 'the channel has not returned a release for a day',
  ClusterDegraded: 'the cluster is in a worse state than before the rollout',
  ClusterRecovered: 'the cluster is no longer degraded',
  ReleaseQualified: "the cluster has stayed healthy for the policy's spec.release.soak",
} as const

export type NotifyEvent = keyof typeof NOTIFY_EVENTS
const ALL_EVENTS = Object.keys(NOTIFY_EVENTS) as NotifyEvent[]

/** Sent only on request, and then to every webhook, so `events` cannot name it. */
export const TEST_EVENT = 'Test'

export const NOTIFY_FORMATS = ['Generic', 'Teams', 'GoogleChat'] as const
export type NotifyFormat = (typeof NOTIFY_FORMATS)[number]

/**
 * The URL of a webhook, or the key of a Secret in the policy's namespace that contains the URL.
 * A URL from a Secret is never shown.
 */
export type Destination =
  | { readonly is: 'url'; readonly url: string }
  | { readonly is: 'secret'; readonly name: string; readonly key: string }

export const destinationName = (to: Destination): string =>
  to.is === 'url' ? `url ${to.url}` : `secret ${to.name} ${to.key}`

/** Identifies a webhook in the leader's memory. It may contain the URL, so it is never shown. */
export const webhookKey = (policyUID: string, to: Destination): string =>
  `${policyUID} ${destinationName(to)}`

/** The type of the policy's condition that exists while the webhook `spec.notify[index]` fails. */
export const failingWebhookType = (index: number): string => `Webhook${index}Failing`

/** How one attempt to send a notification ended. `why` never contains the URL. */
export type PostResult =
  | { readonly is: 'sent' }
  | {
      readonly is: 'refused' | 'failed'
      readonly why: string
      readonly afterMs?: number | undefined
    }

/** A webhook and the events that are sent to it. */
export interface NotifySpec {
  readonly to: Destination
  readonly format: NotifyFormat
  /** Never empty. */
  readonly events: readonly NotifyEvent[]
}

/** Also used to check a URL from a Secret. */
export function isWebURL(value: string): boolean {
  return URL.canParse(value) && ['http:', 'https:'].includes(new URL(value).protocol)
}

const secretRef = f.withRequiredOrder(
  f.object({
    name: f.notEmpty(f.textWithin({ minLength: 1 }))(
      "Name of the Secret, in the policy's namespace.",
      {
        required: true,
      },
    ),
    key: f.notEmpty(f.textWithin({ minLength: 1 }))(
      "Key in the Secret's data that contains the webhook URL.",
      { required: true },
    ),
  }),
  'name',
  'key',
)
const url = f.checked(
  f.textWithin({ pattern: '^https?://.+' }),
  isWebURL,
  'must be an http or https URL',
)

const webhook = f.object(
  {
    url: url(
      'HTTP or HTTPS URL of the webhook. Anyone who can read the policy can see this URL, ' +
        'so use secretRef instead for a URL that contains a token.',
    ),
    secretRef: secretRef(
      'Reference to a key in a Secret that contains the webhook URL, as an alternative to ' +
        'url. The Secret must have the label drover.io/readable=true.',
    ),
    format: f.choice(NOTIFY_FORMATS)(
      'Format of the request body. Generic: JSON with all details, which Slack can display. ' +
        'Teams: an Adaptive Card for a Workflows webhook of Microsoft Teams. GoogleChat: a card ' +
        'for an incoming webhook of Google Chat. Defaults to Generic.',
      { default: 'Generic' },
    ),
    events: f.list(f.choice(ALL_EVENTS))(
      'Rollout events to send to this webhook. Defaults to all events.',
      { default: [] },
    ),
  },
  {
    message: 'must specify exactly one of url or secretRef',
    cel: 'has(self.url) != has(self.secretRef)',
    isValid: (fields) => (fields.url === undefined) !== (fields.secretRef === undefined),
  },
)

const toNotify = ({
  url: inline = '',
  secretRef: secret,
  format,
  events,
}: f.TypeOf<typeof webhook>): NotifySpec => ({
  to: secret === undefined ? { is: 'url', url: inline } : { is: 'secret', ...secret },
  format,
  events: ALL_EVENTS.filter((event) => events.length === 0 || events.includes(event)),
})

/**
 * Messages to each webhook are sent one after the other. The limit keeps policies from being used
 * as mailing lists.
 */
export const webhooks = f.list(f.mapped(webhook, toNotify), { maxItems: 10 })

/** The body of the request in the format Generic. Slack uses only `text`. */
export type NotifyMessage = {
  /** Stays the same when a message is sent again. */
  readonly id: string
  readonly event: NotifyEvent | typeof TEST_EVENT
  /**
   * Up to three lines for operators: the problem, what happened, and `advice.run`. `&`, `<` and
   * `>` are escaped as Slack requires, and a line that could be read as markup is a code span.
   */
  readonly text: string
  /** Time of the first delivery attempt, in RFC 3339 format. */
  readonly at: string
  /** The name that the operator gave the cluster, or else that of its first server node. */
  readonly cluster: string
  readonly plan: { readonly namespace: string; readonly name: string; readonly uid: string }
  readonly policy: string
  /** As in the Plan's status; empty while unresolved. */
  readonly version: string
  readonly hash: string
  readonly nodes: {
    readonly selected: number
    readonly done: number
    readonly inFlight: number
    readonly failed: number
    readonly held: number
  }
  /** Set for the events about a release: its version, which may differ from the Plan's. */
  readonly release?: string
  /** Set for ReleaseAnnounced: when the release is expected to start. */
  readonly startsAt?: string
  /** Set for NodeFailed. */
  readonly node?: string
  /** Set for NodeFailed, and for RolloutStalled after a node's failure: the error, in one line. */
  readonly cause?: string
  /** Set for the events about a rollout, if it is a rollback. */
  readonly rollback?: true
  /** Set for the events about `drover restart`, whose `version` is no release. */
  readonly restart?: true
  /** Set for WaveDone and ApprovalNeeded. */
  readonly wave?: string
  /** Set for NodeFailed and RolloutStalled: a reason from docs/runbook.md. */
  readonly reason?: string
  /** Set for NodeFailed, RolloutStalled and ApprovalNeeded: the message in the Plan's status. */
  readonly message?: string
  /**
   * Set for the same events as `message`: what blocks the rollout, and what to do about it. Missing
   * if it would add nothing to `message`.
   */
  readonly advice?: Advice
}

/** The result of a test notification, in the policy's status. */
export interface NotificationTest {
  /** The value of the annotation that requested it. */
  readonly request: string
  readonly webhooks: readonly WebhookResult[]
}

export interface WebhookResult {
  /** Such as `spec.notify[0]`. */
  readonly field: string
  readonly format: string
  /** A real notification would be retried after `Failed`, but not after `Refused`. */
  readonly result: 'Accepted' | 'Refused' | 'Failed'
  /** Why it was not accepted, without the URL. */
  readonly message: string
}
