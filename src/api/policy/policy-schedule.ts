/** The fields of a RolloutPolicy that say when upgrades may start. */
import * as f from './policy-fields.ts'

export const window = f.withRequiredOrder(
  f.object({
    start: f.text(
      'When the maintenance window opens, as a cron expression such as "0 22 * * SAT".',
      {
        required: true,
      },
    ),
    duration: f.duration('How long the maintenance window stays open, such as 6h. Maximum 168h.', {
      required: true,
      as: 'durationMs',
    }),
    timeZone: f.text(
      'IANA time zone of the cron expression in the start field, such as Europe/Berlin. ' +
        'Defaults to UTC.',
      { default: 'UTC' },
    ),
  }),
  'start',
  'duration',
)

function readInstant(value: string): f.DecodeResult<number> {
  const time = Date.parse(value)
  const complete = /^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}(:\d{2}(\.\d+)?)?(Z|[+-]\d{2}:\d{2})$/.test(value)
  if (complete && !Number.isNaN(time)) return { is: 'Ok', value: time }
  return {
    is: 'Failed',
    error: `must be an RFC 3339 time such as 2026-12-18T00:00:00Z, got ${JSON.stringify(value)}`,
  }
}
const instant = f.parsed(f.text, readInstant, 'time')

export const exclusion = f.object(
  {
    from: instant(
      'Start of the period without upgrades, as an RFC 3339 time such as 2026-12-18T00:00:00Z.',
      { required: true, as: 'fromMs' },
    ),
    to: instant(
      'End of the period without upgrades, as an RFC 3339 time. Must be later than "from".',
      { required: true, as: 'toMs' },
    ),
    reason: f.text(
      'Why upgrades are not allowed in this period. Shown in the status of waiting Plans.',
      { default: '' },
    ),
  },
  {
    message: '"from" must be earlier than "to"',
    cel: 'timestamp(self.from) < timestamp(self.to)',
    isValid: ({ fromMs, toMs }) => fromMs < toMs,
  },
)

/** Returns undefined for `Auto`. */
function readLead(value: string): f.DecodeResult<number | undefined> {
  if (value === 'Auto') return { is: 'Ok', value: undefined }
  const result = f.readDuration(value)
  return result.is === 'Ok'
    ? result
    : { is: 'Failed', error: `must be Auto or a duration: ${result.error}` }
}
export const lead = f.parsed(
  f.textWithin({ pattern: `^Auto$|${f.DURATION}` }),
  readLead,
  '`Auto` or duration',
)

/** A full version, as a kubelet reports it. A shorter one would never equal a node's version. */
