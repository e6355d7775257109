/** Reads which volumes are attached to a node. */
import type { VolumeAttachment } from '../../kube/objects/types.ts'
import type { Reader, Sources } from './reader.ts'
import { createSharedList } from './shared-list.ts'

export function attachmentsReader({ process, client }: Sources): Reader<'attachments'> {
  const all = createSharedList<VolumeAttachment>(
    client,
    process.clock,
    '/apis/storage.k8s.io/v1/volumeattachments',
  )
  return {
    brief: true,
    async read({ about: node }) {
      const attached = (await all()).filter(({ spec }) => spec.nodeName === node)
      return attached.map(nameOf).toSorted()
    },
  }
}

const nameOf = ({ metadata, spec }: VolumeAttachment): string =>
  spec.source.persistentVolumeName ??
  spec.source.inlineVolumeSpec?.csi?.driver ??
  metadata?.name ??
  ''
