/** Finds the kubeconfigs in a folder, each of which stands on its own. */
import { readdirSync, type Stats, statSync } from 'node:fs'
import { join } from 'node:path'
import { DroverError, messageOf } from '../../base/errors.ts'

/** Hidden files, backups, notes, and the certificates and tokens that a kubeconfig refers to. */
const OTHER_FILE = /^\.|~$|^README|\.(?:bak|orig|lock|md|crt|key|pem|token)$/i

const MAX_FILES = 2_000

export const isFolder = (path: string): boolean => statsOf(path)?.isDirectory() === true

const isPipe = (path: string): boolean => statsOf(path)?.isFIFO() === true

function statsOf(path: string): Stats | undefined {
  try {
    return statSync(path)
  } catch {
    return undefined
  }
}

/**
 * Returns the files of the folder and of its subfolders. A file of any other name than those above
 * counts, so that no cluster is left out unnoticed.
 * @throws DroverError `Kubeconfig` when there are none or too many, or the folders are nested deeper
 */
export function kubeconfigsIn(folder: string): readonly string[] {
  const files = entriesOf(folder).flatMap((path) => (isFolder(path) ? entriesOf(path) : path))
  const nested = files.find(isFolder)
  if (nested !== undefined)
    throw folderError(nested, 'a folder of kubeconfigs may have only one level of subfolders')
  // Opening a pipe that has no writer would wait forever.
  const pipe = files.find(isPipe)
  if (pipe !== undefined) throw folderError(pipe, 'a folder of kubeconfigs cannot contain a pipe')
  if (files.length === 0) throw folderError(folder, 'the folder has no kubeconfig')
  if (files.length > MAX_FILES)
    throw folderError(folder, `the folder has ${files.length} files; the limit is ${MAX_FILES}`)
  return files
}

function entriesOf(folder: string): readonly string[] {
  try {
    const names = readdirSync(folder).filter((name) => !OTHER_FILE.test(name))
    return names.toSorted().map((name) => join(folder, name))
  } catch (error) {
    throw folderError(folder, messageOf(error))
  }
}

const folderError = (path: string, message: string): DroverError =>
  new DroverError('Kubeconfig', `${path}: ${message}`, { retry: 'never' })
