/** Finds the kubelet's configuration files. */
import type { Service } from '../find/find-service.ts'
import { flagValues } from '../find/service-config.ts'
import type { MachineFiles } from '../machine/host.ts'

export const KUBELET_HEADER = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
}

export const kubeletDropInFolder = ({ configuration }: Service): string =>
  `${configuration.dataDir}/agent/etc/kubelet.conf.d`

/**
 * Returns the files in the order in which the kubelet will read them. At each start, RKE2 and K3s
 * overwrite their defaults in the folder, and copy `config` and `config-dir` of `kubelet-arg` into
 * it (K3s, pkg/daemons/agent/agent.go).
 */
export function kubeletDropIns(machine: MachineFiles, service: Service): readonly string[] {
  const { distribution, configuration } = service
  const folder = kubeletDropInFolder(service)
  const copied = (name: string): string | undefined => {
    const path = flagValues(configuration.kubelet.args, name).at(-1)
    return path === undefined || path === '' || path.startsWith(folder) ? undefined : path
  }
  const [file, directory] = [copied('config'), copied('config-dir')]
  const sources = new Map(filesBelow(machine, folder).map((name) => [name, `${folder}/${name}`]))
  sources.delete(`00-${distribution}-defaults.conf`)
  if (file !== undefined) sources.set('10-cli-config.conf', file)
  for (const name of directory === undefined ? [] : filesBelow(machine, directory))
    sources.set(`20-cli-config-dir/${name}`, `${directory}/${name}`)
  // A folder's files come before any sibling whose name only begins with the folder's.
  const order = (name: string): string => name.replaceAll('/', '\0')
  return [...sources]
    .filter(([name]) => name.endsWith('.conf'))
    .toSorted(([a], [b]) => (order(a) < order(b) ? -1 : 1))
    .map(([, path]) => path)
}

/** Returns relative paths. Like the kubelet, it does not follow links to subfolders. */
function filesBelow(machine: MachineFiles, folder: string): readonly string[] {
  return (machine.list(folder) ?? []).flatMap((name) => {
    const path = `${folder}/${name}`
    return machine.link(path) === undefined && machine.stat(path)?.kind === 'directory'
      ? filesBelow(machine, path).map((inner) => `${name}/${inner}`)
      : name
  })
}
