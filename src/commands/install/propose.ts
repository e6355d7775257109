/** Decides what `drover install` writes. It performs no I/O. */
import { covers } from '../../controller/public/installation.ts'
import type { Deployment } from '../../kube/objects/types.ts'
import { type Owner, ownerOf } from '../../operate/planning/owner.ts'
import { isBundlePart } from './bundles.ts'
import { withoutFieldsOfOthers } from './field-owners.ts'
import { type CarryOver, carryOverFor, withCarryOver } from './from-suc.ts'
import {
  DEPLOYMENT,
  type InstallObject,
  installObjectPath,
  isNamed,
  kindAndName,
} from './manifest.ts'
import { isDeployment, isSettings, objectsOf, objectsOfPart, withFirstSettings } from './objects.ts'
import { isForeignObject, objectOrigin, withoutOwnLabel } from './origin.ts'
import { defaultSource } from './registry.ts'
import {
  type Runtime,
  runtimeOf,
  type Source,
  sourceOf,
  templateOf,
  withRuntime,
} from './runtime.ts'
import { type Part, PARTS, type Shipped } from './shipped.ts'
import type { Survey } from './survey.ts'

export interface InstallRequest {
  /** Undefined keeps the choice of the last installation. */
  readonly source: Source | undefined
  readonly pullSecrets: readonly string[]
  readonly addParts: readonly Part[]
  readonly removeParts: readonly Part[]
  readonly allowDowngrade: boolean
  /** Also write the fields that users or other programs have set. */
  readonly forceConflicts: boolean
}

export interface ObjectChange {
  /** `replace` deletes and creates an immutable object. */
  readonly action: 'create' | 'update' | 'replace' | 'delete'
  readonly object: InstallObject
}

export interface InstallProposal {
  readonly runtime: Runtime
  /** In the order in which they are made. */
  readonly changes: readonly ObjectChange[]
  /** Objects that another tool would change back. */
  readonly ownedElsewhere: readonly { readonly object: InstallObject; readonly owner: Owner }[]
  /** Objects that only have the name of one in an optional part. They are left alone. */
  readonly namesakes: readonly InstallObject[]
  readonly carryOver: CarryOver
  /** The fields that keep another value than Drover's, each after the name of its object. */
  readonly keptFields: readonly string[]
}

/** The controller does not work with other CRDs or permissions than those of its build. */
const ALWAYS_WRITTEN = /^(CustomResourceDefinition|(Cluster)?Role(Binding)?)$/

/** The objects of a first installation, for `--export`. */
export function exportedObjects(
  shipped: Shipped,
  namespace: string,
  request: InstallRequest,
): readonly InstallObject[] {
  const empty: Survey = {
    namespace,
    controllers: [],
    deployment: undefined,
    live: () => undefined,
  }
  return proposeInstallation(shipped, empty, request).changes.map(({ object }) => object)
}

