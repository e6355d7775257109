/** Helpers for stories about supervised upgrades. */
import type { Job } from '../../../src/kube/objects/types.ts'
import type { Story } from './story.ts'

export const IMAGE = 'drover:1'
export const AUTO = { DROVER_SUPERVISE: 'Auto', DROVER_SUPERVISE_IMAGE: IMAGE }
/** The settings of a first `drover install`. */
export const PROTECT = { ...AUTO, DROVER_WORKLOADS: 'Protect' }
export const PLAN = 'system-upgrade/agents'

export const machine = (s: Story, name: string) => s.sandbox.machines.get(name)!

/** The programs that were started on the machine, as the image and its last command. */
export const programsOn = (s: Story, name: string): string[] =>
  machine(s, name)
    .timeline.filter(({ what }) => what === 'programStart')
    .map(({ detail }) => detail.replace(/ \/nodejs.* payload| --folder\S+/g, '').trim())

export const createdJobs = (s: Story): Job[] =>
  s.writes({ resource: 'jobs', verb: 'create' }).map(({ after }) => after as unknown as Job)

export const failureOf = (s: Story, name: string) => s.record(name).past?.[PLAN]
