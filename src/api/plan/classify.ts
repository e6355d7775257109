/**
 * Decides what a Plan does to its nodes. Nothing else draws conclusions from a Plan's image or
 * command.
 */
import { durationToMs, parseDuration } from '../../kube/objects/duration.ts'
import { imageBasename, withDefaultTag } from '../../kube/objects/image.ts'
import { ANNOTATION_REBOOTS } from '../names.ts'
import { isKubernetesVersion } from '../releases/version.ts'
import { RESTART_IMAGE } from '../state/restart.ts'
import type { ContainerSpec, Plan } from './plan.ts'

export interface Classification {
  /**
   * The Plan runs a known upgrade image with that image's own entrypoint, so the image's tag
   * decides what is installed.
   */
  readonly installs: boolean
  /**
   * The Plan installs a version of RKE2 or K3s. That only replaces the binary and restarts the
   * service, while containers keep running. Only such a Plan may skip a drain, or a node that
   * already has the version.
   */
  readonly kubernetesUpgrade: boolean
  /**
   * The Plan takes nodes out of service, so the guards for quorum, readiness, budgets and cordons
   * set outside Drover apply.
   */
  readonly disruptive: boolean
  /**
   * Set if the Plan announces a reboot: for how many seconds after its Job ends the node may still
   * go down.
   */
  readonly rebootSeconds: number | undefined
}

type Effects = Omit<Classification, 'kubernetesUpgrade'>

/**
 * Scripts are searched once for each Plan object from the watch, not in every reconcile. There are
 * two caches because callers with and without Secrets alternate, and would evict each other's
 * entry.
 */
const withScripts = new WeakMap<
  Plan,
  { readonly scripts: readonly string[]; readonly effects: Effects }
>()
const withoutScripts: typeof withScripts = new WeakMap()

/**
 * `version` is the resolved version, if it is known. `scripts` are the contents of the Plan's
 * Secrets, if they are known.
 */
export function classify(
  plan: Plan,
  version = '',
  scripts: readonly string[] = [],
): Classification {
  const cache = scripts.length === 0 ? withoutScripts : withScripts
  let known = cache.get(plan)
  if (
    known?.scripts.length !== scripts.length ||
    known.scripts.some((script, index) => script !== scripts[index])
  )
    cache.set(plan, (known = { scripts, effects: effectsOf(plan, scripts) }))
  return {
    ...known.effects,
    kubernetesUpgrade: known.effects.installs && isKubernetesVersion(version),
  }
}

function effectsOf({ metadata, spec }: Plan, scripts: readonly string[]): Effects {
  if (spec.upgrade.image === RESTART_IMAGE)
    return { installs: false, disruptive: true, rebootSeconds: undefined }
  const installs = entrypointArgs(spec.upgrade)?.[0] === 'upgrade'
  const commandLine = [...(spec.upgrade.command ?? []), ...(spec.upgrade.args ?? [])]
    .map(withoutComments)
    .join(' ')
  const rebootSeconds = declaredReboot(
    metadata.annotations[ANNOTATION_REBOOTS],
    installs ? [] : [commandLine, ...scripts.map(withoutComments)],
  )
  // A Plan with any other image and no cordon is assumed not to be disruptive, because such Plans
  // are used to repair failed nodes.
  const restarts =
    isKnownImage(spec.upgrade.image) &&
    (rebootSeconds !== undefined || RESTARTS_SERVICE.test(commandLine))
  return {
    installs,
    disruptive: spec.cordon === true || spec.drain !== undefined || installs || restarts,
    rebootSeconds,
  }
}

/** A call of the image's entrypoint from a script, or a command that restarts RKE2 or K3s. */
const RESTARTS_SERVICE =
  /\/bin\/upgrade\.sh|main\.js payload|\b(?:systemctl|service|pkill|killall)\b.{0,80}\b(?:rke2|k3s)/

