/** Chooses each mutant by its own hash, so that an edit elsewhere never changes the choice. */
import { createHash } from 'node:crypto'
import type { Identity } from './points.ts'

const SHARE = 0.07

/** Quorum, skew, verification and rollback. All their mutants are tried. */
export const CORE_FILES: ReadonlySet<string> = new Set([
  'src/payload/etcd/etcd-quorum.ts',
  'src/payload/rollback/datastore.ts',
  'src/payload/rollback/manual-rollback.ts',
  'src/payload/rollback/rollback-commands.ts',
  'src/payload/rollback/rollback.ts',
  'src/payload/verify/verify.ts',
  'src/rollout/guards/quorum.ts',
  'src/rollout/guards/skew.ts',
  'src/rollout/reconcile/static-pods.ts',
  'src/rollout/stages/verification-rules.ts',
  'src/rollout/stages/verifying.ts',
])

/** @param salt chooses another sample */
export function isChosen({ file, name }: Identity, salt = ''): boolean {
  if (CORE_FILES.has(file)) return true
  const hash = createHash('sha256').update(`${salt}\n${file}\n${name}`).digest()
  return hash.readUInt32BE() / 2 ** 32 < SHARE
}
