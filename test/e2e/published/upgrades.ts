/** Finds the upgrade to test for a version or channel: to that release, from the patch before. */
import { basename } from 'node:path'
import {
  type Distribution,
  minorName,
  parseVersion,
  releaseWith,
  toReleaseForm,
  type Version,
} from '../../../src/api/releases/version.ts'
import { type Downloads, sumsUrl } from './download.ts'
import type { Sources } from './sources.ts'
import { isPublished, redirectOf } from './transfer.ts'

export interface Upgrade {
  readonly from: Version
  readonly to: Version
}

const CHANNEL = /^(?:[a-z][a-z-]*|v\d+\.\d+(?:-[a-z]+)?)$/
/** Upstream skips some patches and revisions, and only GitHub's API lists them, so each is tried. */
const REVISIONS = [4, 3, 2, 1]

export async function findUpgrade(
  distribution: Distribution,
  name: string,
  downloads: Downloads,
): Promise<Upgrade> {
  const { sources, say } = downloads
  const isChannel = CHANNEL.test(name)
  const text = isChannel ? await releaseOfChannel(name, sources) : name
  const to = parseVersion(toReleaseForm(text))
  if (to?.distribution !== distribution)
    throw new Error(`"${text}" is neither a channel nor a full version of ${distribution}.`)
  if (!(await isPublished(sumsUrl(sources, to))))
    throw new Error(`${to.text} is not published: there is no ${sumsUrl(sources, to)}.`)
  const from = await patchBefore(to, sources)
  if (from !== undefined) return { from, to }
  const problem = `${to.text} cannot be tested, because ${minorName(to)} has no earlier patch release.`
  if (name !== 'latest') throw new Error(problem)
  // Otherwise scheduled runs would fail for a month after each new minor version.
  const earlier = minorName({ ...to, minor: to.minor - 1 })
  say(`${problem} Testing ${earlier} instead.`)
  return findUpgrade(distribution, earlier, downloads)
}

async function releaseOfChannel(name: string, { channels }: Sources): Promise<string> {
  const url = `${channels}/${name}`
  const text = decodeURIComponent(basename(await redirectOf(url)))
  if (parseVersion(text) === undefined) throw new Error(`${url} does not redirect to a release.`)
  return text
}

async function patchBefore(version: Version, sources: Sources): Promise<Version | undefined> {
  for (let patch = version.patch - 1; patch >= 0; patch -= 1) {
    for (const revision of REVISIONS) {
      const earlier = releaseWith(version, { patch, revision })
      if (await isPublished(sumsUrl(sources, earlier))) return earlier
    }
  }
  return undefined
}
