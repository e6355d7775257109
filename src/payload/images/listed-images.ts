/** `drover payload images`: finds each image on the machine or in an archive, or else pulls it. */
import { shortenLine } from '../../base/log-excerpt.ts'
import { plural, upToFive } from '../../base/text.ts'
import { runningService } from '../find/running-service.ts'
import type { Host } from '../machine/host.ts'
import type { Run, Success } from '../options.ts'
import { missingSpaceForPull } from '../prechecks/disk-space.ts'
import { checkOwners } from '../prechecks/file-permissions.ts'
import { Refusal } from '../refusal.ts'
import { searchArchives } from './archives.ts'
import { type Crictl, crictlOf, hasImage, PULL_MS, requireAnswer, tryPull } from './containerd.ts'
import { imagesFolder } from './images.ts'
import { isUnpacked } from './pull.ts'

/** The images that a node needs only once its own service has restarted. */
const AT_START =
  /\/(?:rke2-runtime|hardened-etcd|hardened-kubernetes|rke2-cloud-provider|(?:mirrored-)?pause):/

/** @throws Refusal `ImageMissing`, whose message follows the node's name in a sentence */
export async function requireListedImages(
  host: Host,
  { options, say }: Run,
  images: readonly string[],
): Promise<Success> {
  const service = await runningService(host, options.unit)
  const { dataDir } = service.configuration
  const crictl = crictlOf(service)
  checkOwners(host.machine, crictl.program)
  await requireAnswer(host, crictl)
  const absent: string[] = []
  for (const name of images) if (!(await isPresent(host, crictl, dataDir, name))) absent.push(name)
  const { missing, unreadable } = await searchArchives(host, dataDir, absent, say)
  // An archive is imported at the next start at the latest, but add-ons change before that.
  const notImported = absent.filter((name) => !missing.includes(name) && !AT_START.test(name))
  const errors = new Map<string, string>()
  const deadline = host.clock.mono() + PULL_MS
  for (const name of [...missing, ...notImported]) {
    // The node is neither cordoned nor drained.
    const error =
      missingSpaceForPull(host.machine, service) ?? (await tryPull(host, crictl, name, deadline))
    say(error === undefined ? `pulled ${name}` : `cannot pull ${name}: ${error}`)
    if (error !== undefined) errors.set(name, error)
  }
  const [firstError] = errors.values()
  if (firstError === undefined)
    return { result: 'Prepared', message: `found ${plural(images.length, 'image')}` }
  const damaged = unreadable.slice(0, 1).map(({ message }) => message)
  const causes = [firstError, ...damaged].map((cause) => shortenLine(cause, 200))
  const remedy = missing.some((name) => errors.has(name))
    ? `copy the release's archive to ${imagesFolder(dataDir)}, or fill the registry`
    : `the archive in ${imagesFolder(dataDir)} is not imported yet; if that does not happen by itself, import it with ctr`
  throw new Refusal(
    'ImageMissing',
    `lacks ${upToFive([...errors.keys()])} (${causes.join('; ')}); ${remedy}`,
  )
}

/** RKE2 unpacks its runtime image before containerd runs, so containerd's copy is no evidence. */
async function isPresent(
  host: Host,
  crictl: Crictl,
  dataDir: string,
  name: string,
): Promise<boolean> {
  if (name.includes('/rke2-runtime:')) return isUnpacked(host, dataDir, name)
  return await hasImage(host, crictl, name)
}
