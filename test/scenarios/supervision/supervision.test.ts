/** Plans that name a stock image, and whose binary Drover's payload installs. */
import { expect } from '@jest/globals'
import { etcdSnapshot, snapshotDefinition } from '../../../src/sandbox/etcd-snapshots.ts'
import { agentPlan, DEPLOYMENT, serverPlan } from '../../support/controller/harness.ts'
import { agents, NEW, OLD, story, type Story } from '../../support/controller/story.ts'
import {
  AUTO,
  createdJobs,
  failureOf,
  IMAGE,
  machine,
  programsOn,
} from '../../support/controller/supervision-kit.ts'
import { AGENTS, SERVERS } from '../../support/names.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { MINUTE } from '../../support/time.ts'

const SUPERVISED = ['drover prepare', 'drover upgrade']
const withoutAhead = (program: string) => program.replace(' --ahead', '')
const withoutUid = (labels = {}) =>
  Object.entries(labels).filter(([key]) => !key.endsWith('controller-uid'))
const applyJobs = (s: Story) =>
  createdJobs(s).filter(({ metadata }) => metadata?.name?.startsWith('apply-'))

story('the checks run before the cordon, and the payload upgrades', {}, async (s) => {
  await s.begin(undefined, AUTO)
  await s.apply(agents())
  const payload = s.sandbox.programs.get('drover')!
  const cordoned: boolean[] = []
  s.sandbox.programs.set('drover', (pod, host, io) => {
    if (host.name === 'agent-1') cordoned.push(s.cordoned(host.name))
    return payload(pod, host, io)
  })
  await s.until('complete', () => s.complete('agents'))
  expect(cordoned).toEqual([false, true])
  for (const name of AGENTS) {
    expect(programsOn(s, name).map(withoutAhead)).toEqual(SUPERVISED)
    expect([machine(s, name).running, s.cordoned(name), s.record(name)]).toEqual([NEW, false, {}])
  }
  expect(s.condition('agents', 'Supervised')).toBe('True Supervised: ')
  expect(s.events('Unsupervised')).toEqual([])
  expect(s.jobs().filter(({ metadata }) => metadata.name.startsWith('check-'))).toEqual([])
})

story('the hash, and the names and labels of the Jobs stay the same', {}, async (s) => {
  await s.begin(undefined, AUTO)
  await s.apply(rolloutPolicy({ supervise: 'Off' }))
  await s.apply(agents({ nodeSelector: { matchLabels: { 'kubernetes.io/hostname': 'agent-1' } } }))
  await s.until('complete', () => s.complete('agents'))
  expect([...new Set(programsOn(s, 'agent-1'))]).toEqual(['rancher/rke2-upgrade'])
  expect(s.condition('agents', 'Supervised')).toBe('')
  const hash = s.hash('agents')
  await s.patch('/apis/drover.io/v1alpha1/namespaces/system-upgrade/rolloutpolicies/default', {
    spec: { supervise: null },
  })
  machine(s, 'agent-1').replaceBinary(OLD)
  machine(s, 'agent-1').restartService()
  await s.until('it is old again', () => s.node('agent-1').status.nodeInfo.kubeletVersion === OLD)
  await s.patch('/api/v1/nodes/agent-1', {
    metadata: { labels: { 'plan.upgrade.cattle.io/agents': null } },
  })
  await s.until('the second Job', () => applyJobs(s).length === 2)
  const [stock, supervised] = applyJobs(s).map(({ metadata, spec }) => ({
    identity: [metadata?.name, metadata?.labels, withoutUid(spec?.template.metadata?.labels)],
    deadline: spec?.activeDeadlineSeconds,
  }))
  expect(supervised?.identity).toEqual(stock?.identity)
  expect([stock?.deadline, supervised?.deadline]).toEqual([600, 3600])
  expect(s.hash('agents')).toBe(hash)
})

story('an installation that sets nothing runs the stock script', {}, async (s) => {
  await s.begin(undefined, { DROVER_SUPERVISE_IMAGE: IMAGE })
  await s.apply(agents())
  await s.until('complete', () => s.complete('agents'))
  expect([...new Set(programsOn(s, 'agent-1'))]).toEqual(['rancher/rke2-upgrade'])
})

