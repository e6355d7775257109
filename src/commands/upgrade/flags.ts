/** Validates the command line of `drover upgrade`. */
import { isKnownImage } from '../../api/plan/classify.ts'
import { MAX_NAMED_STEPS } from '../../api/state/upgrade-path.ts'
import { type CommandLine, invalidValue, seeHelp, UsageError } from '../../cli/command-line.ts'
import { parseImage } from '../../kube/objects/image.ts'
import { checkChannelURL } from '../../suc/channel.ts'
import { timeoutIn } from '../../operate/execution/timeout.ts'
import type { NewPlanOptions } from '../../operate/planning/new-plans.ts'
import { type NamedRelease, parseWanted, type Wanted } from '../../operate/planning/wanted.ts'
import type { UpgradeFlag } from './definition.ts'

export interface UpgradeRequest extends NewPlanOptions {
  /** Undefined if neither flag is given. */
  readonly wanted: Wanted | { readonly is: 'Channel'; readonly channel: string } | undefined
  readonly via: readonly NamedRelease[]
  readonly inPlace?: boolean | undefined
  readonly timeoutMs: number | undefined
  /** The files of `--images`. */
  readonly imageLists: readonly string[]
}

/**
 * @param canList the user can be shown versions to choose from
 * @throws UsageError
 */
export function readUpgradeFlags(line: CommandLine<UpgradeFlag>, canList = false): UpgradeRequest {
  const { values, lists, flags } = line
  const { to, channel, image, 'agent-concurrency': concurrency } = values
  const [wanted, another] = new Set([...(lists['to'] ?? []), ...(lists['channel'] ?? [])])
  if (
    (wanted === undefined && (!canList || values['via'] !== undefined)) ||
    another !== undefined ||
    (to !== undefined && channel !== undefined)
  )
    throw new UsageError('exactly one of --to and --channel is required', seeHelp('upgrade'))
  if (concurrency !== undefined && !/^[1-9]\d{0,3}$/.test(concurrency))
    throw invalidValue('agent-concurrency', concurrency, 'a number from 1 to 9999')
  if (flags['in-place'] && flags['no-drain'])
    throw new UsageError(
      '--in-place drains for minor versions and --no-drain never drains, so choose one',
      seeHelp('upgrade'),
    )
  return {
    wanted: wantedIn(to, channel),
    via: viaIn(lists['via'] ?? []),
    inPlace: flags['in-place'],
    timeoutMs: timeoutIn(line),
    agentConcurrency: concurrency === undefined ? undefined : Number(concurrency),
    imageLists: lists['images'] ?? [],
    noDrain: flags['no-drain'],
    image: image === undefined ? undefined : imageIn(image),
  }
}

function wantedIn(to: string | undefined, channel: string | undefined): UpgradeRequest['wanted'] {
  if (to !== undefined) return parseWanted(to)
  return channel === undefined ? undefined : { is: 'Channel', channel: channelIn(channel) }
}

function viaIn(values: readonly string[]): NamedRelease[] {
  const texts = values.flatMap((value) => value.split(','))
  if (texts.length > MAX_NAMED_STEPS)
    throw new UsageError(`flag --via can name at most ${MAX_NAMED_STEPS} releases`)
  return texts.map((text) => {
    const release = namedRelease(text)
    if (release !== undefined) return release
    throw invalidValue('via', text, 'a release such as v1.34.9+rke2r1 or v1.34.9')
  })
}

function namedRelease(text: string): NamedRelease | undefined {
  try {
    const wanted = parseWanted(text)
    return wanted.is === 'Newest' ? undefined : wanted
  } catch {
    return undefined
  }
}

function channelIn(text: string): string {
  if (/^v?\d+\.\d+$/.test(text)) return text.replace(/^v?/, 'v')
  if (/^[a-z]+$/.test(text)) return text
  if (/^https?:\/\//.test(text) && checkChannelURL(text) === undefined) return text
  throw invalidValue('channel', text, 'stable, latest, a minor version such as v1.34, or a URL')
}

/** With another name, the controller would not check versions or verify the nodes. */
function imageIn(text: string): string {
  const image = parseImage(text)
  if (image && image.tag === undefined && image.digest === undefined && isKnownImage(text))
    return text
  throw invalidValue(
    'image',
    text,
    'an image named [drover-]rke2-upgrade or [drover-]k3s-upgrade, without a tag or digest',
  )
}
