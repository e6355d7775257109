/** Times in transcripts, and the maintenance window. */
import { MINUTE } from '../../support/time.ts'

export const timeOfDay = (wall: number): string => new Date(wall).toISOString().slice(11, 19)

export const SHORT_WINDOWS = { windows: [{ start: '*/3 * * * *', duration: '90s' }], lead: '0s' }

export const lastOpening = (wall: number): number => wall - (wall % (3 * MINUTE))