story('a custom command runs as it is, even under Required', {}, async (s) => {
  await s.begin(undefined, { ...AUTO, DROVER_SUPERVISE: 'Required' })
  await s.apply(
    agents({ upgrade: { image: 'rancher/rke2-upgrade', command: ['sh', '-c', 'echo'] } }),
  )
  await s.until('complete', () => s.complete('agents'))
  expect(programsOn(s, 'agent-1')).toEqual(['rancher/rke2-upgrade sh -c echo'])
  expect(s.condition('agents', 'Supervised')).toBe('')
})

story(
  "the Plan's own prepare runs before the upgrade",
  { cluster: { servers: 3, agents: 1 } },
  async (s) => {
    await s.begin(undefined, AUTO)
    await s.apply(serverPlan())
    await s.apply(
      agentPlan({
        prepare: {
          image: 'rancher/rke2-upgrade',
          args: ['prepare', 'server-plan'],
          envs: [{ name: 'TZ', value: 'UTC' }],
        },
      }),
    )
    await s.until('complete', () => s.complete('agent-plan'))
    expect(programsOn(s, 'server-2')).toEqual(SUPERVISED)
    expect(programsOn(s, 'agent-1')).toEqual([
      'drover prepare --ahead',
      'rancher/rke2-upgrade prepare server-plan',
      ...SUPERVISED,
    ])
  },
)

story("the image and its pull secrets come from the controller's pod", {}, async (s) => {
  const labels = { app: 'drover', 'upgrade.cattle.io/controller': 'system-upgrade-controller' }
  const env = [{ name: 'SYSTEM_UPGRADE_CONTROLLER_NAME', value: 'system-upgrade-controller' }]
  const spec = {
    nodeName: 'server-1',
    imagePullSecrets: [{ name: 'own' }],
    containers: [
      { name: 'sidecar', image: 'mesh:1' },
      { name: 'controller', image: 'registry.example/drover:2', imagePullPolicy: 'Never', env },
    ],
  }
  const template = { metadata: { labels }, spec }
  await s.apply({ ...DEPLOYMENT, spec: { ...DEPLOYMENT.spec, template } })
  await s.begin(undefined, {
    DROVER_SUPERVISE: 'auto',
    SYSTEM_UPGRADE_CONTROLLER_NODE_NAME: 'server-1',
  })
  await s.apply(agents({ imagePullSecrets: [{ name: 'of-plan' }] }))
  await s.until('a check Job', () => createdJobs(s).length > 0)
  expect(createdJobs(s)[0]?.spec?.template.spec).toMatchObject({
    imagePullSecrets: [{ name: 'of-plan' }, { name: 'own' }],
    initContainers: [{ image: 'rancher/rke2-upgrade:v1.33.4-rke2r1' }],
    containers: [{ image: 'registry.example/drover:2', imagePullPolicy: 'Never' }],
  })
})

story('a release that does not start is rolled back', {}, async (s) => {
  s.sandbox.releases.set(NEW, 'crash')
  await s.begin(undefined, AUTO)
  await s.apply(agents())
  await s.until('a node has failed', () => AGENTS.some((name) => failureOf(s, name)))
  const node = AGENTS.find((name) => failureOf(s, name))!
  expect(failureOf(s, node)?.message).toContain('RolledBack')
  expect([machine(s, node).running, machine(s, node).ready]).toEqual([OLD, true])
  await s.wait(30 * MINUTE)
  expect(programsOn(s, node)).toEqual(SUPERVISED)
  const others = AGENTS.filter((name) => name !== node)
  expect(others.flatMap((name) => programsOn(s, name))).toEqual(['drover prepare --ahead'])
})

story('a downgrade that the policy allows is passed to the payload', {}, async (s) => {
  const older = 'v1.33.2+rke2r1'
  await s.begin(undefined, AUTO)
  await s.apply(rolloutPolicy({ versionPath: { allow: [`${OLD}>${older}`] } }))
  await s.apply(agents({ version: older }))
  await s.until('complete', () => s.complete('agents'))
  expect(programsOn(s, 'agent-1').map(withoutAhead)).toEqual(
    SUPERVISED.map((program) => `${program} --allow-downgrade --allow-skip`),
  )
})

