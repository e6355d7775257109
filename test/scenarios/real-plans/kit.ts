/** Objects and programs that several tests of real Plans use. */
import type { Pod } from '../../../src/kube/objects/types.ts'
import type { Story } from '../../support/controller/story.ts'
import { HOUR, MINUTE } from '../../support/time.ts'

/** The applications with a pod on the node. */
export const appsOn = (s: Story, node: string): string[] =>
  (s.sandbox.server.peekAll('pods') as unknown as readonly Pod[]).flatMap(({ metadata, spec }) =>
    metadata?.namespace === 'default' && spec?.nodeName === node
      ? [metadata.labels?.['app'] ?? '']
      : [],
  )

export const failureOf = (s: Story, node: string): string | undefined =>
  s.record(node).past?.['system-upgrade/agents']?.reason

/** Switches the machine off, and dates its last heartbeat three weeks back. */
export async function switchOffForWeeks(s: Story, name: string): Promise<void> {
  s.sandbox.machines.get(name)?.powerOff()
  await s.wait(2 * MINUTE)
  const lastTransitionTime = new Date(s.sandbox.clock.wall() - 21 * 24 * HOUR).toISOString()
  await s.patch(`/api/v1/nodes/${name}/status`, {
    status: { conditions: [{ type: 'Ready', status: 'Unknown', lastTransitionTime }] },
  })
}
