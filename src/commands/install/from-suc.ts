/**
 * Carries the settings in SUC's Deployment over to Drover's. From then on, Drover's Deployment is
 * their source, so they can be edited there and SUC can be deleted. They are copied again only if
 * SUC runs and has changed.
 */
import { SETTINGS } from '../../controller/public/settings.ts'
import { imageBasename } from '../../kube/objects/image.ts'
import type {
  ConfigMap,
  Container,
  EnvFromSource,
  EnvVar,
  PodSpec,
  PodTemplateSpec,
  Volume,
  VolumeMount,
} from '../../kube/objects/types.ts'
import type { Controller } from './controllers.ts'
import { DEPLOYMENT, type InstallObject, SETTINGS_CONFIG_MAP, SUC_NAME } from './manifest.ts'
import { CONTROLLER_ENV, templateOf } from './runtime.ts'
import { sucBeside, type Survey } from './survey.ts'

export interface SucSettings {
  readonly env: readonly EnvVar[]
  readonly envFrom: readonly EnvFromSource[]
  readonly mounts: readonly VolumeMount[]
  readonly volumes: readonly Volume[]
}

export type CarryOver =
  | { readonly is: 'None' }
  | {
      readonly is: 'Copied'
      readonly revision: string
      readonly settings: SucSettings
      readonly left: readonly string[]
    }
  /** An earlier installation has copied them. */
  | { readonly is: 'Kept'; readonly revision: string; readonly settings: SucSettings }

/** On Drover's pods: the names of the copied variables, separated by commas. */
const ANNOTATION_FROM_SUC = 'drover.io/from-suc'
const ANNOTATION_SUC_REVISION = 'drover.io/suc-revision'
const VOLUME_PREFIX = 'from-suc-'

/** Drover sets these itself. */
const OWN_VARIABLES: ReadonlySet<string> = new Set([
  SETTINGS.name.env,
  SETTINGS.namespace.env,
  SETTINGS.nodeName.env,
  SETTINGS.replaces.env,
  ...CONTROLLER_ENV.map(({ name }) => name),
])

/** Each has the same files for any pod. SUC's manifest mounts the host's certificate authorities. */
const COPIED_VOLUMES = ['configMap', 'secret', 'projected', 'hostPath'] as const
const NETWORK_FIELDS = ['hostNetwork', 'hostAliases', 'dnsConfig'] as const

const sucContainerOf = (pod: PodSpec | undefined): Container | undefined =>
  pod?.containers.find(({ image = '' }) => imageBasename(image) === SUC_NAME) ?? pod?.containers[0]

const ownContainerOf = (pod: PodSpec | undefined): Container | undefined =>
  pod?.containers.find(({ name }) => name === DEPLOYMENT)

/** Undefined unless a flag, a variable or the usual ConfigMap has the value as plain text. */
export function settingOfSuc(
  suc: Controller,
  setting: 'name' | 'namespace',
  survey: Survey,
): string | undefined {
  const container = sucContainerOf(suc.template?.spec)
  const line = [...(container?.command ?? []), ...(container?.args ?? [])].join(' ')
  const flag = new RegExp(`(?:^| )--?${setting}[= ](\\S+)`).exec(line)?.[1]
  const value = flag ?? variableIn(container, SETTINGS[setting].env, survey)
  return value?.includes('$') === true ? undefined : value
}

function variableIn(
  container: Container | undefined,
  name: string,
  survey: Survey,
): string | undefined {
  const { env = [], envFrom = [] } = container ?? {}
  const variable = env.findLast((candidate) => candidate.name === name)
  if (variable !== undefined) return variable.value
  if (!envFrom.some(isSettingsSource)) return undefined
  const metadata = { name: SETTINGS_CONFIG_MAP, namespace: survey.namespace }
  const settings = survey.live({ apiVersion: 'v1', kind: 'ConfigMap', metadata }) as
    | ConfigMap
    | undefined
  return settings?.data?.[name]
}

export function carryOverFor(survey: Survey): CarryOver {
  const installed = templateOf(survey.deployment)
  const annotations = installed?.metadata?.annotations ?? {}
  const revision = annotations[ANNOTATION_SUC_REVISION]
  const earlier = copiedEarlier(installed?.spec, annotations[ANNOTATION_FROM_SUC]?.split(',') ?? [])
  const candidates = sucBeside(survey)
  const running = candidates.find(({ replicas }) => replicas > 0)
  // A SUC that Helm or GitOps manages is stopped before the first installation.
  const suc = installed === undefined ? (running ?? candidates[0]) : running
  if (suc === undefined || suc.revision === revision)
    return revision === undefined ? { is: 'None' } : { is: 'Kept', revision, settings: earlier }

  const { env = [], volumeMounts = [] } = ownContainerOf(installed?.spec) ?? {}
  return copyFrom(suc, {
    env: env.filter((variable) => !earlier.env.includes(variable)),
    mounts: volumeMounts.filter((mount) => !earlier.mounts.includes(mount)),
  })
}