const withoutComments = (script: string): string => script.replaceAll(/^[ \t]*#.*$/gm, '')

/** Names of the images with Drover's own payload (docs/reference/payload.md). */
const OWN_IMAGES: ReadonlySet<string> = new Set(['drover-rke2-upgrade', 'drover-k3s-upgrade'])

const UPSTREAM_IMAGES: ReadonlySet<string> = new Set(['rke2-upgrade', 'k3s-upgrade'])

export const isOwnImage = (image: string): boolean => OWN_IMAGES.has(imageBasename(image))

/** Returns true for the upgrade images of RKE2, K3s and Drover. They exist for Linux only. */
export const isKnownImage = (image: string): boolean =>
  isOwnImage(image) || UPSTREAM_IMAGES.has(imageBasename(image))

/**
 * Returns the arguments that the entrypoint of a known upgrade image gets, or undefined when the
 * container runs anything else. The upstream script executes its arguments, so even without a
 * `command`, any argument other than `upgrade` or `prepare` runs an arbitrary program.
 */
export function entrypointArgs({
  image,
  command = [],
  args = [],
}: ContainerSpec): readonly string[] | undefined {
  if (!isKnownImage(image)) return undefined
  if (command.length === 0) return args.length === 0 ? ['upgrade'] : args
  const entrypoint = isOwnImage(image)
    ? ['node', '/drover/dist/main.js', 'payload']
    : ['/bin/upgrade.sh']
  const words = [...command, ...args]
  return entrypoint.every((word, index) => words[index] === word)
    ? words.slice(entrypoint.length)
    : undefined
}

/**
 * Returns true if `prepare` is the upstream script's wait for another Plan, from the Plan's upgrade
 * image. A variable or a mount could make that script do something else.
 */
export function prepareOnlyWaits({ spec }: Plan, version: string): boolean {
  const { prepare, upgrade, secrets = [] } = spec
  if (prepare === undefined || isOwnImage(prepare.image)) return false
  const { image, envs = [], envFrom = [], volumes = [] } = prepare
  if (withDefaultTag(image, version) !== withDefaultTag(upgrade.image, version)) return false
  if ([envs, envFrom, volumes, secrets].some((list) => list.length > 0)) return false
  const args = entrypointArgs(prepare)
  return args?.length === 2 && args[0] === 'prepare'
}

/** Time for a machine to stop its kubelet once its reboot has begun. */
const GOING_DOWN_SECONDS = 60

/** A plain `shutdown -r` waits for a minute. */
export const REBOOT_SECONDS = 60 + GOING_DOWN_SECONDS

const MAX_REBOOT_SECONDS = 86_400

/**
 * Commands and flags that reboot, but not names that only contain them, such as
 * /run/reboot-required or --no-reboot.
 */
const REBOOTS =
  /(?<![\w.-])(?:(?:--|soft-)?reboot(?:\.target)?|shutdown(?:\.exe)?|kexec|rebootmgrctl|sysrq-trigger|Restart-Computer|(?:tel)?init 6)(?![\w./-])/

/** Commands that delay a reboot on the same line, each with the unit of a bare number. */
const DELAYS: readonly (readonly [pattern: RegExp, unit: string])[] = [
  [/\bshutdown\s[^;&|+]{0,80}\+(\d{1,6})\b/, 'm'],
  [/(?:--on-active[= ]|--when[= ]\+|\bsleep )(\d{1,6})([smh])?/, 's'],
]

/**
 * The annotation takes precedence. Without it, a reboot command anywhere in a script counts,
 * because a false positive only costs time.
 */
function declaredReboot(
  annotation: string | undefined,
  scripts: readonly string[],
): number | undefined {
  if (annotation === 'false') return undefined
  const lines = scripts.flatMap((script) =>
    REBOOTS.test(script) ? script.split('\n').filter((line) => REBOOTS.test(line)) : [],
  )
  if (annotation === undefined && lines.length === 0) return undefined
  const delay =
    secondsOf(annotation ?? '') ??
    lines.reduce((longest, line) => Math.max(longest, delayIn(line)), 0)
  return Math.min(Math.max(delay + GOING_DOWN_SECONDS, REBOOT_SECONDS), MAX_REBOOT_SECONDS)
}

function delayIn(line: string): number {
  const delays = DELAYS.map(([pattern, plain]) => {
    const [, count = '0', unit = plain] = pattern.exec(line) ?? []
    return secondsOf(`${count}${unit}`) ?? 0
  })
  return Math.max(...delays)
}

function secondsOf(duration: string): number | undefined {
  const parsed = parseDuration(duration)
  return parsed.is === 'Ok' ? durationToMs(parsed.ns) / 1000 : undefined
}
