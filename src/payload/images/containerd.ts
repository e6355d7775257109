/** Asks the containerd of RKE2 for images. */
import type { Host, RunResult } from '../machine/host.ts'

const INSPECT_MS = 10_000

const crictl = (
  host: Host,
  dataDir: string,
  words: readonly string[],
  timeoutMs: number,
): Promise<RunResult> =>
  host.runOnMachine(
    [`${dataDir}/bin/crictl`, '--config', `${dataDir}/agent/etc/crictl.yaml`, ...words],
    timeoutMs,
  )

export const hasImage = async (host: Host, dataDir: string, name: string): Promise<boolean> =>
  (await crictl(host, dataDir, ['inspecti', '-q', name], INSPECT_MS)).code === 0

/** For all images together. An upgrade Job has 15 minutes, and the restart may need 7 of them. */
export const PULL_MS = 240_000

/**
 * Returns why the image could not be pulled; undefined if it was.
 * @param deadline the monotonic time `PULL_MS` after the first pull began
 */
export async function tryPull(
  host: Host,
  dataDir: string,
  name: string,
  deadline: number,
): Promise<string | undefined> {
  const timeoutMs = Math.max(0, deadline - host.clock.mono())
  const { code, stderr } = await crictl(host, dataDir, ['pull', name], timeoutMs)
  if (code === 0) return undefined
  if (code === 124) return `pulling the images took longer than ${PULL_MS / 1000} s`
  return stderr.trim().split('\n').at(-1) ?? ''
}
