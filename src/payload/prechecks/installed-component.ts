/** Finds the installed program of a component, to ask it about flags or to search it for a name. */
import type { RunResult } from '../machine/host.ts'
import { listProcesses, userOf } from '../machine/processes.ts'
import { staticPodManifestPath } from '../find/static-pods.ts'
import type { ConfiguredComponent } from './component-args.ts'
import { textOfFile } from './next-start.ts'
import { runTrusted, type StartCheck } from './start-check.ts'

export type InstalledComponent =
  | { readonly is: 'separate'; readonly file: string; run(args: string[]): Promise<RunResult> }
  /** K3s has no command that runs only one component. */
  | { readonly is: 'embedded'; readonly file: string }
  | { readonly is: 'missing' }

export async function findComponent(
  check: StartCheck,
  { program }: ConfiguredComponent,
): Promise<InstalledComponent> {
  const { distribution, main } = check.service
  if (distribution === 'k3s') return { is: 'embedded', file: `/proc/${main.pid}/exe` }
  return program === 'kubelet' ? findKubelet(check) : await findContainer(check, program)
}

function findKubelet({ host, service }: StartCheck): InstalledComponent {
  const kubelet = listProcesses(host).find(
    ({ comm, parent, native }) =>
      comm === 'kubelet' && native && service.processes.some(({ pid }) => pid === parent),
  )
  if (kubelet === undefined || userOf(host.machine, kubelet.pid) !== 0) return { is: 'missing' }
  return { is: 'separate', file: kubelet.exe, run: (args) => runTrusted(host, kubelet.exe, args) }
}

/**
 * Any pod can imitate the process of a static pod, so the runtime has to name the container, and
 * the program runs only inside it.
 */
async function findContainer(
  { host, service }: StartCheck,
  program: string,
): Promise<InstalledComponent> {
  const { dataDir } = service.configuration
  const config = ['--config', `${dataDir}/agent/etc/crictl.yaml`]
  const crictl = (...args: string[]) =>
    runTrusted(host, `${dataDir}/bin/crictl`, [...config, ...args])
  const manifest = textOfFile(host.machine, staticPodManifestPath(dataDir, program))
  const uid = /^ {2}uid: "?([0-9a-f]+)/m.exec(manifest)?.[1]
  if (uid === undefined) return { is: 'missing' }
  const listed = await crictl('ps', '--quiet', `--label=io.kubernetes.pod.uid=${uid}`)
  const id = /^[0-9a-f]{64}$/m.exec(listed.stdout)?.[0]
  if (id === undefined) return { is: 'missing' }
  const pid = await crictl('inspect', '--output=go-template', '--template={{.info.pid}}', id)
  return {
    is: 'separate',
    file: `/proc/${Number(pid.stdout)}/exe`,
    run: (args) => crictl('exec', id, program, ...args),
  }
}
