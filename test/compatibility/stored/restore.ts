/** Starts a sandbox from a snapshot, with the current CRDs unless it has its own. */
import { planCRD } from '../../../src/api/plan/crd.ts'
import { policyCRD } from '../../../src/api/policy/crd-policy.ts'
import { podReady } from '../../../src/kube/objects/pod-disruption-budget.ts'
import type { Pod } from '../../../src/kube/objects/types.ts'
import type { Machine } from '../../../src/sandbox/machines/model.ts'
import type { ApiObject } from '../../../src/sandbox/server/types.ts'
import { createWorld, type World } from '../../support/controller/harness.ts'
import { INSTALLED_RESOURCES, type Snapshot } from './snapshot.ts'
import { installUpgradeImage, type Observed, outsideFor } from './surroundings.ts'

const LEASE =
  '/apis/coordination.k8s.io/v1/namespaces/system-upgrade/leases/system-upgrade-controller'

/** Containers that were running start again from their beginning, in the same pod. */
export async function restore(snapshot: Snapshot, observed: Observed): Promise<World> {
  let restored = false
  const world = await createWorld({
    // With the recording's seed, new objects would get the UIDs of restored ones.
    seed: 2,
    cluster: { servers: 0, agents: 0 },
    outside: outsideFor(observed),
    // Kubelets and the cluster's controllers must not see a part of the objects: they would delete
    // pods whose owner is missing.
    sandbox: {
      startWallMs: Date.parse(snapshot.time),
      allow: (user) => restored || user === 'admin',
    },
  })
  installUpgradeImage(world.sandbox, observed)
  if (!snapshot.objects.some(({ kind }) => kind === 'CustomResourceDefinition')) {
    await world.apply(planCRD)
    await world.apply(policyCRD)
  }
  const used = snapshot.objects.flatMap(({ metadata }) => metadata.namespace ?? [])
  const added = [...new Set(used)].filter((name) => !world.sandbox.server.peek('namespaces', name))
  for (const name of added)
    await world.apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })
  for (const namespace of ['default', 'kube-system', ...added]) {
    await world.apply({
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { name: 'default', namespace },
    })
  }
  for (const { bootID, ...spec } of snapshot.machines)
    useBootID(world.sandbox.machine(spec), bootID)
  for (const object of JSON.parse(JSON.stringify(snapshot.objects)) as ApiObject[]) {
    if (object.kind === 'Pod') skipReadinessDelay(object as unknown as Pod)
    await restoreObject(world, object)
  }
  // Without this, running upgrades would end while the next controller waits for the Lease to
  // expire.
  await world.patch(LEASE, { spec: { holderIdentity: '' } })
  restored = true
  return world
}

/** Until the machine reboots. The ID that it has chosen itself would look like a reboot. */
function useBootID(machine: Machine, recorded: string): void {
  const first = machine.bootID
  const own = Object.getOwnPropertyDescriptor(machine, 'bootID')
  const current = (): unknown => own?.get?.call(machine)
  Object.defineProperty(machine, 'bootID', {
    get: () => (current() === first ? recorded : current()),
  })
}

/** A pod that was Ready has already waited for its probe. */
function skipReadinessDelay(pod: Pod): void {
  if (!podReady(pod)) return
  for (const { readinessProbe } of pod.spec?.containers ?? [])
    if (readinessProbe !== undefined) Object.assign(readinessProbe, { initialDelaySeconds: 0 })
}

/**
 * The API assigns UIDs, timestamps and field managers, and drops the status. So the object is
 * created, which validates it against the current schema, and these parts are then put back in the
 * store.
 */
async function restoreObject(world: World, object: ApiObject): Promise<void> {
  const { name, namespace } = object.metadata
  // The selector of a Job is generated from its UID, and cannot be given to the API.
  const isJob = object.kind === 'Job'
  const spec = isJob ? { ...(object['spec'] as object), manualSelector: true } : object['spec']
  await world.apply({
    ...object,
    spec,
    metadata: { name, namespace, annotations: object.metadata.annotations },
  })
  const stored = world.sandbox.server.peek(
    INSTALLED_RESOURCES[object.kind] ?? object.kind,
    name,
    namespace,
  )
  if (stored === undefined) throw new Error(`${object.kind} ${name} was not restored`)
  Object.assign(stored, {
    metadata: { ...object.metadata, resourceVersion: stored.metadata.resourceVersion },
    ...(isJob ? { spec: object['spec'] } : {}),
    ...('status' in object ? { status: object['status'] } : {}),
  })
}