story("the payload's warning about a package is shown", {}, async (s) => {
  machine(s, 'agent-2').trouble.payload = { warning: 'a package update can undo the upgrade' }
  await s.begin(undefined, AUTO)
  await s.apply(agents())
  await s.until('complete', () => s.complete('agents'))
  expect(s.condition('agents', 'Supervised')).toBe(
    'True PackageInstalled: on agent-2, a package update can undo the upgrade',
  )
  expect(s.events('PackageInstalled').map(({ on }) => on)).toEqual(['Node/agent-2', 'Plan/agents'])
})

story('packages that have not followed the upgrade are reported', {}, async (s) => {
  machine(s, 'agent-2').trouble.payload = { packageWarning: 'rpm cannot install the packages' }
  await s.begin(undefined, AUTO)
  await s.apply(agents())
  await s.until('complete', () => s.complete('agents'))
  expect(s.condition('agents', 'Supervised')).toBe(
    'True PackagesNotSynced: on agent-2, rpm cannot install the packages',
  )
  expect(s.events('PackagesNotSynced').map(({ on }) => on)).toEqual(['Node/agent-2', 'Plan/agents'])
})

story("the checks are repeated when Drover's image changes in the meantime", {}, async (s) => {
  await s.begin(undefined, AUTO)
  await s.apply(agents())
  await s.until('a check runs', () => AGENTS.some((name) => programsOn(s, name).length > 0))
  const node = AGENTS.find((name) => programsOn(s, name).length > 0)!
  s.crash()
  await s.begin('drover-2', { ...AUTO, DROVER_SUPERVISE_IMAGE: 'drover:2' })
  await s.until('the node is cordoned', () => s.cordoned(node))
  expect(machine(s, node).images.has('drover:2')).toBe(true)
  await s.until('complete', () => s.complete('agents'))
  expect(programsOn(s, node)).toEqual(['drover prepare', ...SUPERVISED])
})

const servers = { cluster: { servers: 3, agents: 0 } }

async function requireSnapshot(s: Story): Promise<void> {
  await s.begin(undefined, AUTO)
  await s.apply(snapshotDefinition)
  await s.apply(rolloutPolicy({ etcdSnapshot: { policy: 'Require' } }))
  await s.apply(serverPlan({ drain: undefined, cordon: true }))
}

story('etcdSnapshot Require accepts the snapshot that Drover takes', servers, async (s) => {
  await requireSnapshot(s)
  await s.until('complete', () => s.complete('server-plan'))
  expect(s.events('UpgradeStarted')[0]?.message).toMatch(/etcd snapshot drover-\w{8}-server-\d/)
})

story('etcdSnapshot Require stops a server that has fallen back', servers, async (s) => {
  for (const name of SERVERS) machine(s, name).trouble.payload = { refusal: 'WritableByOthers' }
  await requireSnapshot(s)
  await s.until('it fails', () => s.condition('server-plan', 'Complete').includes('JobFailed'))
  expect(s.condition('server-plan', 'Complete')).toContain('Drover took no etcd snapshot')
  expect(SERVERS.map((name) => s.cordons(name))).toEqual([0, 0, 0])
  await s.apply(etcdSnapshot('by-hand', new Date(s.sandbox.clock.wall()).toISOString()))
  await s.annotatePlan('server-plan', { 'drover.io/retry': '1' })
  await s.until('complete', () => s.complete('server-plan'))
})

story(
  'a server whose etcd looks unchanged does not wait for it once the payload has verified it',
  { cluster: { servers: 1, agents: 0 } },
  async (s) => {
    const server = machine(s, 'server-1')
    server.trouble.keepsStartTimes = true
    await s.begin(undefined, AUTO)
    // This release has the same etcd image.
    const version = OLD.replace(/r1$/, 'r2')
    await s.apply(serverPlan({ version }))
    const isVerified = () =>
      s
        .jobs()
        .some(
          ({ metadata, status }) =>
            metadata.name.startsWith('apply-') &&
            status?.conditions?.some(({ type }) => type === 'Complete'),
        )
    await s.until('the payload has verified it', isVerified)
    // Its later pods may still be replaced for 90 s, and the Ready time follows.
    await s.until('complete', () => s.complete('server-plan'), 105_000)
    expect(server.running).toBe(version)
  },
)
