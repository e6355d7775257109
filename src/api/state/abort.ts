/** The annotation drover.io/abort names one hash of a Plan, so a changed Plan starts again. */
import { ANNOTATION_ABORT, ANNOTATION_START } from '../names.ts'

type Annotations = Readonly<Record<string, string>>

export const isAborted = (annotations: Annotations, hash = ''): boolean =>
  hash !== '' && annotations[ANNOTATION_ABORT] === hash.slice(0, 8)

/**
 * The merge patch of the annotations. It also withdraws `drover start`: the requested release may
 * not have a hash yet, and a later resume must respect the windows.
 */
export const abortPatch = (
  annotations: Annotations,
  hash: string,
): Record<string, string | null> => ({
  [ANNOTATION_ABORT]: hash.slice(0, 8),
  ...(ANNOTATION_START in annotations && { [ANNOTATION_START]: null }),
})
