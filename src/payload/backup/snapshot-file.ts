/** Checks an etcd snapshot as a restore does (`copyAndVerifyDB` in etcd's etcdutl/snapshot). */
import { createHash } from 'node:crypto'
import type { MachineFiles } from '../machine/host.ts'

const CHECKSUM_BYTES = 32

/** A snapshot is the database, followed by its SHA-256. */
export async function isWholeSnapshot(machine: MachineFiles, path: string): Promise<boolean> {
  const file = machine.stat(path)
  if (file?.kind !== 'file' || file.size <= CHECKSUM_BYTES) return false
  const hash = createHash('sha256')
  let end = Buffer.alloc(0)
  for await (const chunk of machine.chunks(path)) {
    const bytes = Buffer.concat([end, chunk])
    hash.update(bytes.subarray(0, -CHECKSUM_BYTES))
    end = bytes.subarray(-CHECKSUM_BYTES)
  }
  return hash.digest().equals(end)
}
