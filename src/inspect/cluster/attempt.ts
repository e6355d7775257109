/** Reads that may fail without ending the command, for example for lack of a permission. */
import { messageOf } from '../../base/errors.ts'
import { isForbidden, isNotFound } from '../../kube/client/api-error.ts'

export type Read<T> = { readonly is: 'Ok'; readonly value: T } | FailedRead

interface FailedRead {
  readonly is: 'Failed'
  /** `Absent`: the API server has no such object, or does not serve the resource. */
  readonly cause: 'Absent' | 'Forbidden' | 'Error'
  readonly why: string
}

function failedRead(what: string, error: unknown): FailedRead {
  const failed = (cause: FailedRead['cause'], detail: string): FailedRead => ({
    is: 'Failed',
    cause,
    why: `cannot read ${what}: ${detail}`,
  })
  if (isNotFound(error)) return failed('Absent', 'not served by the API server')
  if (isForbidden(error)) return failed('Forbidden', `permission denied (${error.serverMessage})`)
  return failed('Error', messageOf(error))
}

/** Never rejects. */
export async function attempt<T>(what: string, reading: Promise<T>): Promise<Read<T>> {
  try {
    return { is: 'Ok', value: await reading }
  } catch (error) {
    return failedRead(what, error)
  }
}

export const isAbsent = (read: Read<unknown>): boolean =>
  read.is === 'Failed' && read.cause === 'Absent'

export const valuesOf = <T>(read: Read<readonly T[]>): readonly T[] =>
  read.is === 'Ok' ? read.value : []

/** Why the reads failed; undefined if none did. */
export const failureOf = (...reads: readonly Read<unknown>[]): string | undefined =>
  reads.flatMap((read) => (read.is === 'Ok' ? [] : [read.why])).join('; ') || undefined

/** Resolves with undefined if the caller lacks the permission. */
export const unlessForbidden = <T>(reading: Promise<T>): Promise<T | undefined> =>
  reading.catch((error: unknown) => {
    if (isForbidden(error)) return undefined
    throw error
  })

/** Resolves with `instead` if the object or its resource does not exist. */
export const ifAbsent = <T, const Instead>(
  reading: Promise<T>,
  instead: Instead,
): Promise<T | Instead> =>
  reading.catch((error: unknown) => {
    if (isNotFound(error)) return instead
    throw error
  })
