import { BACKUP_OVERRIDE } from '../../api/policy/supervision.ts'
import { Refusal } from '../refusal.ts'

export const backupRefusal = (
  reason: 'NoSpace' | 'SnapshotFailed',
  problem: string,
  log?: string,
): Refusal => new Refusal(reason, `${problem}; ${BACKUP_OVERRIDE}`, log)
