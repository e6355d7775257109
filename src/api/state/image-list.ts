/** The images that a release needs on every node, and what a Plan keeps of their check. */
import { createHash } from 'node:crypto'
import * as z from 'zod'
import { bounded } from '../../base/plain-text.ts'
import { parseImage } from '../../kube/objects/image.ts'
import { parseVersion, toTagForm } from '../releases/version.ts'

/** The value of drover.io/role on the pods that check a node, and the name of their container. */
export const IMAGE_CHECK_ROLE = 'image-check'

/** All lists of an RKE2 release together have about 80. */
export const MAX_IMAGES = 200

/** The value of the annotation drover.io/images: the version, then the images. */
export interface ImageList {
  readonly version: string
  /** As the nodes pull them. */
  readonly images: readonly string[]
}

export type ParsedImageList =
  | ({ readonly is: 'Valid' } & ImageList)
  /** Without a version, it is unknown which release the list is for. */
  | { readonly is: 'Invalid'; readonly version: string | undefined; readonly error: string }

export const formatImageList = ({ version, images }: ImageList): string =>
  [version, ...images].map((line) => `${line}\n`).join('')

/** The same for equal lists, so that the Plans of one upgrade share the check. */
export function imageListId({ version, images }: ImageList): string {
  const text = [toTagForm(version), ...images.toSorted()].join()
  return createHash('sha256').update(text).digest('hex').slice(0, 16)
}

/** No release uses `latest`, so a bare name is a mistake. */
export function isPinnedImage(text: string): boolean {
  const { tag, digest } = parseImage(text) ?? {}
  return tag !== undefined || digest !== undefined
}

export function parseImageList(text: string): ParsedImageList {
  const [version = '', ...images] = text.trim().split(/\s+/)
  if (parseVersion(version) === undefined)
    return { is: 'Invalid', version: undefined, error: 'it must begin with the version' }
  if (images.length === 0 || images.length > MAX_IMAGES)
    return { is: 'Invalid', version, error: `it must have 1 to ${MAX_IMAGES} images` }
  const invalid = images.find((image) => !isPinnedImage(image))
  if (invalid === undefined) return { is: 'Valid', version, images }
  return { is: 'Invalid', version, error: `${bounded(invalid, 100)} is not an image with a tag` }
}

export const imageCheckSchema = z.looseObject({
  /** Identifies the list that has passed. Empty once that list no longer applies. */
  id: z.string(),
  /** When the newest node was created. Later nodes were not checked. */
  newestNodeAt: z.number().optional(),
  /** The other nodes that were not checked, unless there are too many to list. */
  postponed: z.union([z.array(z.string()), z.literal('TooMany')]).optional(),
})

export type PassedImageCheck = Readonly<z.infer<typeof imageCheckSchema>>
