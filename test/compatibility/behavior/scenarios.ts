/** Each scenario is inspected only at rest, so that a faster or slower release gives the same values. */
import { agentPlan, serverPlan } from '../../support/controller/harness.ts'
import {
  agents,
  agentsOnly,
  blocked,
  NEW,
  OLD,
  type Story,
} from '../../support/controller/story-kit.ts'
import { AUTO, machine } from '../../support/controller/supervision-kit.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'
import { setBroken, untilAllRun } from '../stored/lifecycle.ts'
import { CHANNEL } from '../stored/surroundings.ts'
import type { Operator, Scenario } from './play.ts'

const ONLY_THE_AGENT = { ...agentsOnly, agents: 1 }
const WITH_DNS = { workloads: [{ name: 'dns', namespace: 'kube-system', replicas: 1 }] }
const NIGHTLY = { windows: [{ start: '0 18 * * *', duration: '4h' }] }
const HEALTHY_CEPH = {
  apiVersion: 'ceph.rook.io/v1',
  kind: 'CephCluster',
  namespace: 'rook-ceph',
  name: 'rook-ceph',
  expect: [{ path: '.status.ceph.health', operator: 'eq', value: 'HEALTH_OK' }],
}
const NEXT_MINOR = 'v1.34.1+rke2r1'
const TOO_FAR = 'v1.35.1+rke2r1'

const UPGRADE = `upgrade --to ${NEW} --yes -o json`
const ROLLBACK = 'rollback --yes -o json'
const REHEARSE = 'rehearse --exit-code -o json'

async function inspectAfter(minutes: number, s: Story, operator: Operator): Promise<void> {
  await s.wait(minutes * MINUTE)
  await operator.inspect()
}

/** Applies the Plan `agents`, which does not get far. */
async function getStuck(s: Story, operator: Operator, plan = agents()): Promise<void> {
  await s.apply(plan)
  await inspectAfter(3, s, operator)
  await operator.run('explain plan agents -o json')
  await operator.run(REHEARSE)
}

async function finishWith(line: string, s: Story, operator: Operator): Promise<void> {
  await operator.run(line)
  await untilAllRun(s, NEW)
  await operator.run('status --exit-code -o json')
}

