/** Decides what the pods of a Deployment run: an image of Drover, or Node.js with a bundle. */
import { type Bundle, bundleIn, withBundle } from '../../api/pods/bundle.ts'
import { parseImage } from '../../kube/objects/image.ts'
import type { Deployment, PodSpec, PodTemplateSpec } from '../../kube/objects/types.ts'
import { ANNOTATION_BUILD, buildAnnotation, buildOf } from './build.ts'
import { splitBundle } from './bundles.ts'
import type { InstallObject } from './manifest.ts'
import type { Shipped } from './shipped.ts'

export type Source =
  | { readonly is: 'Image'; readonly image: string }
  /** `baseImage` is as the user has given it. */
  | { readonly is: 'Bundle'; readonly baseImage?: string | undefined }

export interface Runtime {
  readonly image: string
  readonly bundle: Bundle | undefined
  readonly configMaps: readonly InstallObject[]
  readonly pullSecrets: readonly string[]
  readonly annotations: Readonly<Record<string, string>>
}

/** The value of `--base-image`, so that an update takes its newer image from the same mirror. */
const ANNOTATION_BASE_IMAGE = 'drover.io/base-image'

/** As in the Dockerfile. */
export const CONTROLLER_COMMAND = [
  'node',
  '--no-parallel-scavenge',
  '--max-old-space-size=256',
  '--optimize-for-size',
  '--no-opt',
  '--no-maglev',
  '/drover/dist/main.js',
] as const
export const CONTROLLER_ENV = [
  { name: 'NODE_ENV', value: 'production' },
  { name: 'MALLOC_ARENA_MAX', value: '1' },
] as const

const UNPACK_RESOURCES = { requests: { cpu: '20m', memory: '64Mi' }, limits: { memory: '128Mi' } }

export const templateOf = (deployment: object | undefined): PodTemplateSpec | undefined =>
  (deployment as Deployment | undefined)?.spec?.template

export const controllerImageOf = (pod: PodTemplateSpec | undefined): string | undefined =>
  pod?.spec?.containers.find(({ name }) => name === 'drover')?.image

/** What an earlier `drover install` has chosen. Undefined if the pods came from elsewhere. */
export function sourceOf(pod: PodTemplateSpec | undefined): Source | undefined {
  const image = controllerImageOf(pod)
  if (image === undefined || buildOf(pod) === undefined) return undefined
  if (bundleIn(pod?.spec) === undefined) return { is: 'Image', image }
  return { is: 'Bundle', baseImage: pod?.metadata?.annotations?.[ANNOTATION_BASE_IMAGE] }
}

export function runtimeOf(
  shipped: Shipped,
  source: Source,
  namespace: string,
  pullSecrets: readonly string[],
): Runtime {
  const annotations = { [ANNOTATION_BUILD]: buildAnnotation(shipped.build) }
  if (source.is === 'Image')
    return { image: source.image, bundle: undefined, configMaps: [], pullSecrets, annotations }
  const { bundle, parts } = splitBundle(shipped.bundle, namespace)
  const { baseImage } = source
  const image = imageOfSource(shipped.baseImage, source)
  const common = { image, bundle, configMaps: parts, pullSecrets }
  if (baseImage === undefined) return { ...common, annotations }
  return { ...common, annotations: { ...annotations, [ANNOTATION_BASE_IMAGE]: baseImage } }
}

/** @param official the official Node.js image, with its tag and digest */
export function imageOfSource(official: string, source: Source): string {
  if (source.is === 'Image') return source.image
  return source.baseImage === undefined ? official : mirrored(official, source.baseImage)
}

/** A repository without a tag or digest gets those of the official image. */
function mirrored(official: string, mirror: string): string {
  const { tag, digest } = parseImage(mirror) ?? {}
  if (tag !== undefined || digest !== undefined) return mirror
  return `${mirror}${official.slice(official.indexOf(':'))}`
}

export function withRuntime(deployment: InstallObject, runtime: Runtime): InstallObject {
  const { metadata, spec } = templateOf(deployment) ?? {}
  if (spec === undefined) return deployment
  const annotations = { ...metadata?.annotations, ...runtime.annotations }
  const template = { metadata: { ...metadata, annotations }, spec: podWith(spec, runtime) }
  return { ...deployment, spec: { ...(deployment['spec'] as object), template } }
}

function podWith(spec: PodSpec, { image, bundle, pullSecrets }: Runtime): PodSpec {
  const imagePullSecrets = pullSecrets.map((name) => ({ name }))
  const pod = { ...spec, ...(pullSecrets.length === 0 ? {} : { imagePullSecrets }) }
  if (bundle === undefined)
    return { ...pod, containers: pod.containers.map((container) => ({ ...container, image })) }
  // The channel has its own flags. The base image has Node.js in another folder than Drover's image.
  const containers = pod.containers.map((container) => ({
    ...container,
    image,
    command: ['node', ...(container.command ?? CONTROLLER_COMMAND).slice(1)],
    env: [...(container.env ?? []), ...CONTROLLER_ENV],
  }))
  return withBundle({ ...pod, containers }, bundle, UNPACK_RESOURCES)
}
