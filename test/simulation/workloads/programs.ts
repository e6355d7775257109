/** How the containers of applications behave. No manifest shows what they depend on. */
import { whenAborted } from '../../../src/base/abort.ts'
import type { Pod } from '../../../src/kube/objects/types.ts'
import type { Sandbox } from '../../../src/sandbox/cluster.ts'
import type { ImageProgram } from '../../../src/sandbox/machines/model.ts'
import type { ProgramIo } from '../../../src/sandbox/programs/program.ts'
import { NEW } from '../../support/controller/harness.ts'
import type { Dependency } from './applications.ts'
import type { WorkloadInvariants } from './invariants.ts'
import { applicationOf, concernsApplications } from './observed.ts'
import type { WorkloadScenario } from './scenario.ts'

interface Surroundings {
  readonly sandbox: Sandbox
  readonly scenario: WorkloadScenario
  readonly invariants: WorkloadInvariants
}

/** The image's tag is the application's trait. No container starts after a bad release. */
export function serviceProgram(cluster: Surroundings): ImageProgram {
  const { release, applications } = cluster.scenario
  const { objects } = cluster.invariants
  const nodesWithBoundPort = new Set<string>()
  let crashingPod: string | undefined
  let leader = ''

  function acquireLock(pod: string): boolean {
    if (!objects.pods.has(leader)) leader = pod
    return leader === pod
  }

  const serve: ImageProgram = async (pod, _machine, io) => {
    const needs = applications.find(({ name }) => name === applicationOf(pod))?.needs
    const isSupplied = dependencyCheck(cluster, needs)
    const crashed = await runUntilKilled(cluster, io, () => {
      if (!isSupplied()) return needs?.otherwise ?? 'NotReady'
      return io.version !== 'ReadyAsLeader' || acquireLock(pod.metadata.name) ? 'Ready' : 'NotReady'
    })
    if (crashed) return 1
    // The pod stays Ready while it shuts down.
    await io.clock.sleep(io.random() * 8000)
    return 0
  }

  return async (pod, machine, io) => {
    if (io.version === 'OnePodCrashes') crashingPod ??= pod.metadata.uid
    if (io.version === 'AllPodsCrash' || pod.metadata.uid === crashingPod) return 1
    if (release !== 'Good' && machine.running === NEW && machine.spec.version !== NEW) return 1
    if (io.version !== 'BindsPort') return serve(pod, machine, io)
    if (nodesWithBoundPort.has(machine.name)) return 1
    nodesWithBoundPort.add(machine.name)
    return serve(pod, machine, io).finally(() => nodesWithBoundPort.delete(machine.name))
  }
}

/** For one run of a container. */
function dependencyCheck(
  { invariants }: Surroundings,
  needs: Dependency | undefined,
): () => boolean {
  let hasStarted = false
  return () => {
    if (needs === undefined || (hasStarted && needs.when === 'AtStart')) return true
    hasStarted = !invariants.objects.isDown(needs.application)
    return hasStarted
  }
}

/** Returns true if the container crashes first. */
async function runUntilKilled(
  { sandbox }: Surroundings,
  io: ProgramIo,
  stateNow: () => 'Ready' | Dependency['otherwise'],
): Promise<boolean> {
  const crash = new AbortController()
  const update = (): void => {
    const state = stateNow()
    io.setServing?.(state === 'Ready')
    if (state === 'Crashes') crash.abort()
  }
  const stop = sandbox.server.onWrite((write) => {
    if (concernsApplications(write)) update()
  })
  update()
  await whenAborted(AbortSignal.any([io.killed, crash.signal]))
  stop()
  return crash.signal.aborted
}

/** Recreates one pod that a custom resource owns, as a database's operator does. */
export async function runOperator(
  { sandbox, invariants }: Surroundings,
  name: string,
  spec: Pod['spec'],
): Promise<never> {
  const owner = { apiVersion: 'db.example/v1', kind: 'Database', name, uid: name, controller: true }
  const metadata = { name, labels: { app: name }, ownerReferences: [owner] }
  const body = { apiVersion: 'v1', kind: 'Pod', metadata, spec }
  const request = { method: 'POST', path: '/api/v1/namespaces/default/pods', body } as const
  for (;;) {
    // It fails during an outage.
    if (!invariants.objects.pods.has(name))
      await sandbox
        .as('admin')
        .send(request, new AbortController().signal)
        .catch(() => undefined)
    await sandbox.clock.sleep(5000)
  }
}
