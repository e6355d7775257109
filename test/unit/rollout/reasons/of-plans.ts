/** Reasons that hold a whole Plan. */
import {
  answers,
  aBlocked,
  aFailed,
  aJob,
  aNode,
  aPlan,
  aPolicy,
  aRecord,
  aServer,
  hashOf,
  type KnownPlan,
  NEW,
  NOW,
  withPlanState,
  settings,
} from '../../../support/rollout/build.ts'
import { type Case, type Cases, ready } from './run.ts'
import { RESTART_IMAGE, restartMarkOf } from '../../../../src/api/state/restart.ts'

const PLAN = 'system-upgrade/p'
const a = aNode('a')
const HASH = hashOf(aPlan('p'))

const withImages = (list: string): KnownPlan =>
  aPlan('p', {}, { annotations: { 'drover.io/images': list } })

function restartWithLostServer(): KnownPlan {
  const spec = { version: 'restart-1', upgrade: { image: RESTART_IMAGE } }
  const restart = { hash: hashOf(aPlan('p', spec)), unverified: ['gone'] }
  const annotations = {
    'restart.drover.io/request': JSON.stringify({ v: 1, nodes: [restartMarkOf(a)] }),
    'drover.io/rollout': JSON.stringify({ v: 1, adopt: [], restart }),
  }
  return aPlan('p', spec, { annotations })
}

const SUPERVISED = { settings: { ...settings, superviseImage: 'drover:1' } }

const DNS = {
  kind: 'Deployment',
  name: 'dns',
  message: 'Deployment kube-system/dns has 0 of 1 pod available',
  missing: 1,
  available: 0,
} as const

const withBrokenDNS =
  (more: { state: string; problems?: string[]; message?: string }): Case['world'] =>
  (now) => {
    const times = { activeAt: NOW.wall, since: NOW.wall }
    const health = { target: 'v1.33.4-rke2r1', baseline: {}, retrySeen: '', ...times, ...more }
    return ready(withPlanState(aPlan('p'), { health }), [a], {
      policy: { health: { onDegraded: 'Stop' } },
      answers: answers('addOns', [['', { at: now.mono, is: 'Ok', value: { faults: [DNS] } }]]),
    })(now)
  }

/** The view of a Plan that cannot be decoded. */
const unreadable = {
  key: PLAN,
  namespace: 'system-upgrade',
  name: 'p',
  uid: 'uid-p',
  resourceVersion: '1',
  plan: undefined,
  error: 'spec.concurrency: must be a number',
  generation: 1,
  applying: [],
  conditions: [],
} as const

/** A Plan whose evaluation throws an internal error. */
function broken(): KnownPlan {
  const view = aPlan('p')
  const spec = {
    ...view.plan.spec,
    get prepare(): never {
      throw new Error('boom')
    },
  }
  return { ...view, plan: { ...view.plan, spec } }
}

const gate = {
  name: 'healthy',
  at: ['PlanStart'],
  object: {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    namespace: 'x',
    name: 'y',
    expect: [{ path: '.data.ok', operator: 'eq', value: 'yes' }],
  },
}
const unmet = {
  is: 'verdict',
  met: false,
  message: 'ConfigMap x/y: .data.ok is no, not yes',
} as const
const STEP = 'https://update.rke2.io/v1-release/channels/v1.32'

const CHANNEL = 'https://c.example/stable'
const TAG = 'v1.33.4-rke2r1'
const released = answers('channel', [[CHANNEL, { at: NOW.mono, is: 'Ok', value: TAG }]])

function following(sighting: object = {}): KnownPlan {
  const channel = {
    url: CHANNEL,
    version: TAG,
    seen: [{ version: TAG, at: NOW.wall, ...sighting }],
  }
  return {
    ...aPlan('p', { version: undefined, channel: CHANNEL } as never),
    state: { is: 'Ok', value: { v: 1, adopt: [], channel } },
  }
}

