/**
 * Distinguishes a slow start from a stuck one, so that a good release is not rolled back because a
 * registry or the machine is slow.
 */
import { contentStoreIn } from '../images/containerd.ts'
import type { Host, MachineFiles } from '../machine/host.ts'
import type { Observation } from './observe.ts'
import { wasStarted } from '../find/static-pods.ts'

const SAMPLE_MS = 5000
/** On a starved machine, the kubelet of a good release can exit. More returns are a crash loop. */
const MAX_KUBELET_RETURNS = 3

/**
 * Returns a function that takes each observation and reports whether the start has made progress:
 * it has come further than before, its kubelet has come back, or it is receiving data. A crash loop
 * repeats the same steps, so it soon makes none.
 */
export function progressDetector(
  { machine, clock }: Host,
  dataDir: string,
): (seen: Observation) => boolean {
  let furthest = 0
  let sample: { readonly mark: string; readonly at: number } | undefined
  const hasKubeletReturned = kubeletReturnDetector()
  return ({ checksPassed: passed, pod, kubelet }) => {
    // A new kubelet may have to start the static pods again, so their steps count again too.
    if (hasKubeletReturned(kubelet) || passed > furthest) {
      furthest = passed
      return true
    }
    if (sample !== undefined && clock.mono() - sample.at < SAMPLE_MS) return false
    const previous = sample
    sample = { mark: downloadFingerprint(machine, dataDir), at: clock.mono() }
    // A pod whose container has started waits for no image, so the data is for other pods.
    return (
      previous !== undefined &&
      previous.mark !== sample.mark &&
      (pod === undefined || !wasStarted(machine, dataDir, pod))
    )
  }
}

/** Returns a function that reports the first few times that another kubelet process responds. */
function kubeletReturnDetector(): (kubelet: string | undefined) => boolean {
  const known = new Set<string>()
  return (kubelet) => {
    if (kubelet === undefined || known.has(kubelet)) return false
    const returns = known.size
    known.add(kubelet)
    return returns > 0 && returns <= MAX_KUBELET_RETURNS
  }
}

/**
 * Returns a text that changes for as long as data arrives. RKE2 unpacks its runtime image into
 * `data/<release>/bin` while it downloads it (rke2, pkg/bootstrap). containerd writes each layer to
 * `ingest/<name>/data`, also when it imports an archive, and moves it to `blobs` when it is
 * complete (containerd, plugins/content/local).
 */
function downloadFingerprint(machine: MachineFiles, dataDir: string): string {
  const entries = (folder: string): readonly string[] =>
    (machine.list(folder) ?? []).map((name) => `${folder}/${name}`)
  const bytes = (files: readonly string[]): number =>
    files.reduce((sum, file) => sum + (machine.stat(file)?.size ?? 0), 0)
  const content = contentStoreIn(dataDir)
  const programs = entries(`${dataDir}/data`).flatMap((release) => entries(`${release}/bin`))
  const layers = entries(`${content}/ingest`).map((folder) => `${folder}/data`)
  return [bytes(programs), bytes(layers), entries(`${content}/blobs/sha256`).length].join(' ')
}
