/** Asks the service's containerd for images. */
import type { Service } from '../find/find-service.ts'
import type { Host, RunResult } from '../machine/host.ts'

const INSPECT_MS = 10_000

export const contentStoreIn = (dataDir: string): string =>
  `${dataDir}/agent/containerd/io.containerd.content.v1.content`

export interface Crictl {
  readonly program: string
  readonly args: readonly string[]
}

/**
 * K3s has crictl built in. The running release's unpacked program is used, because the installed
 * binary may be another release, and would first unpack itself into the default data directory.
 */
export function crictlOf({ distribution, configuration: { dataDir } }: Service): Crictl {
  const folder = distribution === 'k3s' ? `${dataDir}/data/current/bin` : `${dataDir}/bin`
  return { program: `${folder}/crictl`, args: ['--config', `${dataDir}/agent/etc/crictl.yaml`] }
}

const run = (
  host: Host,
  { program, args }: Crictl,
  words: readonly string[],
  timeoutMs: number,
): Promise<RunResult> => host.runOnMachine([program, ...args, ...words], timeoutMs)

export const lastLine = (text: string): string => text.trim().split('\n').at(-1) ?? ''

/** Otherwise a containerd that is down would look like one without images. */
export async function requireAnswer(host: Host, crictl: Crictl): Promise<void> {
  const { code, stderr } = await run(host, crictl, ['version'], INSPECT_MS)
  if (code !== 0) throw new Error(`${crictl.program} gets no answer: ${lastLine(stderr)}`)
}

export const hasImage = async (host: Host, crictl: Crictl, name: string): Promise<boolean> =>
  (await run(host, crictl, ['inspecti', '-q', name], INSPECT_MS)).code === 0

/** For all images together. An upgrade Job has 15 minutes, and the restart may need 7 of them. */
export const PULL_MS = 240_000

/**
 * Returns why the image could not be pulled; undefined if it was.
 * @param deadline the monotonic time `PULL_MS` after the first pull began
 */
export async function tryPull(
  host: Host,
  crictl: Crictl,
  name: string,
  deadline: number,
): Promise<string | undefined> {
  const timeoutMs = Math.max(0, deadline - host.clock.mono())
  const { code, stderr } = await run(host, crictl, ['pull', name], timeoutMs)
  if (code === 0) return undefined
  if (code === 124) return `pulling the images took longer than ${PULL_MS / 1000} s`
  return lastLine(stderr)
}
