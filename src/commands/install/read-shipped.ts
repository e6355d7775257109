/** Reads the files that came with this command. Pods have neither manifests nor a packed bundle. */
import { codeOf, DroverError } from '../../base/errors.ts'
import { readShippedBytes, readShippedFile } from '../../base/executable.ts'
import { BUILD_FILE, VERSION } from '../../base/version.ts'
import type { Build } from './build.ts'
import { BUNDLE_FILE, type Description, DESCRIPTION_FILE, type Shipped } from './shipped.ts'

export const readBuild = (): Build =>
  (readIfShipped(BUILD_FILE) as Build | undefined) ?? { version: VERSION }

export const readDescription = (): Description | undefined =>
  readIfShipped(DESCRIPTION_FILE) as Description | undefined

function readIfShipped(name: string): unknown {
  try {
    return JSON.parse(readShippedFile(name, import.meta.url))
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
