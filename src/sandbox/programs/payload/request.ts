/** What a pod asks of the payload. */
import type { Pod } from '../../../kube/objects/types.ts'
import { splitImage } from '../../machines/images.ts'
import type { ProgramIo } from '../program.ts'
import { versionOfTag } from '../upgrade.ts'

export interface ModelRequest {
  readonly to: string
  /** From the pod's annotation `drover.io/attempt`. */
  readonly attempt: { readonly plan: string; readonly count: number; readonly retry: string }
  readonly rollbackFrom: string | undefined
  readonly allowsDowngrade: boolean
  readonly allowsSkip: boolean
  readonly isForced: boolean
  readonly rollsBack: boolean
  readonly backsUp: boolean
  readonly backupOnly: boolean
  readonly isAhead: boolean
}

export function modelRequestOf({ metadata, spec }: Pod, { args, env }: ProgramIo): ModelRequest {
  const flag = (name: string): boolean =>
    args.includes(`--${name}`) ||
    env[`DROVER_PAYLOAD_${name.toUpperCase().replaceAll('-', '_')}`] === 'true'
  const [plan = '', count = 1, ...retry] =
    metadata?.annotations?.['drover.io/attempt']?.split('/') ?? []
  return {
    to: versionOfTag(splitImage(spec?.initContainers?.[0]?.image ?? '').tag),
    attempt: { plan, count: Number(count), retry: retry.join('/') },
    rollbackFrom: env['DROVER_PAYLOAD_ROLLBACK_FROM'] || undefined,
    allowsDowngrade: flag('allow-downgrade'),
    allowsSkip: flag('allow-skip'),
    isForced: flag('force'),
    rollsBack: !flag('no-rollback'),
    backsUp: env['DROVER_PAYLOAD_SNAPSHOT'] !== 'off',
    backupOnly: flag('backup-only'),
    isAhead: flag('ahead'),
  }
}
