/** Asks the controller to send a test notification, and waits for the result. */
import { ANNOTATION_TEST_NOTIFICATION, policiesPath } from '../../api/names.ts'
import type { WebhookResult } from '../../api/policy/notify.ts'
import type { PolicyView } from '../../api/policy/policy.ts'
import { CommandError, DroverError } from '../../base/errors.ts'
import type { Process } from '../../base/process.ts'
import { isAdmissionDenied, isForbidden } from '../../kube/client/api-error.ts'
import { createClient } from '../../kube/client/client.ts'
import { metadataOf } from '../../rollout/public/policies.ts'
import { unlessForbidden } from '../../inspect/cluster/attempt.ts'
import { listPolicies } from '../../inspect/cluster/read.ts'

const POLL_MS = 1_000

/** For removing the request, which also happens after Ctrl-C. */
const WITHDRAW_MS = 5_000

export interface TestOptions {
  readonly namespace: string
  /** May be missing if only one policy has webhooks. */
  readonly policy: string | undefined
  readonly timeoutMs: number
  /** How the user runs `drover`. */
  readonly command: string
  /** Called when the request has been written. */
  readonly requested: (policy: string) => Promise<void>
}

export interface TestResult {
  readonly policy: string
  /** The Plans that the policy applies to. */
  readonly plans: readonly string[]
  readonly webhooks: readonly WebhookResult[]
}

/** @throws DroverError if there is no result */
export async function testNotification(
  process: Process,
  options: TestOptions,
  signal: AbortSignal,
): Promise<TestResult> {
  const { clock, random } = process
  const { namespace, timeoutMs, command } = options
  const client = createClient(process, { signal })
  const read = async (): Promise<readonly PolicyView[]> => {
    const policies = await unlessForbidden(listPolicies(client, namespace))
    if (policies === undefined) throw lacksPermission('list', namespace)
    return policies
  }
  const name = choosePolicy(await read(), options)
  const path = `${policiesPath(namespace)}/${name}`
  const request = `${clock.wall()}-${Math.floor(random() * 1e6)}`
  const deadline = clock.mono() + timeoutMs
  try {
    await client
      .mergePatch(path, { metadata: { annotations: { [ANNOTATION_TEST_NOTIFICATION]: request } } })
      .catch((error: unknown) => {
        const isRBAC = isForbidden(error) && !isAdmissionDenied(error)
        throw isRBAC ? lacksPermission('patch', namespace) : error
      })
    await options.requested(name)
    do {
      await clock.sleep(POLL_MS, signal)
      const view = requireWebhooks(await read(), name, namespace)
      const { notificationTest, plans } = view.status
      if (notificationTest?.request === request)
        return { policy: name, plans, webhooks: notificationTest.webhooks }
      if (view.testRequest !== request)
        throw cannotTest(
          `the request on RolloutPolicy ${name} was replaced or removed before it had a result`,
          'Run the command again',
        )
    } while (clock.mono() < deadline)
    throw cannotTest(
      `the controller reported no result within ${timeoutMs / 1000}s`,
      `A webhook can take 10s. Check that the controller runs and is as new as this command, with: ${command} version`,
    )
  } finally {
    await withdraw(process, path, request)
  }
}

/**
 * Otherwise a controller that starts later, or a restored backup, would send the notification. That
 * does little harm, so a failure is ignored.
 */
async function withdraw(process: Process, policyPath: string, request: string): Promise<void> {
  const path = `/metadata/annotations/${ANNOTATION_TEST_NOTIFICATION.replace('/', '~1')}`
  const operations = [
    { op: 'test', path, value: request },
    { op: 'remove', path },
  ]
  await createClient(process)
    .jsonPatch(policyPath, operations, { timeoutMs: WITHDRAW_MS })
    .catch(() => undefined)
}

function choosePolicy(policies: readonly PolicyView[], { policy, namespace }: TestOptions): string {
  // An invalid policy may have webhooks, and its error may be about them.
  const candidates = policies
    .filter((view) => view.is === 'Failed' || view.policy.spec.notify.length > 0)
    .map((view) => metadataOf(view).name)
  if (policy === undefined && candidates.length > 1)
    throw cannotTest(
      'several RolloutPolicies could be tested',
      `Name one of them: ${candidates.toSorted().join(', ')}`,
    )
  const name = policy ?? candidates[0]
  if (name === undefined)
    throw cannotTest(`no RolloutPolicy in namespace ${namespace} has webhooks`, ADD_WEBHOOK)
  requireWebhooks(policies, name, namespace)
  return name
}

function requireWebhooks(
  policies: readonly PolicyView[],
  name: string,
  namespace: string,
): Extract<PolicyView, { is: 'Ok' }> {
  const view = policies.find((policy) => metadataOf(policy).name === name)
  if (view === undefined)
    throw new CommandError(
      'NotFound',
      `RolloutPolicy ${JSON.stringify(name)} not found in namespace ${namespace}`,
    )
  if (view.is === 'Failed')
    throw cannotTest(`RolloutPolicy ${name} is invalid: ${view.error}`, 'Correct it')
  if (view.policy.spec.notify.length === 0)
    throw cannotTest(`RolloutPolicy ${name} has no webhooks`, ADD_WEBHOOK)
  return view
}

const ADD_WEBHOOK = 'Add one to spec.notify; see docs/policies.md'

const cannotTest = (message: string, hint: string): DroverError =>
  new DroverError('NotTested', message, { retry: 'never', hint })

const lacksPermission = (verb: string, namespace: string): DroverError =>
  new DroverError('Forbidden', `you cannot ${verb} RolloutPolicies in namespace ${namespace}`, {
    retry: 'never',
    hint: 'A test needs list and patch on rolloutpolicies.drover.io. Ask someone who can edit the policy to run it',
  })
