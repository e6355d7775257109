/** The flag that names the version to upgrade to. */
import { flag } from '../../cli/flag.ts'

export const TO_FLAG = flag(
  '--to VERSION',
  'The version to upgrade to: a release such as v1.35.6+rke2r1 or v1.35.6, or the newest release of v1.35, stable or latest at this moment.',
)

export const flagForVersion = (argument: string): string | undefined =>
  /^v?\d+\.\d+/i.test(argument) ? '--to' : undefined
