/** What the installer and the first start of RKE2 or K3s leave on a machine of the sandbox. */
import { FIRST_STATIC_PODS } from '../../../payload/find/static-pods.ts'
import type { Machine } from '../../../sandbox/machines/model.ts'
import { componentImage } from '../../../sandbox/machines/static-pods.ts'
import type { MemoryDisk } from '../host/memory-disk.ts'
import { checksumOfData } from '../host/memory-files.ts'
import { simulatedBinary } from '../host/simulated-binary.ts'
import { kubeletCertificate } from './kubelet-certificate.ts'

export interface InstalledPaths {
  readonly binary: string
  readonly dataDir: string
  readonly unit: string
}

export function installedPathsOf({ spec: { distro, role } }: Machine): InstalledPaths {
  const name = distro === 'k3s' && role === 'server' ? distro : `${distro}-${role}`
  return {
    binary: `/usr/local/bin/${distro}`,
    dataDir: `/var/lib/rancher/${distro}`,
    unit: `${name}.service`,
  }
}

export const programOfRelease = (version: string): 'k3s' | 'rke2' =>
  version.includes('+k3s') ? 'k3s' : 'rke2'

export function releaseBinary(version: string, { spec }: Machine): string {
  const architecture = spec.arch === 'arm64' ? 'arm64' : 'amd64'
  if (programOfRelease(version) === 'k3s')
    return simulatedBinary({ architecture, version, carries: checksumOfData(version) }, [])
  const images = FIRST_STATIC_PODS.map((pod) => componentImage(pod, version))
  return simulatedBinary({ architecture, version }, images)
}

export function datastoreOn({ spec, etcd }: Machine): 'None' | 'Etcd' | 'EtcdElsewhere' | 'SQLite' {
  if (spec.role === 'agent') return 'None'
  if (spec.roles.includes('etcd')) return 'Etcd'
  return spec.distro === 'k3s' && etcd.members.size === 0 ? 'SQLite' : 'EtcdElsewhere'
}

export function installService(disk: MemoryDisk, machine: Machine): void {
  const { distro, role } = machine.spec
  const { binary, dataDir, unit } = installedPathsOf(machine)
  // The payload warns of files that are newer than the service's process.
  const putOld = (path: string, text: string): void => {
    disk.putFile(path, text).modifiedAt = 0
  }
  putOld(
    `/etc/systemd/system/${unit}`,
    `[Service]\nType=notify\nKillMode=process\nExecStart=${binary} ${role}\n`,
  )
  putOld(
    `${dataDir}/agent/kubelet.kubeconfig`,
    'clusters:\n- cluster:\n    server: https://127.0.0.1:6443\n',
  )
  putOld(`${dataDir}/agent/client-kubelet.crt`, kubeletCertificate(machine.name))
  const datastore = datastoreOn(machine)
  if (datastore === 'EtcdElsewhere')
    putOld(
      `/etc/rancher/${distro}/config.yaml`,
      'disable-etcd: true\nserver: https://etcd.example:9345\ntoken: simulated\n',
    )
  if (datastore !== 'Etcd') return
  disk.makeFolders(`${dataDir}/server/db/etcd/member/wal`)
  for (const name of ['server-ca.crt', 'client.crt', 'client.key'])
    putOld(`${dataDir}/server/tls/etcd/${name}`, 'simulated')
}