function copiedEarlier(pod: PodSpec | undefined, names: readonly string[]): SucSettings {
  const { env = [], envFrom = [], volumeMounts = [] } = ownContainerOf(pod) ?? {}
  return {
    env: env.filter(({ name }) => names.includes(name)),
    envFrom,
    mounts: volumeMounts.filter(({ name }) => name.startsWith(VOLUME_PREFIX)),
    volumes: (pod?.volumes ?? []).filter(({ name }) => name.startsWith(VOLUME_PREFIX)),
  }
}

/** @param installed Drover's own variables and mounts, which take precedence */
function copyFrom(
  { template, revision }: Controller,
  installed: Pick<SucSettings, 'env' | 'mounts'>,
): CarryOver {
  const pod = template?.spec
  const suc = sucContainerOf(pod)
  if (pod === undefined || suc === undefined) return { is: 'None' }
  const left: string[] = []
  // A name may be repeated, and the last value counts. Server-side apply allows it only once.
  const env = new Map<string, EnvVar>()
  for (const variable of suc.env ?? []) {
    const { name, valueFrom } = variable
    if (OWN_VARIABLES.has(name)) continue
    const isSet = installed.env.some((own) => own.name === name)
    if (isSet || valueFrom?.resourceFieldRef !== undefined) left.push(`the variable ${name}`)
    else env.set(name, variable)
  }

  const mounts: VolumeMount[] = []
  const volumes: Volume[] = []
  for (const mount of suc.volumeMounts ?? []) {
    const { mountPath } = mount
    if (/^\/tmp\/?$/.test(mountPath)) continue
    const volume = pod.volumes?.find(({ name }) => name === mount.name)
    const isSet = installed.mounts.some((own) => own.mountPath === mountPath)
    if (isSet || !COPIED_VOLUMES.some((type) => volume?.[type] !== undefined)) {
      left.push(`the volume at ${mountPath}`)
      continue
    }
    const name = `${VOLUME_PREFIX}${volumes.length + 1}`
    mounts.push({ ...mount, name, readOnly: true })
    volumes.push({ ...volume, name })
  }

  left.push(
    ...flagNamesOf(suc).map((flag) => `the flag ${flag}`),
    ...NETWORK_FIELDS.filter((field) => pod[field]),
    ...[...(pod.initContainers ?? []), ...pod.containers]
      .filter((container) => container !== suc)
      .map(({ name }) => `the container ${name}`),
  )
  const settings = { env: [...env.values()], envFrom: sourcesOf(suc), mounts, volumes }
  return { is: 'Copied', revision, settings, left }
}

const flagNamesOf = ({ command = [], args = [] }: Container): string[] =>
  [...command, ...args].flatMap((word) => /^--?[a-z][-a-z]*/.exec(word)?.[0] ?? [])

const isSettingsSource = ({ configMapRef }: EnvFromSource): boolean =>
  configMapRef?.name === SETTINGS_CONFIG_MAP

/** A later source overrides an earlier one. */
function sourcesOf({ envFrom = [] }: Container): readonly EnvFromSource[] {
  if (envFrom.some(isSettingsSource)) return envFrom
  return [{ configMapRef: { name: SETTINGS_CONFIG_MAP } }, ...envFrom]
}

/** Also makes the pods stand by for as long as SUC runs. */
export function withCarryOver(
  deployment: InstallObject,
  carryOver: CarryOver,
  survey: Survey,
): InstallObject {
  const { metadata, spec } = templateOf(deployment) ?? {}
  if (carryOver.is === 'None' || spec === undefined) return deployment
  const { env, envFrom, mounts, volumes } = carryOver.settings
  const replaced = sucBeside(survey).map(({ name }) => name)
  const standby =
    replaced.length === 0 ? [] : [{ name: SETTINGS.replaces.env, value: replaced.join() }]
  const containers = spec.containers.map((container) => ({
    ...container,
    envFrom: [...envFrom],
    env: [...(container.env ?? []), ...standby, ...env],
    volumeMounts: [...(container.volumeMounts ?? []), ...mounts],
  }))
  const names = env.map(({ name }) => name).join()
  const template: PodTemplateSpec = {
    metadata: {
      ...metadata,
      annotations: {
        ...metadata?.annotations,
        [ANNOTATION_FROM_SUC]: names,
        [ANNOTATION_SUC_REVISION]: carryOver.revision,
      },
    },
    spec: { ...spec, containers, volumes: [...(spec.volumes ?? []), ...volumes] },
  }
  return { ...deployment, spec: { ...(deployment['spec'] as object), template } }
}
