/** The cluster of one seed, with its applications, the real controller and the Plans. */
import { seededRandom } from '../../../src/base/random.ts'
import type { Pod } from '../../../src/kube/objects/types.ts'
import type { Spawned } from '../../../src/sandbox/spawn.ts'
import { workloadObjects } from '../../../src/sandbox/standard-cluster.ts'
import {
  agentPlan,
  CONTROLLER,
  createWorld,
  NEW,
  OLD,
  serverPlan,
  type World,
} from '../../support/controller/harness.ts'
import { PROTECT } from '../../support/controller/supervision-kit.ts'
import { type Dice, dice } from '../dice.ts'
import { type Application, SERVICE_IMAGE, serviceContainer } from './applications.ts'
import { WorkloadInvariants } from './invariants.ts'
import { applicationOf } from './observed.ts'
import { runOperator, serviceProgram } from './programs.ts'
import type { WorkloadScenario } from './scenario.ts'

const PREVIOUS_MINOR = 'v1.32.7+rke2r1'

const FAULT_RATES = {
  conflict: 0.02,
  throttled: 0.01,
  serverError: 0.02,
  resetBefore: 0.01,
  answerLost: 0.03,
  watchLag: 0.03,
  watchCut: 0.005,
}

export interface DrainedCluster extends World {
  readonly scenario: WorkloadScenario
  readonly invariants: WorkloadInvariants
  readonly dice: Dice
  readonly env: Record<string, string>
  readonly plans: string[]
  readonly controllers: Spawned[]
  isPaused: boolean
  /** Until this monotonic time, a crash or an outage may keep every controller from acting. */
  leaderlessUntil: number
  readonly wait: (ms: number, until?: () => boolean) => Promise<boolean>
  /** Sends a deletion, without letting time pass. */
  readonly remove: (path: string) => Promise<unknown>
}

export async function createDrainedCluster(scenario: WorkloadScenario): Promise<DrainedCluster> {
  const { seed, agents, plans, applications } = scenario
  const invariants = new WorkloadInvariants()
  const { objects } = invariants
  const limited = applications.filter(({ trait }) => trait === 'Quota').map(({ name }) => name)
  const missingPods = (name: string): number =>
    (objects.workloads.get(name)?.spec?.replicas ?? 0) - objects.podsOf(name).length
  const exceedsQuota = (name: string): boolean =>
    limited.includes(name) && limited.reduce((sum, each) => sum + missingPods(each), 0) <= 0
  const version = scenario.step === 'Minor' ? PREVIOUS_MINOR : OLD
  const world = await createWorld({
    seed,
    sandbox: {
      admit: (_user, { verb, resource }, body) =>
        verb === 'create' && resource === 'pods' && exceedsQuota(applicationOf(body as Pod))
          ? { webhook: 'quota.example', message: 'exceeded quota' }
          : undefined,
    },
    cluster: {
      version,
      servers: 1,
      agents,
      machine: (spec) =>
        spec.role === 'server'
          ? { ...spec, version: plans === 'ServerAndAgents' ? version : NEW, lateReplaceMs: 5000 }
          : { ...spec, labels: { pool: /[135]$/.test(spec.name) ? 'odd' : 'even' } },
    },
  })
  const { sandbox } = world
  for (const write of sandbox.history) invariants.observe(write)
  sandbox.server.onWrite((write) => invariants.observe(write))
  return {
    ...world,
    scenario,
    invariants,
    dice: dice(seededRandom(seed ^ 0x0d157a7b)),
    env: { ...PROTECT, DROVER_WORKLOADS: scenario.mode, DROVER_VERIFY_MIN_READY: '5s' },
    plans: [],
    controllers: [],
    isPaused: false,
    leaderlessUntil: 0,
    wait: (ms, until = () => false) => sandbox.run(until, ms),
    remove: (path) =>
      sandbox.as('admin').send({ method: 'DELETE', path }, new AbortController().signal),
  }
}

export const applicationPath = ({ kind = 'Deployment', name }: Application): string =>
  `/apis/apps/v1/namespaces/default/${kind.toLowerCase()}s/${name}`

export async function startApplications(cluster: DrainedCluster): Promise<void> {
  const { applications } = cluster.scenario
  cluster.sandbox.programs.set(SERVICE_IMAGE, serviceProgram(cluster))
  for (const application of applications) {
    const containers = [serviceContainer(application, application.trait ?? '1')]
    const template = { ...application.template, containers }
    if (application.trait === 'RunByOperator') {
      void runOperator(cluster, application.name, template)
      continue
    }
    const objects = workloadObjects({
      strategy: { type: 'RollingUpdate' },
      ...application,
      template,
    })
    for (const object of objects) await cluster.apply(object)
  }
  const change = async (trait: Application['trait'], templateOf: (of: Application) => object) => {
    for (const application of applications.filter((each) => each.trait === trait))
      await cluster.patch(applicationPath(application), {
        spec: { template: templateOf(application) },
      })
  }
  const annotations = { 'drover.io/start-replacement-first': 'false' }
  await change('OptsOut', () => ({ metadata: { annotations } }))
  await cluster.wait(40_000 + Math.max(...applications.map(({ readyAfterMs = 0 }) => readyAfterMs)))
  await change('StuckRollout', (application) => ({
    spec: { containers: [serviceContainer(application, 'AllPodsCrash')] },
  }))
}

export function addController(cluster: DrainedCluster): void {
  const { controllers, env } = cluster
  controllers.push(cluster.controller(`drover-${controllers.length + 1}`, env))
}

export async function startDrainingPlans(cluster: DrainedCluster): Promise<void> {
  const { sandbox, scenario } = cluster
  addController(cluster)
  await cluster.wait(5000)
  for (const plan of plansOf(scenario)) {
    await cluster.apply(plan)
    cluster.plans.push(plan.metadata.name)
  }
  sandbox.faults.exposed = ({ user }) => user === CONTROLLER
  if (scenario.hasApiFaults) sandbox.faults.rates = FAULT_RATES
}

function plansOf({ plans, concurrency, seed }: WorkloadScenario): { metadata: { name: string } }[] {
  // Without `force`, a drain refuses pods that have no controller.
  const drain = { force: seed % 2 === 0 }
  const spec = { concurrency, drain, prepare: undefined }
  if (plans === 'Agents') return [agentPlan(spec)]
  if (plans === 'ServerAndAgents') return [serverPlan({ drain }), agentPlan({ concurrency, drain })]
  return ['odd', 'even'].map((pool) => ({
    ...agentPlan({ ...spec, nodeSelector: { matchLabels: { pool } } }),
    metadata: { name: pool, namespace: 'system-upgrade' },
  }))
}
