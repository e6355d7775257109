/** Reads which attempt this pod is for, from the pod info that is mounted in every upgrade pod. */
import { ANNOTATION_ATTEMPT } from '../../api/names.ts'
import { parseAttemptMark } from '../../api/state/attempt.ts'
import type { Host, ReadFiles } from './host.ts'

export interface PodAttempt {
  /**
   * Identifies the request: the Plan with its retry value or, without Drover's annotation, the Job.
   * Empty when neither is known.
   */
  readonly key: string
  /** Number of the attempt within `key`. */
  readonly count: number
  /** True when Drover created this pod. */
  readonly marked: boolean
}

export function readAttempt(image: ReadFiles, folder: string): PodAttempt {
  const mark = parseAttemptMark(entries(image.text(`${folder}/annotations`))[ANNOTATION_ATTEMPT])
  if (mark !== undefined)
    return { key: `${mark.planUID}/${mark.retry}`, count: mark.attempt, marked: true }
  const labels = entries(image.text(`${folder}/labels`))
  const job = labels['batch.kubernetes.io/controller-uid'] ?? labels['controller-uid']
  return { key: job === undefined ? '' : `job:${job}`, count: 1, marked: false }
}

/** Returns the value of `drover.io/retry` in an attempt's key; empty when there is none. */
export const retryOfAttempt = (key: string): string => key.split('/').slice(1).join('/')

/** Names this pod as kubectl does, for the log of another pod that has to wait for this one. */
export function describePod({ image, machine }: Pick<Host, 'image' | 'machine'>): string {
  // The kubelet mounts this file from the pod's own folder. The mounts below /host show the folders
  // of other pods.
  const uid = /\/pods\/([^/]+)\/\S+ \/dev\/termination-log /.exec(
    image.text('/proc/self/mountinfo') ?? '',
  )?.[1]
  if (uid === undefined) return 'an upgrade process that is not running in a pod'
  const [namespace, name] =
    machine
      .list('/var/log/pods')
      ?.find((folder) => folder.endsWith(`_${uid}`))
      ?.split('_') ?? []
  return name === undefined ? `the pod with UID ${uid}` : `pod ${namespace}/${name}, UID ${uid}`
}

/** Parses lines of `key="value"`, with the value quoted as in Go. */
function entries(text: string | undefined): Readonly<Record<string, string>> {
  const found: Record<string, string> = {}
  for (const line of (text ?? '').split('\n')) {
    const match = /^([^=]+)=(".*")$/.exec(line)
    if (match === null) continue
    try {
      found[match[1] ?? ''] = String(JSON.parse(match[2] ?? '""'))
    } catch {
      // Go escapes some values differently from JSON, such as those with control characters. None
      // of them is needed here.
    }
  }
  return found
}
