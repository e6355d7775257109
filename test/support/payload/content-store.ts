/** Puts an image into the content store of a machine's containerd. */
import { checksumOfData } from '../../../src/commands/sandbox/host/memory-files.ts'
import type { Machine } from './machine.ts'

export const CTR_LIST =
  '/var/lib/rancher/rke2/bin/ctr --address /run/k3s/containerd/containerd.sock --namespace k8s.io images ls'
export const CONTENT = '/var/lib/rancher/rke2/agent/containerd/io.containerd.content.v1.content'

export const blobOf = (data: string): string => `blobs/sha256/${checksumOfData(data)}`

export function storeBlob(machine: Machine, data: string): { digest: string } {
  machine.file(`${CONTENT}/${blobOf(data)}`, data)
  return { digest: `sha256:${checksumOfData(data)}` }
}

/** Returns the manifest, and stores only what it names. */
export const storeLayers = (machine: Machine, ...layers: string[]): string =>
  JSON.stringify({
    config: storeBlob(machine, 'config'),
    layers: layers.map((layer) => storeBlob(machine, layer)),
  })

export function storeImage(
  machine: Machine,
  name: string,
  target = storeLayers(machine, 'layer'),
  type = 'application/vnd.oci.image.manifest.v1+json',
): void {
  const row = `${name} ${type} ${storeBlob(machine, target).digest} 1.0 KiB linux/amd64 -`
  const stdout = `REF TYPE DIGEST SIZE PLATFORMS LABELS\n${row}\n`
  machine.state.programs.set(CTR_LIST, { code: 0, stdout })
}