export function proposeInstallation(
  shipped: Shipped,
  survey: Survey,
  request: InstallRequest,
): InstallProposal {
  const { namespace } = survey
  const runtime = chooseRuntime(shipped, survey, request)
  const parts = PARTS.filter(
    (part) =>
      !request.removeParts.includes(part) &&
      (request.addParts.includes(part) || hasPart(shipped, survey, part)),
  )
  const core = new Set(objectsOf(shipped, namespace, []).map(installObjectPath))
  const carryOver = carryOverFor(survey)
  const objects = objectsOf(shipped, namespace, parts).map((object) =>
    isNamed(object, 'Deployment', DEPLOYMENT) ? withCarryOver(object, carryOver, survey) : object,
  )
  const ownerOfLive = (object: InstallObject): Owner | undefined =>
    ownerOf(survey.live(object)?.metadata ?? {})
  const isNamesake = (object: InstallObject): boolean =>
    !core.has(installObjectPath(object)) && isForeignObject(object, survey)
  // Roles and Deployments are overwritten, and so become Drover's.
  const isBorrowed = (object: InstallObject): boolean =>
    isForeignObject(object, survey) && !ALWAYS_WRITTEN.test(object.kind) && !isDeployment(object)
  const isOurs = (object: InstallObject): boolean =>
    ownerOfLive(object) === undefined && !isNamesake(object)
  const removed = request.removeParts
    .flatMap((part) => objectsOfPart(shipped, namespace, part))
    .filter((object) => survey.live(object) !== undefined)

  const keptFields: string[] = []
  function keepingUsersValues(object: InstallObject): InstallObject {
    const live = survey.live(object)
    if (isSettings(object)) {
      // A SUC without this ConfigMap runs with the built-in defaults, which Drover shares.
      const isNew = live === undefined && carryOver.is === 'None'
      const settings = isNew ? object : { ...object, data: live?.['data'] }
      return survey.deployment === undefined ? withFirstSettings(settings) : settings
    }
    const isForced =
      request.forceConflicts ||
      (core.has(installObjectPath(object)) && ALWAYS_WRITTEN.test(object.kind))
    if (live === undefined || isForced) return object
    const { object: reduced, differing } = withoutFieldsOfOthers(object, live)
    // `drover uninstall` leaves no replicas, and the runtime chooses the image.
    const isStopped = isDeployment(object) && (live as Deployment).spec?.replicas === 0
    const isOverridden = (path: string): boolean =>
      path.endsWith('].image') || (isStopped && path === '.spec.replicas')
    for (const path of differing)
      if (!isOverridden(path)) keptFields.push(`${kindAndName(object)} ${path}`)
    return isStopped ? withReplicasOf(object, reduced) : reduced
  }

  const own = objects
    .filter(isOurs)
    .map((object) => (isBorrowed(object) ? withoutOwnLabel(object) : object))
    .map(keepingUsersValues)
  const written = [
    ...own.filter((object) => !isDeployment(object)),
    ...runtime.configMaps,
    ...own.filter(isDeployment).map((deployment) => withRuntime(deployment, runtime)),
  ]
  return {
    runtime,
    changes: [
      ...removed.filter(isOurs).map((object): ObjectChange => ({ action: 'delete', object })),
      ...written.map((object) => ({ action: actionFor(object, survey.live(object)), object })),
    ],
    ownedElsewhere: [...objects, ...removed].flatMap((object) => {
      const owner = ownerOfLive(object)
      return owner === undefined ? [] : [{ object, owner }]
    }),
    namesakes: [...objects, ...removed].filter(isNamesake),
    carryOver,
    keptFields,
  }
}

function chooseRuntime(shipped: Shipped, survey: Survey, request: InstallRequest): Runtime {
  const pod = templateOf(survey.deployment)
  const secrets = (pod?.spec?.imagePullSecrets ?? []).flatMap(({ name }) => name ?? [])
  const source = request.source ?? sourceOf(pod) ?? defaultSource(survey.registry)
  return runtimeOf(shipped, source, survey.namespace, [
    ...new Set([...secrets, ...request.pullSecrets]),
  ])
}

function hasPart(shipped: Shipped, survey: Survey, part: Part): boolean {
  const { patches } = shipped.parts[part]
  return (
    objectsOfPart(shipped, survey.namespace, part).some(
      (object) => objectOrigin(object, survey) === 'Drover',
    ) || patches.some((patch) => covers(survey.deployment?.['spec'], patch['spec']))
  )
}

function withReplicasOf(wanted: InstallObject, deployment: InstallObject): InstallObject {
  const replicas = (wanted as Deployment).spec?.replicas
  return { ...deployment, spec: { ...(deployment['spec'] as object), replicas } }
}

function actionFor(object: InstallObject, live: InstallObject | undefined): ObjectChange['action'] {
  if (live === undefined) return 'create'
  const isDamaged =
    isBundlePart(object) &&
    (live['data'] !== undefined ||
      JSON.stringify(live['binaryData']) !== JSON.stringify(object['binaryData']))
  return isDamaged ? 'replace' : 'update'
}
