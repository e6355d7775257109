/** Lets a sandbox be the target of a built `drover install`, and run the pods that it creates. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { whenAborted } from '../../../src/base/abort.ts'
import { listen } from '../../../src/sandbox/listen.ts'
import { CONTROLLER } from '../../support/controller/harness.ts'
import type { Story } from '../../support/controller/story-kit.ts'
import { MINUTE } from '../../support/time.ts'
import type { ReleaseCode } from '../load-release.ts'
import { type Observed, slowPayload } from '../stored/surroundings.ts'
import { createCli } from '../surface/cli.ts'

export const NAMESPACE = 'system-upgrade'
export const MIRROR = 'mirror.example.com/node'

const POLL_MS = 20
const REPLACE_PODS_MS = 2 * MINUTE
/** An upgrade outlasts an update of the controller. */
const UPGRADE_MS = 2 * REPLACE_PODS_MS

/** New pods of the controller run `code`. Those that exist are another build's, and stay idle. */
export function runInstalledPods(
  { sandbox }: Story,
  code: Pick<ReleaseCode, 'runController' | 'settingsFor'>,
  observed: Observed,
): void {
  const idle = new Set(sandbox.server.peekAll('pods').map(({ metadata }) => metadata.name))
  const payload = slowPayload(observed, UPGRADE_MS)
  sandbox.programs.set(MIRROR, async (pod, machine, io) => {
    if (io.args.includes('payload')) return payload(pod, machine, io)
    if (io.container.name !== 'drover') return 0
    const { name } = pod.metadata
    const settings = { ...code.settingsFor(io.env), hostname: name }
    const controller = idle.has(name)
      ? undefined
      : sandbox.spawn((process, signal) => code.runController(process, settings, signal), {
          name,
          user: CONTROLLER,
        })
    await whenAborted(io.killed)
    controller?.crash()
    return 0
  })
}

/**
 * The command runs on real time. So that its speed cannot change the result, the sandbox's time
 * stands still until the Deployment is written, and then advances by a fixed amount.
 * @param build a folder with `dist/main.js`
 */
export async function runCommand(s: Story, build: string, args: readonly string[]): Promise<void> {
  const { server, faults } = s.sandbox
  // With latency, no answer would arrive while the time stands still.
  faults.latencyMs = [0, 0]
  const generation = () => server.peek('deployments', 'drover', NAMESPACE)?.metadata.generation
  const before = generation()
  const scratch = mkdtempSync(join(tmpdir(), 'drover-installation-'))
  const kubeconfigPath = join(scratch, 'kubeconfig')
  const api = await listen(server, { kubeconfigPath })
  const cleanup = new AbortController()
  try {
    const cli = createCli(build, scratch, cleanup.signal)
    const ended = cli.run([...args, '--yes'], { KUBECONFIG: kubeconfigPath })
    while (generation() === before) if (await Promise.race([ended, sleep(POLL_MS)])) break
    await s.wait(REPLACE_PODS_MS)
    const { code, stdout, stderr } = await ended
    if (code !== 0) throw new Error(`drover ${args[0]} exited with ${code}:\n${stdout}${stderr}`)
  } finally {
    cleanup.abort()
    await api.close()
    rmSync(scratch, { recursive: true, force: true })
  }
}