const validating = (...objects: readonly object[]): Scenario => ({
  cluster: { agents: 0 },
  async play(_, operator) {
    await operator.run('validate -f - -o json', ...objects)
    await operator.run('validate -f - --strict', ...objects)
  },
})

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'before-an-upgrade': {
    async play(s, operator) {
      await inspectAfter(1, s, operator)
      for (const version of [OLD, NEW, NEXT_MINOR, TOO_FAR, 'v1.32.9+rke2r1', 'v1.33.4+k3s1']) {
        await operator.run(`check --to ${version} -o json`)
        await operator.run(`upgrade --to ${version} --dry-run -o json`)
      }
      await operator.run(`check --to ${NEW} --context * -o json`)
      await operator.run(`${REHEARSE} -f -`, serverPlan(), agentPlan())
      await operator.run(`upgrade --to ${TOO_FAR} --yes -o json`)
      await operator.run(`upgrade --to ${NEW}`)
      await operator.run('upgrade --yes')
      await operator.run(ROLLBACK)
      await operator.run('pause missing')
      await operator.run('explain node missing')
    },
  },
  'valid-files': validating(serverPlan(), agentPlan()),
  'file-with-a-wrong-type': validating(serverPlan({ concurrency: 'two' })),
  'file-with-an-unknown-field': validating(serverPlan({ cordn: true })),
  'file-with-a-warning': validating(serverPlan({ concurrency: 0 })),
  'file-with-an-invalid-window': validating(
    rolloutPolicy({ windows: [{ start: 'soon', duration: '1h' }] }),
  ),
  'file-that-drops-a-window': validating(serverPlan(), agentPlan(), rolloutPolicy(NIGHTLY), {
    ...rolloutPolicy({ planNames: ['server-plan'] }),
    metadata: { name: 'servers', namespace: 'system-upgrade' },
  }),
  'file-that-restarts-all-servers': validating(
    serverPlan({
      concurrency: 3,
      cordon: false,
      version: '1.37',
      upgrade: {
        image: 'busybox',
        command: ['chroot', '/host', 'systemctl', 'restart', 'rke2-server'],
      },
    }),
  ),
  'file-with-a-gate-that-cannot-pass': validating(
    serverPlan(),
    agentPlan(),
    rolloutPolicy({ gates: [{ name: 'ceph', at: ['NodeEnd'], object: HEALTHY_CEPH }] }),
  ),
  'etcd-too-old': {
    cluster: { servers: 3, version: 'v1.36.1+rke2r1' },
    play: (_, operator) => operator.run('check --to v1.37.0+rke2r1'),
  },
  'good-upgrade': {
    cluster: { workloads: [{ name: 'web', replicas: 2 }] },
    async play(s, operator) {
      await operator.run(UPGRADE)
      await inspectAfter(2, s, operator)
      await operator.run(UPGRADE)
    },
  },
  'good-upgrade-of-k3s': {
    cluster: { version: 'v1.33.3+k3s1' },
    env: AUTO,
    async play(s, operator) {
      await operator.run('upgrade --to v1.33.4+k3s1 --yes -o json')
      await inspectAfter(2, s, operator)
    },
  },
  path: {
    cluster: { version: 'v1.31.5+rke2r1' },
    env: AUTO,
    except: ['eb3e889'],
    async play(s, operator) {
      await operator.run(`${UPGRADE} --step-through-minors`)
      await inspectAfter(2, s, operator)
      await operator.run('history -o json')
    },
  },
  restart: {
    env: AUTO,
    except: ['eb3e889'],
    async play(s, operator) {
      await operator.run('restart --yes -o json')
      await inspectAfter(2, s, operator)
      await operator.run('history -o json')
    },
  },
  rollback: {
    env: AUTO,
    async play(s, operator) {
      await operator.run(UPGRADE)
      await operator.run('rollback --dry-run -o json')
      await operator.run(ROLLBACK)
      await inspectAfter(2, s, operator)
      await operator.run(ROLLBACK)
    },
  },
  'rollback-of-a-minor-version': {
    env: AUTO,
    async play(_, operator) {
      await operator.run(`upgrade --to ${NEXT_MINOR} --yes -o json`)
      await operator.run('rollback -o json')
      await operator.run(ROLLBACK)
    },
  },
  'release-that-does-not-start': {
    env: AUTO,
    async play(s, operator) {
      s.sandbox.releases.set(NEW, 'crash')
      await operator.run(UPGRADE)
      await inspectAfter(2, s, operator)
      await operator.run(ROLLBACK)
    },
  },
  'failed-backup': {
    env: AUTO,
    async play(s, operator) {
      machine(s, 'server-1').trouble.payload = { refusal: 'SnapshotFailed' }
      await operator.run(`upgrade --to ${NEW} --yes`)
    },
  },
  'failed-node': {
    cluster: ONLY_THE_AGENT,
    env: { SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '0' },
    async play(s, operator) {
      machine(s, 'agent-1').trouble.programFailures = 1000
      await getStuck(s, operator)
      machine(s, 'agent-1').trouble.programFailures = 0
      await finishWith('retry agents --yes -o json', s, operator)
    },
  },
  'failing-pods': {
    cluster: ONLY_THE_AGENT,
    env: { SYSTEM_UPGRADE_JOB_BACKOFF_LIMIT: '99' },
    async play(s, operator) {
      machine(s, 'agent-1').trouble.programFailures = 1000
      await s.apply(agents())
      await inspectAfter(4, s, operator)
    },
  },
  'image-that-cannot-be-pulled': {
    cluster: ONLY_THE_AGENT,
    async play(s, operator) {
      machine(s, 'agent-1').trouble.diskFull = true
      await getStuck(s, operator)
    },
  },
  'node-that-is-off': {
    cluster: ONLY_THE_AGENT,
    async play(s, operator) {
      machine(s, 'agent-1').powerOff()
      await s.wait(3 * MINUTE)
      await getStuck(s, operator)
    },
  },
  'disk-pressure': {
    cluster: ONLY_THE_AGENT,
    async play(s, operator) {
      machine(s, 'agent-1').trouble.diskPressure = true
      await s.wait(MINUTE)
      await getStuck(s, operator)
    },
  },
  'tolerated-disk-pressure': {
    cluster: ONLY_THE_AGENT,
    async play(s, operator) {
      machine(s, 'agent-1').trouble.diskPressure = true
      await s.wait(MINUTE)
      await s.apply(agents({ tolerations: [{ operator: 'Exists' }] }))
      await s.wait(3 * MINUTE)
      await operator.run('explain node agent-1 -o json')
    },
  },
  'tainted-node': {
    cluster: ONLY_THE_AGENT,
    async play(s, operator) {
      const taints = [{ key: 'dedicated', effect: 'NoSchedule' }]
      await s.patch('/api/v1/nodes/agent-1', { spec: { taints } })
      await getStuck(s, operator)
    },
  },
  'blocked-drain': {
    cluster: {
      ...blocked,
      agents: 2,
      workloads: [{ name: 'web', replicas: 2, minAvailable: 2, spread: true }],
    },
    async play(s, operator) {
      const nodeSelector = { matchLabels: { 'kubernetes.io/hostname': 'agent-1' } }
      await getStuck(s, operator, agents({ nodeSelector, drain: { force: true } }))
      await operator.run('abort agents --yes -o json')
      await inspectAfter(1, s, operator)
    },
  },
  pause: {
    cluster: ONLY_THE_AGENT,
    async play(s, operator) {
      await operator.run('hold agent-1 -o json')
      await getStuck(s, operator)
      await operator.run('pause --all --yes --context * -o json')
      await operator.run('release agent-1 --yes -o json')
      await inspectAfter(1, s, operator)
      await finishWith('resume agents --yes -o json', s, operator)
    },
  },
  'closed-window': {
    cluster: ONLY_THE_AGENT,
    policy: NIGHTLY,
    async play(s, operator) {
      await getStuck(s, operator, agents({ version: undefined, channel: CHANNEL }))
      await finishWith('start agents --yes -o json', s, operator)
    },
  },
  'invalid-plan': {
    play: (s, operator) => getStuck(s, operator, agents({ window: { timeZone: 'Mars/Olympus' } })),
  },
  'plan-without-a-version': {
    play: (s, operator) => getStuck(s, operator, agents({ version: undefined })),
  },
  'agents-before-servers': { play: (s, operator) => getStuck(s, operator) },
  'qualified-and-revoked': {
    cluster: WITH_DNS,
    policy: { release: { soak: '5m' } },
    async play(s, operator) {
      await s.apply(serverPlan())
      await s.apply(agents())
      await untilAllRun(s, NEW)
      await inspectAfter(2, s, operator)
      await inspectAfter(5, s, operator)
      await setBroken(s, 'dns', true)
      await inspectAfter(13, s, operator)
    },
  },
}
