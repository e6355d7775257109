/**
 * Turns a Job of the stock script into a supervised one: an init container copies the binary out of
 * the Plan's image, and the payload installs it from Drover's image.
 */
import { ANNOTATION_SUPERVISED, COPY_CONTAINER } from '../../../api/names.ts'
import { runningBundle, UNPRIVILEGED } from '../../../api/pods/bundle.ts'
import type { PayloadCommand, PayloadResult } from '../../../api/pods/payload-result.ts'
import {
  type ComparedBinary,
  ORIGIN_FORMAT,
  ORIGIN_SUFFIX,
} from '../../../api/pods/release-origin.ts'
import type { RpmMode } from '../../../api/policy/supervision.ts'
import { imageBasename } from '../../../kube/objects/image.ts'
import type { Container, EnvVar, Job, PodSpec, VolumeMount } from '../../../kube/objects/types.ts'
import type { PayloadImage } from '../../reconcile/cluster-state.ts'

export interface SupervisedPodOptions extends PayloadImage {
  /** The policy allows a downgrade or a skipped minor version (`versionPath.allow`). */
  readonly isExemptStep: boolean
  /** Unless the Plan sets it. Default `replace`, which is what the stock script does. */
  readonly rpm?: RpmMode
  /** A setting names the image. The payload of an earlier release needs the file SHA256SUMS. */
  readonly mayBeOlder?: boolean
  /** From the node's preparation. */
  readonly compared?: ComparedBinary | undefined
}

const RELEASE: VolumeMount = { name: 'drover-release', mountPath: '/run/drover/release' }

/** The image's entrypoint limits the heap for the controller. */
const PAYLOAD_COMMAND = ['/nodejs/bin/node', '/drover/dist/main.js', 'payload']

/**
 * A limit moves the pod out of the BestEffort class, whose pods share the lowest CPU weight. A
 * request would too, but a full node would reject the pod or evict another one for it. The payload
 * raises the pod's weight itself (payload/cpu-share.ts).
 */
const RESOURCES = { requests: { cpu: '0' }, limits: { cpu: '2' } }

/** The shell's exit codes for a program that cannot be run, and for one that does not exist. */
export const NOT_EXECUTABLE = 126
export const NOT_FOUND = 127

const COPY_FAILED: PayloadResult = {
  drover: 1,
  result: 'Failed',
  message: "cannot copy the binary out of the upgrade image; check the node's free disk space",
  final: false,
}

/**
 * How the copy is verified. BusyBox needs seconds for a checksum, so the files are compared instead.
 * If the original is the one that was compared before, its checksum is known, and that a copy runs.
 */
function verification(program: string, { mayBeOlder, compared }: SupervisedPodOptions): string {
  const checksum = `(cd /opt && sha256sum ${program}) >SHA256SUMS`
  if (mayBeOlder === true) return checksum
  const origin = `${program}${ORIGIN_SUFFIX}`
  const describe = `stat -L -c '${ORIGIN_FORMAT}' /opt/${program} >${origin}`
  const reuse =
    compared === undefined
      ? []
      : [
          `elif echo '${compared.origin}  ${origin}' | sha256sum -c >/dev/null 2>&1;`,
          `then echo '${compared.sha256}  ${program}' >SHA256SUMS && exit;`,
        ]
  return [
    `if ! command -v cmp >/dev/null || ! ${describe}; then ${checksum};`,
    ...reuse,
    `else cmp /opt/${program} ${program}; fi`,
  ].join(' ')
}

/** Can be repeated. A binary that runs nowhere is left to the payload, which refuses it. */
const copyScript = (program: string, verify: string): string =>
  [
    `[ -f /opt/${program} ] || exit ${NOT_FOUND}`,
    `cd ${RELEASE.mountPath} &&`,
    `  cp -f /opt/${program} . &&`,
    `  ${verify} ||`,
    `  { echo '${JSON.stringify(COPY_FAILED).replaceAll("'", "'\\''")}' >/dev/termination-log; exit 1; }`,
    `./${program} --version || ! /opt/${program} --version || exit ${NOT_EXECUTABLE}`,
  ].join('\n')

