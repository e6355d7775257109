/**
 * Runs Drover without an image of its own. Its code is a bundle in ConfigMaps, which each pod
 * verifies and unpacks for a plain Node.js image.
 */
import type {
  Container,
  PodSpec,
  ResourceRequirements,
  Volume,
  VolumeMount,
} from '../../kube/objects/types.ts'

export interface Bundle {
  /** The SHA-256 of all parts in order, in hexadecimal. */
  readonly checksum: string
  readonly configMaps: readonly string[]
}

/** Later releases find the bundle of a pod by these two names and the script's first argument. */
export const UNPACK_CONTAINER = 'unpack-bundle'
const PACKED: VolumeMount = { name: 'drover-bundle', mountPath: '/run/drover/bundle' }

/** Where Drover's image has its files. */
const UNPACKED: VolumeMount = { name: 'drover-code', mountPath: '/drover' }

export const PART_PREFIX = 'part-'

/** Has no dollar sign, which Kubernetes and Flux would take for a variable. */
const UNPACK_SCRIPT = `const [checksum, from, to] = process.argv.slice(1)
const fs = require('node:fs')
const parts = fs.readdirSync(from).filter((name) => name.startsWith('${PART_PREFIX}')).sort()
const bundle = Buffer.concat(parts.map((name) => fs.readFileSync(from + '/' + name)))
if (require('node:crypto').createHash('sha256').update(bundle).digest('hex') !== checksum) {
  console.error('error: the ConfigMaps of the bundle are missing or do not match its checksum')
  process.exit(1)
}
const files = JSON.parse(require('node:zlib').brotliDecompressSync(bundle))
fs.mkdirSync(to + '/dist', { recursive: true })
for (const [name, text] of Object.entries(files)) fs.writeFileSync(to + '/' + name, text)
`

/**
 * The block frees the files' text. Drover gets the remaining arguments. If it never reaches its own
 * exit, the code is that of Node.js for an unfinished module.
 */
const UNPACK_AND_RUN_SCRIPT = `{
${UNPACK_SCRIPT}process.argv.splice(1, 3, to + '/dist/main.js')
}
process.exitCode = 13
import(process.argv[1])
`

/** For a container that needs nothing of its node. */
export const UNPRIVILEGED: Container['securityContext'] & object = {
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  readOnlyRootFilesystem: true,
  runAsNonRoot: true,
  runAsUser: 65_534,
  runAsGroup: 65_534,
  seccompProfile: { type: 'RuntimeDefault' },
}

/** Gives the pod's first container the bundle's files. That container's image unpacks them. */
export function withBundle(pod: PodSpec, bundle: Bundle, resources: ResourceRequirements): PodSpec {
  const [main, ...others] = pod.containers
  if (main === undefined) return pod
  const { image = '', imagePullPolicy } = main
  const unpack: Container = {
    name: UNPACK_CONTAINER,
    image,
    ...(imagePullPolicy === undefined ? {} : { imagePullPolicy }),
    command: ['node', '--eval', UNPACK_SCRIPT, '--'],
    args: [bundle.checksum, PACKED.mountPath, UNPACKED.mountPath],
    resources,
    securityContext: UNPRIVILEGED,
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [{ ...PACKED, readOnly: true }, UNPACKED],
  }
  const volumeMounts = [...(main.volumeMounts ?? []), { ...UNPACKED, readOnly: true }]
  return {
    ...pod,
    initContainers: [...(pod.initContainers ?? []), unpack],
    containers: [{ ...main, volumeMounts }, ...others],
    volumes: [...(pod.volumes ?? []), ...volumesOf(bundle)],
  }
}

/**
 * Makes the pod's first container unpack the bundle itself and then run a command of Drover. The
 * kubelet needs a second for each init container, which a cordoned node should not wait for.
 */
export function runningBundle(pod: PodSpec, bundle: Bundle, command: string): PodSpec {
  const [main, ...others] = pod.containers
  if (main === undefined) return pod
  const scriptArgs = [bundle.checksum, PACKED.mountPath, UNPACKED.mountPath]
  const unpacking: Container = {
    ...main,
    command: ['node', '--eval', UNPACK_AND_RUN_SCRIPT, '--', ...scriptArgs, command],
    terminationMessagePolicy: 'FallbackToLogsOnError',
    volumeMounts: [...(main.volumeMounts ?? []), { ...PACKED, readOnly: true }, UNPACKED],
  }
  return {
    ...pod,
    containers: [unpacking, ...others],
    volumes: [...(pod.volumes ?? []), ...volumesOf(bundle)],
  }
}

function volumesOf({ configMaps }: Bundle): readonly Volume[] {
  // If a required ConfigMap were missing, the pod would wait without a reason in its status.
  const sources = configMaps.map((name) => ({ configMap: { name, optional: true } }))
  return [
    { name: PACKED.name, projected: { sources } },
    { name: UNPACKED.name, emptyDir: {} },
  ]
}

function checksumIn({ initContainers, containers }: PodSpec): string | undefined {
  const unpack = initContainers?.find(({ name }) => name === UNPACK_CONTAINER)
  if (unpack !== undefined) return unpack.args?.[0]
  const command = containers.find((own) => own.command?.includes(PACKED.mountPath))?.command
  return command?.[command.indexOf('--') + 1]
}

export function bundleIn(pod: PodSpec | undefined): Bundle | undefined {
  const sources = pod?.volumes?.find(({ name }) => name === PACKED.name)?.projected?.sources
  if (pod === undefined || sources === undefined) return undefined
  const checksum = checksumIn(pod)
  if (checksum === undefined) return undefined
  return { checksum, configMaps: sources.flatMap(({ configMap }) => configMap?.name ?? []) }
}
