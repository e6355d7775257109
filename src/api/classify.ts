/** Decides what a Plan does to its nodes. Nothing else draws conclusions from a Plan's image or command. */
import { imageBasename } from '../kube/objects/image.ts'
import { ANNOTATION_REBOOTS } from './names.ts'
import type { ContainerSpec, Plan } from './plan.ts'
import { isKubernetesVersion } from './version.ts'

export interface Classification {
  /**
   * The Plan runs a known upgrade image with that image's own entrypoint, for a version of RKE2 or K3s. It replaces the binary and restarts
   * the service, and containers keep running meanwhile. Only then may a finished node or a drain be skipped.
   */
  readonly kubernetesUpgrade: boolean
  /** The Plan takes nodes out of service, so the guards for quorum, readiness, budgets and foreign cordons apply. */
  readonly disruptive: boolean
  /** Set when the Plan says that it reboots: how many seconds after its Job's end the node may still go down. */
  readonly rebootSeconds: number | undefined
}

/** `version` is the resolved version, if it is known. `scripts` are the contents of the Plan's Secrets, if they are known. */
export function classify({ metadata, spec }: Plan, version = '', scripts: readonly string[] = []): Classification {
  const installs = entrypointArgs(spec.upgrade)?.[0] === 'upgrade'
  const commandLine = [...(spec.upgrade.command ?? []), ...(spec.upgrade.args ?? [])].map(withoutComments).join(' ')
  // A script that ends by calling the image's entrypoint restarts the service too, but nobody knows what else it does.
  const wrapsEntrypoint = isKnownImage(spec.upgrade.image) && /\/bin\/upgrade\.sh|main\.js payload/.test(commandLine)
  const rebootSeconds = declaredReboot(
    metadata.annotations[ANNOTATION_REBOOTS],
    installs ? [] : [commandLine, ...scripts.map(withoutComments)],
  )
  return {
    kubernetesUpgrade: installs && isKubernetesVersion(version),
    disruptive: spec.cordon === true || spec.drain !== undefined || installs || wrapsEntrypoint,
    rebootSeconds,
  }
}

const withoutComments = (script: string): string => script.replaceAll(/^[ \t]*#.*$/gm, '')

/** Names of the images with Drover's own payload (docs/payload.md). */
const OWN_IMAGES: ReadonlySet<string> = new Set(['drover-rke2-upgrade', 'drover-k3s-upgrade'])

const UPSTREAM_IMAGES: ReadonlySet<string> = new Set(['rke2-upgrade', 'k3s-upgrade'])

export const isOwnImage = (image: string): boolean => OWN_IMAGES.has(imageBasename(image))

/** Returns true for the upgrade images of RKE2, K3s and Drover. They exist for Linux only. */
export const isKnownImage = (image: string): boolean => isOwnImage(image) || UPSTREAM_IMAGES.has(imageBasename(image))

/**
 * Returns the arguments that the entrypoint of a known upgrade image gets, or undefined when the container runs anything else. The upstream
 * script executes its arguments, so even without a `command` only `upgrade` and `prepare` are its own work.
 */
export function entrypointArgs({ image, command = [], args = [] }: ContainerSpec): readonly string[] | undefined {
  if (!isKnownImage(image)) return undefined
  if (command.length === 0) return args.length === 0 ? ['upgrade'] : args
  const entrypoint = isOwnImage(image) ? ['node', '/drover/dist/main.js', 'payload'] : ['/bin/upgrade.sh']
  const words = [...command, ...args]
  return entrypoint.every((word, index) => words[index] === word) ? words.slice(entrypoint.length) : undefined
}

/** A plain `shutdown -r` waits for a minute, and the Node reads Ready for another 40 to 50 seconds. */
export const REBOOT_SECONDS = 120

const MAX_REBOOT_SECONDS = 86_400

/** Commands and flags that reboot, but not names that only contain them, such as /run/reboot-required or --no-reboot. */
const REBOOTS =
  /(?<![\w.-])(?:(?:--)?reboot|soft-reboot|shutdown|shutdown\.exe|kexec|rebootmgrctl|Restart-Computer|(?:tel)?init 6)(?![\w./-])/

/** `shutdown -r +5`, in minutes. */
const SHUTDOWN_DELAY = /\bshutdown\s[^\n;&|+]{0,80}\+(\d{1,4})\b/

/** The annotation decides. Without it, a command that reboots counts wherever it stands: a wrong guess only costs two minutes for each node. */
function declaredReboot(annotation: string | undefined, scripts: readonly string[]): number | undefined {
  if (annotation === 'false') return undefined
  const code = scripts.join('\n')
  if (annotation === undefined && !REBOOTS.test(code)) return undefined
  const minutes = Number(SHUTDOWN_DELAY.exec(code)?.[1] ?? 1)
  return Math.min(REBOOT_SECONDS + Math.max(0, minutes - 1) * 60, MAX_REBOOT_SECONDS)
}
