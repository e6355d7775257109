/** Asks for the newest release of each minor version on the way to a target. */
import { minorName, minorsBetween, type Version } from '../../api/releases/version.ts'
import { MAX_NAMED_STEPS } from '../../api/state/upgrade-path.ts'
import { messageOf } from '../../base/errors.ts'
import type { Process } from '../../base/process.ts'
import { channelOf } from '../../rollout/public/decisions.ts'
import { fetchChannelRelease, type Target } from './target.ts'

interface ChannelReleases {
  readonly is: 'Releases'
  readonly between: readonly Version[]
  /** The newest release of the target's minor version, if its channel responds. */
  readonly ofTarget: Version | undefined
}

export async function askChannels(
  from: Version,
  { version, channel }: Target,
  { outside }: Process,
  signal: AbortSignal,
): Promise<ChannelReleases | { readonly is: 'Refused'; readonly why: string }> {
  const count = minorsBetween(from, version) - 1
  if (count > MAX_NAMED_STEPS)
    return {
      is: 'Refused',
      why: `${version.text} is too far from ${from.text}. Check the version.`,
    }
  const spec = { upgrade: { image: '' }, ...(channel === undefined ? {} : { channel }) }
  const ask = async (name: string): Promise<Version> => {
    const url = channelOf({ spec }, name, version.distribution)
    const named = (await fetchChannelRelease(url, version.distribution, outside, signal)).version
    if (minorName(named) === name && named.distribution === version.distribution) return named
    throw new Error(`channel ${name} names ${named.text}`)
  }
  const names = Array.from({ length: count }, (_, index) =>
    minorName({ ...from, minor: from.minor + index + 1 }),
  )
  try {
    const [between, ofTarget] = await Promise.all([
      Promise.all(names.map(ask)),
      ask(minorName(version)).catch(() => undefined),
    ])
    return { is: 'Releases', between, ofTarget }
  } catch (error) {
    signal.throwIfAborted()
    const via = names.map((name) => `${name}.PATCH`).join()
    return {
      is: 'Refused',
      why: `The steps to ${version.text} are unknown: ${messageOf(error)}. Name them with --via ${via}.`,
    }
  }
}
