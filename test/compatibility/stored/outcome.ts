/** What has become of a restored cluster's machines. */
import { expect } from '@jest/globals'
import type { Story } from '../../support/controller/story-kit.ts'
import { machine } from '../../support/controller/supervision-kit.ts'
import type { Observed } from './surroundings.ts'

/** The binaries that the machine has got since it was restored. */
export const installedOn = (s: Story, node: string) =>
  machine(s, node)
    .timeline.filter(({ what }) => what === 'replaced')
    .map(({ detail }) => /v1\S+$/.exec(detail)?.[0])

/** @param jobs each node's number of upgrade Jobs, including those of the release */
export function expectInService(
  s: Story,
  { upgradeJobs }: Observed,
  version: string,
  jobs: Readonly<Record<string, number>>,
): void {
  for (const { name, running, onDisk } of s.sandbox.machines.values()) {
    const { labels, annotations } = s.node(name).metadata
    expect({
      name,
      running,
      onDisk,
      jobs: upgradeJobs[name]?.length ?? 0,
      cordoned: s.cordoned(name),
      leftovers: Object.keys({ ...labels, ...annotations }).filter((key) =>
        key.startsWith('drover.io/'),
      ),
    }).toEqual({
      name,
      running: version,
      onDisk: version,
      jobs: jobs[name],
      cordoned: false,
      leftovers: [],
    })
  }
}
