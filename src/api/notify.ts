/**
 * Notifications of a RolloutPolicy: the webhooks, the events, and the message. Messages are sent at
 * least once; see docs/policy.md.
 */
import type { Advice } from './advice.ts'
import * as f from './fields.ts'

/**
 * The events. Each is sent once for a hash, except NodeFailed (for each failed attempt) and
 * RolloutStalled (for each stall).
 */
export const NOTIFY_EVENTS = {
  RolloutStarted: 'the first node has been taken',
  WaveDone: 'the last node of a wave is done',
  ApprovalNeeded: 'a wave waits for annotation drover.io/approve',
  NodeFailed: 'an attempt on a node failed',
  RolloutStalled:
    'for a minute nothing has gone on, and only a person, or the end of a long drain, ends that',
  RolloutComplete: 'all nodes of the Plan are done, and no step is left',
} as const

export type NotifyEvent = keyof typeof NOTIFY_EVENTS
const ALL = Object.keys(NOTIFY_EVENTS) as NotifyEvent[]

/**
 * The URL of a webhook, or the key of a Secret in the policy's namespace that holds the whole URL.
 * A URL from a Secret is never shown.
 */
export type Destination =
  | { readonly kind: 'url'; readonly url: string }
  | { readonly kind: 'secret'; readonly name: string; readonly key: string }

/** A webhook and the events that are sent to it. */
export interface NotifySpec {
  readonly to: Destination
  /** Never empty. */
  readonly events: readonly NotifyEvent[]
}

/** Also used to check a URL from a Secret. */
export function isWebURL(value: string): boolean {
  return URL.canParse(value) && ['http:', 'https:'].includes(new URL(value).protocol)
}

const secretRef = f.inOrder(
  f.object({
    name: f.notEmpty(f.textWithin({ minLength: 1 }), 'must name a Secret')('Name of the Secret.', {
      required: true,
    }),
    key: f.notEmpty(f.textWithin({ minLength: 1 }), 'must name a key of the Secret')(
      'Key of its data.',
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
    url: url('Where to send it: an http or https URL. Whoever may read the policy reads it.'),
    secretRef: secretRef(
      "A Secret of the policy's namespace that holds the whole URL, and nothing else, under a key.",
    ),
    events: f.list(f.choice(ALL))('What is told; missing or empty: all.', { default: [] }),
  },
  {
    message: 'needs either a url or a secretRef',
    cel: 'has(self.url) != has(self.secretRef)',
    holds: (fields) => (fields.url === undefined) !== (fields.secretRef === undefined),
  },
)

const toNotify = ({
  url: inline = '',
  secretRef: secret,
  events,
}: f.TypeOf<typeof webhook>): NotifySpec => ({
  to: secret === undefined ? { kind: 'url', url: inline } : { kind: 'secret', ...secret },
  events: ALL.filter((event) => events.length === 0 || events.includes(event)),
})

/**
 * Messages to each webhook are sent one after the other. The limit keeps policies from being used
 * as mailing lists.
 */
export const webhooks = f.list(f.mapped(webhook, toNotify), { maxItems: 10 }, 'at most 10 webhooks')

/** The body of the request. For Slack, only `text` has a meaning. */
export type NotifyMessage = {
  /** The same each time that a message is repeated. */
  readonly id: string
  readonly event: NotifyEvent
  /**
   * Up to three lines for operators: `advice.text`, what has happened, and `advice.run`. For Slack,
   * `&`, `<` and `>` are entities.
   */
  readonly text: string
  /** When sending was first tried, RFC 3339. */
  readonly at: string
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
  /** Of NodeFailed. */
  readonly node?: string
  /** Of WaveDone and ApprovalNeeded. */
  readonly wave?: string
  /** Of NodeFailed and RolloutStalled: a reason from docs/runbook.md. */
  readonly reason?: string
  /** Of NodeFailed, RolloutStalled and ApprovalNeeded: the message in the Plan's status. */
  readonly message?: string
  /**
   * Of the same: what holds the rollout, and what to do about it. Missing when there is nothing
   * more to say than `message`.
   */
  readonly advice?: Advice
}
