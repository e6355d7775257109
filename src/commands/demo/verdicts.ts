/** Checks the demo's result against the simulated machines and pods, not against Drover's status. */
import { formatSpan } from '../../cli/terminal/time-format.ts'
import type { Sandbox } from '../../sandbox/cluster.ts'
import type { Machine } from '../../sandbox/machines/model.ts'
import type { Availability } from './availability.ts'
import { AGENTS, BAD_RELEASE, FROM, SERVERS, TARGET } from './scenario.ts'
import type { DemoVerdict } from './summary.ts'

/** Negative if the machine has never had the bad release. */
const indexOfBadRelease = ({ timeline }: Machine): number =>
  timeline.findIndex(({ what, detail }) => what === 'replaced' && detail === BAD_RELEASE)

export function rollbackVerdict({ machines }: Sandbox): DemoVerdict {
  const what = 'one node rolled back'
  const reached = [...machines.values()].filter((machine) => indexOfBadRelease(machine) >= 0)
  const [machine] = reached
  if (machine === undefined || reached.length > 1)
    return { what, ok: false, seen: `${BAD_RELEASE} reached ${reached.length} machines` }
  const [installed, ...later] = machine.timeline.slice(indexOfBadRelease(machine))
  const started = later.find((event) => event.what === 'serviceUp')
  if (installed === undefined || started?.detail !== FROM)
    return { what, ok: false, seen: `${machine.name} did not return to ${FROM}` }
  const span = formatSpan(started.at - installed.at)
  return { what, ok: true, seen: `${machine.name} ran ${FROM} again after ${span}` }
}

export const availabilityVerdict = ({ name, replicas, fewest }: Availability): DemoVerdict => ({
  what: `${name} stayed up`,
  ok: fewest > 0,
  seen: `at worst, ${fewest} of ${replicas} pods served`,
})

export const quorumVerdict = ({ etcd }: Sandbox): DemoVerdict => ({
  what: 'etcd kept quorum',
  ok: etcd.lost === 0 && etcd.members.size === SERVERS,
  seen: `quorum lost ${etcd.lost} times; etcd has ${etcd.members.size} members`,
})

export function versionVerdict({ machines }: Sandbox): DemoVerdict {
  const outdated = [...machines.values()]
    .filter(({ running }) => running !== TARGET)
    .map(({ name }) => name)
  return {
    what: 'all machines run the target version',
    ok: outdated.length === 0 && machines.size === SERVERS + AGENTS,
    seen:
      outdated.length === 0
        ? `${machines.size} machines on ${TARGET}`
        : `not on ${TARGET}: ${outdated.join(', ')}`,
  }
}