export const OF_PLANS: Cases = {
  PlanUnreadable: {
    world: (now) => ({ ...ready(aPlan('q'), [a])(now), plans: [unreadable] }),
    says: /spec\.concurrency/,
  },
  PlanInvalid: {
    world: ready(
      aPlan('p', { drain: { podSelector: { matchExpressions: [{ key: 'a', operator: 'Odd' }] } } }),
      [a],
    ),
    says: /podSelector|Odd/,
  },
  DisabledByRancher: {
    world: ready(
      aPlan('p', {
        nodeSelector: {
          matchExpressions: [{ key: 'upgrade.cattle.io/disable', operator: 'Exists' }],
        },
      }),
      [a],
    ),
    says: /rancher-managed=false.*upgrade\.cattle\.io\/disable/,
  },
  NotLabeledByRancher: {
    world: ready(
      aPlan(
        'p',
        {
          nodeSelector: {
            matchExpressions: [{ key: 'upgrade.cattle.io/kubernetes-upgrade', operator: 'Exists' }],
          },
        },
        { labels: { 'rancher-managed': 'true' } },
      ),
      [a],
    ),
    everyMs: 300_000,
    says: /Rancher has not labeled a\b/,
  },
  VersionUnresolved: {
    world: ready(aPlan('p', { version: undefined, channel: 'https://c.example/stable' } as never), [
      a,
    ]),
    says: /channel/,
  },
  MemoryUnreadable: {
    world: ready({ ...aPlan('p'), state: { is: 'Failed', error: 'not JSON' } }, [a]),
    says: /drover\.io\/rollout.*not JSON/,
  },
  Paused: {
    world: ready(aPlan('p', {}, { annotations: { 'drover.io/paused': 'freeze' } }), [a]),
    says: /freeze.*drover\.io\/paused/,
  },
  Aborted: {
    world: ready(aPlan('p', {}, { annotations: { 'drover.io/abort': HASH.slice(0, 8) } }), [a]),
    says: /drover\.io\/abort/,
  },
  NamespaceHeld: {
    world: ready(aPlan('p'), [a], { namespaceHold: 'outage' }),
    says: /outage.*namespace system-upgrade/,
  },
  Uninstalling: {
    world: (now) => ({ ...ready(aPlan('p'), [a])(now), uninstalling: true }),
    says: /being uninstalled/,
  },
  PolicyUnreadable: {
    world: ready(aPlan('p'), [a], { policy: { paused: 'maybe' } }),
    says: /RolloutPolicy default.*paused/,
  },
  PolicyConflict: {
    world: (now) => ({
      ...ready(aPlan('p'), [a])(now),
      policies: [aPolicy({ planNames: ['p'] }, 'one'), aPolicy({ planNames: ['p'] }, 'two')],
    }),
    says: /one.*two/,
  },
  PolicyGone: { world: ready(withPlanState(aPlan('p')), [a]), says: /RolloutPolicy default/ },
  WavesTooLarge: {
    world: ready(aPlan('p', {}, { annotations: { notes: 'x'.repeat(250_000) } }), [a], {
      policy: { waves: [{ name: 'all', size: 1 }] },
    }),
    says: /RolloutPolicy default.*4 bytes.*only 0 are free/,
  },
  ReleasePending: {
    world: ready(following(), [a], { policy: { release: { minAge: '168h' } }, answers: released }),
    says: /v1\.33\.4\+rke2r1 is not old enough until 2026-03-09T12:00:00Z.*no release dates/,
  },
  ReleaseWithdrawn: {
    world: ready(following({ withdrawnAt: NOW.wall }), [a, aNode('b', { kubeletVersion: NEW })]),
    says: /withdrawn version v1\.33\.4\+rke2r1/,
  },
  ReleaseBlocked: {
    world: ready(aPlan('p'), [a], { policy: { release: { block: ['v1.33.4'] } } }),
    says: /v1\.33\.4\+rke2r1.*spec\.release\.block of RolloutPolicy default/,
  },
  Stepping: {
    world: ready(
      {
        ...aPlan('p', { nodeSelector: { matchLabels: { role: 'server' } } }),
        state: { is: 'Ok', value: { v: 1, adopt: [], step: { version: 'v1.31.9-rke2r1' } } },
      },
      ['s1', 's2', 's3'].map((name) =>
        aServer(name, { kubeletVersion: 'v1.31.9+rke2r1', labels: { role: 'server' } }),
      ),
      {
        policy: { versionPath: { stepThroughMinors: true } },
        answers: answers('channel', [
          [STEP, { at: NOW.mono, is: 'Failed', error: '502 Bad Gateway' }],
        ]),
      },
    ),
    says: /version v1\.31\.9-rke2r1 \(target v1\.33\.4-rke2r1\).*502 Bad Gateway/,
  },
  Excluded: {
    world: ready(aPlan('p'), [a], {
      policy: {
        exclusions: [{ from: '2026-03-01T00:00:00Z', to: '2026-03-05T00:00:00Z', reason: 'fair' }],
      },
    }),
    says: /2026-03-05.*fair/,
  },
  OutsideWindow: {
    world: ready(aPlan('p'), [a], {
      policy: { windows: [{ start: '0 22 * * *', duration: '6h' }] },
    }),
    says: /2026-03-02T22:00/,
  },
  WindowTooShort: {
    world: ready(aPlan('p'), [a], {
      policy: {
        lead: '2h',
        windows: [
          { start: '0 11 * * *', duration: '90m' },
          { start: '0 22 * * *', duration: '6h' },
        ],
      },
    }),
    says: /2026-03-02T22:00/,
  },
  WaitingForPlan: {
    world: ready(aPlan('p'), [a], { policy: { after: ['servers'] } }),
    says: /Plan servers.*does not exist/,
  },
  ImageVersionMismatch: {
    world: ready(aPlan('p', { upgrade: { image: 'rancher/rke2-upgrade:v1.33.9-rke2r1' } }), [a]),
    says: /v1\.33\.9-rke2r1/,
  },
  CheckingImages: {
    world: ready(withImages(`${NEW} rancher/mirrored-pause:3.6`), [a], SUPERVISED),
    says: /checking the images of v1\.33\.4\+rke2r1 on 1 node/,
  },
  ImagesMissing: {
    world: ready(withImages(`${NEW} pause`), [a], SUPERVISED),
    says: /drover\.io\/images is invalid: pause is not an image with a tag/,
  },
  ConcurrencyZero: { world: ready(aPlan('p', { concurrency: 0 }), [a]), says: /spec\.concurrency/ },
  PodRejected: {
    world: (now) =>
      ready(aPlan('p'), [a], {
        answers: answers('dryRun', [
          [
            `${PLAN}/${HASH}/1`,
            { at: now.mono, is: 'Failed', error: 'violates PodSecurity', refused: true },
          ],
        ]),
      })(now),
    says: /violates PodSecurity/,
  },
  DryRunPending: {
    world: (now) =>
      ready(aPlan('p'), [a], {
        answers: answers('dryRun', [
          [`${PLAN}/${HASH}/1`, { at: now.mono, is: 'Failed', error: 'no answer in time' }],
        ]),
      })(now),
    says: /no answer in time/,
  },
  Refused: {
    world: ready(aPlan('p'), [a], {
      refusal: { message: 'nodes is forbidden', endedBy: 'person' },
    }),
    says: /nodes is forbidden/,
  },
  AnotherController: {
    world: ready(aPlan('p', { concurrency: 2 }), [a, aNode('b')], {
      jobs: [
        aJob('apply-p-on-b', 'b', {
          active: 1,
          labels: {
            'upgrade.cattle.io/controller': 'other',
            'upgrade.cattle.io/node': 'b',
            'upgrade.cattle.io/plan': 'p',
          },
        }),
      ],
    }),
    says: /Job system-upgrade\/apply-p-on-b/,
  },
  InternalError: { world: ready(broken(), [a]), says: /boom/ },
  GatePending: {
    world: ready(aPlan('p'), [a], { policy: { gates: [gate] } }),
    gates: unmet,
    says: /gate "healthy".*\.data\.ok is no/,
  },
  GateFailed: {
    world: ready(aPlan('p'), [a], { policy: { gates: [{ ...gate, timeout: '30s' }] } }),
    gates: unmet,
    says: /gate "healthy".*not met within 30s/,
  },
  ClusterDegraded: {
    world: withBrokenDNS({ state: 'Degraded', problems: ['Deployment/dns'], message: DNS.message }),
    says: /degraded: Deployment kube-system\/dns has 0 of 1 pod available.*drover.io\/retry/,
  },
  ClusterSettling: {
    world: withBrokenDNS({ state: 'Healthy' }),
    says: /to settle: Deployment kube-system\/dns has 0 of 1 pod available/,
  },
  RestartStopped: {
    world: ready(restartWithLostServer(), [a]),
    says: /node gone left the restart/,
  },
  MaxFailuresExceeded: {
    world: ready(aPlan('p', {}, { status: { applying: ['f'] } }), [aFailed(aPlan('p'), 'f'), a], {
      policy: { failure: { maxFailures: 1 } },
    }),
    says: /1 node.* failed/,
  },
  TooManyBlockedNodes: {
    world: (now) => {
      const view = aPlan('p', { drain: {} })
      const entry = aBlocked(view, { how: 'Quarantine' })
      const quarantined = (name: string) =>
        aNode(name, {
          unschedulable: true,
          cordonOwner: 'drover',
          record: aRecord(name, {
            cordon: { at: '2026-03-02T11:00:00Z', plan: PLAN },
            blocked: { [PLAN]: entry },
          }),
        })
      return ready(view, [quarantined('x'), quarantined('y'), a], {
        policy: { drain: { onTimeout: 'Quarantine', maxBlockedNodes: 1 } },
      })(now)
    },
    says: /2 nodes could not be drained in time \(x, y\)/,
  },
}
