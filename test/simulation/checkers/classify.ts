/** What a Plan does to its nodes, decided independently of the controller. */
import type { SeenContainer, SeenPlan } from './seen.ts'
import { isKnownImage, readVersion } from './versions.ts'

/**
 * The command lines with which an upgrade image installs its binary. Without `command` and `args`,
 * it does so too.
 */
const INSTALLS = /^(?:\/bin\/upgrade\.sh |node \/drover\/dist\/main\.js payload )upgrade(?: |$)/

/**
 * Returns true when the container is a known upgrade image that replaces the node's binary, and
 * does not run a command of its own.
 */
export function installsKubernetes({
  image = '',
  command = [],
  args = [],
}: SeenContainer = {}): boolean {
  if (!isKnownImage(image)) return false
  return command.length === 0
    ? (args[0] ?? 'upgrade') === 'upgrade'
    : INSTALLS.test([...command, ...args].join(' '))
}

/** The container of a supervised Job. Its init container has the release. */
export const runsPayload = (
  container: SeenContainer | undefined,
  verb: 'prepare' | 'upgrade',
): boolean => container?.command?.at(-1) === 'payload' && container.args?.[0] === verb

/** For the container of a Job or pod, supervised or not. */
export const replacesBinary = (container: SeenContainer | undefined): boolean =>
  installsKubernetes(container) || runsPayload(container, 'upgrade')

export const rebootsFromUpgradeImage = ({
  image = '',
  command = [],
}: SeenContainer = {}): boolean =>
  isKnownImage(image) && command.some((word) => word.includes('shutdown -r'))

export const isKubernetesUpgrade = ({ spec, status }: SeenPlan): boolean =>
  installsKubernetes(spec.upgrade) && readVersion(status?.latestVersion ?? '') !== undefined
