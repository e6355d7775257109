/** Nodes that cannot pull the upgrade image stop nobody who can. */
import { expect } from '@jest/globals'
import type { Machine } from '../../src/sandbox/machines/model.ts'
import { agents, calm, NEW, story } from '../support/controller/story.ts'
import { HOUR, MINUTE } from '../support/time.ts'

const names = Array.from({ length: 14 }, (_, index) => `agent-${index + 1}`)
const options = {
  sandbox: calm,
  cluster: {
    servers: 1,
    agents: names.length,
    machine: <Spec extends { role: string }>(spec: Spec) =>
      spec.role === 'server' ? { ...spec, version: NEW } : spec,
  },
}

story(
  'eight of fourteen machines have a full disk: the other six are upgraded',
  options,
  async (s) => {
    const [full, good] = [names.slice(0, 8), names.slice(8)]
    for (const name of full) (s.sandbox.machines.get(name) as Machine).trouble.diskFull = true
    await s.begin()
    await s.apply(agents())
    await s.until(
      'the good ones are done',
      () => good.every((name) => s.label(name) !== undefined),
      2 * HOUR,
    )
    expect(full.filter((name) => s.cordons(name) > 0)).toEqual([])
  },
)

story(
  'an image that no node can pull is tried on a few of them, and on the rest when it appears',
  options,
  async (s) => {
    const image = `rancher/rke2-upgrade:${NEW.replace('+', '-')}`
    s.sandbox.images.missing.add(image)
    await s.begin()
    await s.apply(agents({ concurrency: 3 }))
    await s.wait(HOUR)
    const pulls = s.sandbox.server
      .peekAll('pods')
      .filter(({ metadata }) => metadata.name.startsWith('pull-'))
    // Four have failed while six still tried: three for the free slots, and three ahead.
    expect(pulls.length).toBeLessThanOrEqual(10)
    s.sandbox.images.missing.clear()
    await s.until('all are done', () => s.complete('agents'), 90 * MINUTE)
  },
)
