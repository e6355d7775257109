/** Reads the manifests and the bundle that came with this command. Pods have neither. */
import { codeOf, DroverError } from '../base/errors.ts'
import { readShippedBytes, readShippedFile } from '../base/executable.ts'
import {
  BUNDLE_FILE,
  DESCRIPTION_FILE,
  type Description,
  type Shipped,
} from '../commands/install/shipped.ts'

export function readDescription(): Description | undefined {
  try {
    return JSON.parse(readShippedFile(DESCRIPTION_FILE, import.meta.url)) as Description
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined
    throw error
  }
}

/** @throws DroverError `NotInPod` */
export function readShipped(): Shipped {
  const description = readDescription()
  if (description === undefined)
    throw new DroverError('NotInPod', "the controller's image cannot install or delete Drover", {
      retry: 'never',
      hint: 'Install drover on your machine, and run it there',
    })
  return { ...description, bundle: readShippedBytes(BUNDLE_FILE, import.meta.url) }
}
