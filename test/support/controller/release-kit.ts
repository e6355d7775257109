/** Stories of a cluster whose servers and agents follow a release channel. */
import type { PlanStatus } from '../../../src/api/plan/status.ts'
import type { NotifyMessage } from '../../../src/api/policy/notify.ts'
import type { Outside } from '../../../src/base/process.ts'
import { rolloutPolicy } from '../policy.ts'
import { MINUTE } from '../time.ts'
import { agentPlan, serverPlan } from './harness.ts'
import { calm, OLD, story, type Story, type StoryOptions } from './story.ts'

export const PLAN_NAMES = ['server-plan', 'agent-plan'] as const
export const POLICY = '/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/default'
export const v = (minorAndPatch: string): string => `v1.${minorAndPatch}+rke2r1`

const channel = 'https://channels.example.com/v1-release/channels/stable'

export interface Releases {
  /** The release of each channel, by name. A channel without one responds with 404. */
  readonly channels: Record<string, string | undefined>
  /** Starts a controller that polls every minute. */
  begin(name?: string): Promise<unknown>
  /** Applies the policy, if there is one, and the two Plans. */
  follow(policy?: object, spec?: object): Promise<void>
  /** Creates the policy, or merges the fields into it. */
  setPolicy(spec: object): Promise<void>
  /** Changes `stable`, and waits until the controller has confirmed that. */
  publish(version: string): Promise<void>
  /** Waits until both Plans are complete and all nodes run the version. */
  reach(version: string, limitMs?: number): Promise<void>
  annotate(annotations: Record<string, string | null>): Promise<void>
  status(plan?: string): PlanStatus
  /** The kubelets' versions, by the names of the nodes. */
  versions(): string[]
  /** Every version that a kubelet has reported, in order. */
  everRun(): string[]
  /** The notifications of an event about one Plan. */
  told(event: string, plan?: string): NotifyMessage[]
}

export function releaseStory(
  name: string,
  options: StoryOptions,
  tell: (s: Story, releases: Releases) => Promise<void>,
): void {
  const cluster = { servers: 1, agents: 2, version: OLD, ...options.cluster }
  const channels: Releases['channels'] = { stable: cluster.version }
  const messages: NotifyMessage[] = []
  const outside: Outside = {
    async get(url) {
      const version = channels[url.slice(url.lastIndexOf('/') + 1)]
      return version === undefined
        ? { status: 404, statusLine: 'HTTP/1.1 404 Not Found', headers: {}, body: '' }
        : {
            status: 302,
            statusLine: 'HTTP/1.1 302 Found',
            headers: { location: `/tag/${version}` },
            body: '',
          }
    },
    async post(_url, body) {
      messages.push(structuredClone(body) as NotifyMessage)
      return { status: 200, statusLine: 'HTTP/1.1 200 OK', headers: {}, body: '' }
    },
  }
  story(name, { sandbox: calm, ...options, cluster, outside }, (s) => {
    const self: Releases = {
      channels,
      begin: (controller) => s.begin(controller, { SYSTEM_UPGRADE_PLAN_POLLING_INTERVAL: '61s' }),
      setPolicy: (spec) =>
        s.sandbox.server.peek('rolloutpolicies.drover.io', 'default', 'system-upgrade')
          ? s.patch(POLICY, { spec })
          : s.apply(
              rolloutPolicy({ notify: [{ url: 'https://hooks.example.com/drover' }], ...spec }),
            ),
      async follow(policy, spec = {}) {
        await self.begin()
        if (policy !== undefined) await self.setPolicy(policy)
        const common = { version: undefined, channel, concurrency: 1, ...spec }
        await s.apply(serverPlan(common))
        await s.apply(agentPlan(common))
        await s.wait(MINUTE)
      },
      async publish(version) {
        channels['stable'] = version
        await s.wait(3 * MINUTE)
      },
      reach: (version, limitMs) =>
        s.until(
          `all nodes run ${version}`,
          () =>
            PLAN_NAMES.every((plan) => s.complete(plan)) &&
            self.versions().every((one) => one === version),
          limitMs,
        ),
      async annotate(annotations) {
        for (const plan of PLAN_NAMES) await s.annotatePlan(plan, annotations)
      },
      status: (plan = 'server-plan') => s.plan(plan)?.status as never,
      versions: () => s.nodes().map((node) => node.status.nodeInfo.kubeletVersion),
      everRun: () => [
        ...new Set(
          s.sandbox.history.flatMap(({ ref, after }) =>
            ref.resource === 'nodes'
              ? ((after?.['status'] as { nodeInfo?: { kubeletVersion?: string } })?.nodeInfo
                  ?.kubeletVersion ?? [])
              : [],
          ),
        ),
      ],
      told: (event, plan = 'server-plan') =>
        messages.filter((one) => one.event === event && one.plan.name === plan),
    }
    return tell(s, self)
  })
}