/** @param job a Job whose only container is the Plan's `upgrade` container */
export function supervised(
  job: Job,
  command: PayloadCommand,
  supervisor: SupervisedPodOptions,
): Job {
  const { spec } = job
  const pod = spec?.template.spec
  const [stock] = pod?.containers ?? []
  if (spec === undefined || pod === undefined || stock === undefined) return job
  const { metadata } = spec.template
  const annotations = { ...metadata?.annotations, [ANNOTATION_SUPERVISED]: 'true' }
  const payload = payloadContainer(stock, command, supervisor)
  const isRestart = command === 'restart' || command === 'prepare-restart'
  const podSpec: PodSpec = {
    ...pod,
    ...pullSecretsOf(pod, supervisor),
    ...(isRestart
      ? { containers: [payload] }
      : withRelease(pod, copyContainer(stock, supervisor), payload, supervisor)),
  }
  const { bundle } = supervisor
  const template = {
    metadata: { ...metadata, annotations },
    spec: bundle === undefined ? podSpec : runningBundle(podSpec, bundle, 'payload'),
  }
  return { ...job, spec: { ...spec, template } }
}

function pullSecretsOf(
  { imagePullSecrets = [] }: PodSpec,
  { pullSecrets }: SupervisedPodOptions,
): Pick<PodSpec, 'imagePullSecrets'> {
  const added = pullSecrets.filter((own) => !imagePullSecrets.some(({ name }) => name === own))
  if (added.length === 0) return {}
  return { imagePullSecrets: [...imagePullSecrets, ...added.map((name) => ({ name }))] }
}

/** Mounts nothing of the host, and has no privileges. */
function copyContainer(
  { image = '', imagePullPolicy }: Container,
  supervisor: SupervisedPodOptions,
): Container {
  const program = imageBasename(image) === 'k3s-upgrade' ? 'k3s' : 'rke2'
  return {
    name: COPY_CONTAINER,
    image,
    ...(imagePullPolicy === undefined ? {} : { imagePullPolicy }),
    command: ['sh', '-c', copyScript(program, verification(program, supervisor))],
    resources: RESOURCES,
    securityContext: UNPRIVILEGED,
    volumeMounts: [RELEASE],
  }
}

function payloadContainer(
  stock: Container,
  command: string,
  supervisor: SupervisedPodOptions,
): Container {
  const { imagePullPolicy: _ofPlan, ...rest } = stock
  const { image, pullPolicy } = supervisor
  return {
    ...rest,
    image,
    ...(pullPolicy === undefined ? {} : { imagePullPolicy: pullPolicy }),
    command: PAYLOAD_COMMAND,
    args: [command],
    resources: RESOURCES,
    // Drover's image runs as an unprivileged user by default, and the stock images as root.
    securityContext: { runAsUser: 0, runAsGroup: 0, ...stock.securityContext },
  }
}

/** Gives the payload the binary of the Plan's image. */
function withRelease(
  { volumes = [] }: PodSpec,
  copy: Container,
  payload: Container,
  { isExemptStep, rpm = 'replace' }: SupervisedPodOptions,
): PodSpec {
  const { args = [], env = [], volumeMounts = [] } = payload
  const exemptions = isExemptStep ? ['--allow-downgrade', '--allow-skip'] : []
  const installer = {
    ...payload,
    args: [...args, `--folder=${RELEASE.mountPath}`, ...exemptions],
    env: withDefault(env, { name: 'DROVER_PAYLOAD_RPM', value: rpm }),
    volumeMounts: [...volumeMounts, { ...RELEASE, readOnly: true }],
  }
  return {
    volumes: [...volumes, { name: RELEASE.name, emptyDir: {} }],
    initContainers: [copy],
    containers: [installer],
  }
}

const withDefault = (env: readonly EnvVar[], variable: EnvVar): EnvVar[] =>
  env.some(({ name }) => name === variable.name) ? [...env] : [...env, variable]
