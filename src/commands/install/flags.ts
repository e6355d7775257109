/** Validates the command line of `drover install`. */
import { choicesHint, type CommandLine, invalidValue, UsageError } from '../../cli/command-line.ts'
import { durationOf } from '../../cli/flag-values.ts'
import { parseImage } from '../../kube/objects/image.ts'
import type { InstallFlag } from './definition.ts'
import { SUC_NAME } from './manifest.ts'
import type { InstallRequest } from './propose.ts'
import type { Source } from './runtime.ts'
import { type Part, PARTS } from './shipped.ts'

export interface InstallFlags extends InstallRequest {
  readonly timeoutMs: number
}

const NAMESPACE = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/
const SECRET = /^[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?$/

/** @throws UsageError */
export function readInstallFlags({ values, lists, flags }: CommandLine<InstallFlag>): InstallFlags {
  const { namespace, name = SUC_NAME } = values
  if (name !== SUC_NAME) throw invalidValue('name', name, SUC_NAME)
  if (namespace !== undefined && !NAMESPACE.test(namespace))
    throw invalidValue('namespace', namespace, 'the name of a namespace')
  const pullSecrets = lists['image-pull-secret'] ?? []
  const invalid = pullSecrets.find((secret) => !SECRET.test(secret))
  if (invalid !== undefined)
    throw invalidValue('image-pull-secret', invalid, 'the name of a Secret')
  const [addParts, removeParts] = [partsIn('with', lists), partsIn('without', lists)]
  const both = addParts.find((part) => removeParts.includes(part))
  if (both !== undefined) throw new UsageError(`${both} is given with both --with and --without`)
  return {
    source: sourceIn(values),
    pullSecrets,
    addParts,
    removeParts,
    allowDowngrade: flags['allow-downgrade'] === true,
    forceConflicts: flags['force-conflicts'] === true,
    timeoutMs: durationOf('timeout', values['timeout'] ?? '5m'),
  }
}

function sourceIn({
  image,
  'base-image': baseImage,
}: CommandLine<InstallFlag>['values']): Source | undefined {
  if (image !== undefined && baseImage !== undefined)
    throw new UsageError('flag --base-image cannot be used with --image')
  if (image !== undefined) {
    const { tag, digest } = parseImage(image) ?? {}
    if (tag === undefined && digest === undefined)
      throw invalidValue('image', image, 'an image with a tag or digest')
    return { is: 'Image', image }
  }
  if (baseImage === undefined) return undefined
  if (parseImage(baseImage) === undefined)
    throw invalidValue('base-image', baseImage, 'an image, such as registry.example.com/node')
  return { is: 'Bundle', baseImage }
}

const partsIn = (flag: 'with' | 'without', lists: CommandLine<InstallFlag>['lists']): Part[] =>
  (lists[flag] ?? [])
    .flatMap((list) => list.split(','))
    .map((word) => {
      const part = PARTS.find((name) => name === word.trim())
      if (part !== undefined) return part
      throw invalidValue(flag, word, 'an optional part', choicesHint(word, 'parts', PARTS))
    })
