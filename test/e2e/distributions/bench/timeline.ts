/**
 * Records when each machine passes the steps of its upgrade, whichever program upgrades it. It
 * starts no process during the rollout, because the machines share the cores with it.
 */
import { statSync } from 'node:fs'
import { toTagForm } from '../../../../src/api/releases/version.ts'
import type { Node } from '../../../../src/kube/objects/types.ts'
import { isReady, type RealCluster } from '../cluster.ts'
import type { RealMachine } from '../machine.ts'
import type { RealRelease } from '../releases.ts'
import { keepWatching } from '../traffic/timeline.ts'
import { note, until } from '../until.ts'
import { namesIn, sampleEvery, textOf } from './sampling.ts'

const SAMPLE_MS = 250

/** The static pods that RKE2 starts last. */
const LATE_PODS = {
  server: ['kube-controller-manager', 'kube-scheduler', 'kube-proxy'],
  agent: ['kube-proxy'],
} as const

type Milestone = 'cordoned' | 'swapped' | 'ready' | 'podsStarted' | 'uncordoned'

/** Wall-clock times. Their order varies: SUC may uncordon a node before its static pods start. */
export type Course = Partial<Record<Milestone, number>>

export const isCordonedNow = ({ cordoned, uncordoned }: Course): boolean =>
  cordoned !== undefined && uncordoned === undefined

/** The course grows until the scenario ends. */
export function followCourse(
  cluster: RealCluster,
  machine: RealMachine,
  release: RealRelease,
): Course {
  const course: Course = {}
  function reach(milestone: Milestone): void {
    if (course[milestone] !== undefined) return
    course[milestone] = Date.now()
    note(`${machine.name}: ${milestone}`)
  }
  void keepWatching<Node>(cluster, 'nodes', cluster.signal, ({ metadata, spec, status }) => {
    if (metadata?.name !== machine.name) return
    if (status?.nodeInfo?.kubeletVersion === release.version && isReady(status)) reach('ready')
    if (spec?.unschedulable) {
      reach('cordoned')
      delete course.uncordoned
    } else if (isCordonedNow(course)) reach('uncordoned')
  })
  const modified = (): number | undefined =>
    statSync(machine.path(machine.binary), { throwIfNoEntry: false })?.mtimeMs
  const installed = modified()
  sampleEvery(SAMPLE_MS, cluster.signal, () => {
    if (course.podsStarted !== undefined || modified() === installed) return
    reach('swapped')
    if (runsLatePods(machine, release)) reach('podsStarted')
  })
  return course
}

/** The API shows them up to a minute late, so this reads the machine's files. */
function runsLatePods(machine: RealMachine, { version }: RealRelease): boolean {
  const { role, name, dataDir, path } = machine
  return LATE_PODS[role].every((pod) => {
    const manifest = textOf(path(`${dataDir}/agent/pod-manifests/${pod}.yaml`))
    const uid = /^ {2}uid: ["']?([\w-]+)/m.exec(manifest)?.[1]
    const logs = path(`/var/log/pods/kube-system_${pod}-${name}_${uid}/${pod}`)
    return manifest.includes(toTagForm(version)) && namesIn(logs).length > 0
  })
}

/**
 * Waits for the end of the machine's restart. It lasts from systemd's first message about the unit
 * until the unit is active, the node is Ready and its static pods have started.
 */
export function untilRestarted(
  { name, unit, on }: RealMachine,
  course: Course,
  since: number,
): Promise<{ readonly down: number; readonly up: number }> {
  return until(`${name} is up`, async () => {
    const journal = await on('journalctl', '--output=short-unix', `UNIT=${unit}.service`)
    const messages = [...journal.matchAll(/^([\d.]+) .*/gm)]
      .map(([text, seconds]) => ({ text, at: Number(seconds) * 1000 }))
      .filter(({ at }) => at >= since)
    const [first] = messages
    const started = messages.findLast(({ text }) => text.includes(': Started '))
    const { ready, podsStarted } = course
    if (!first || !started || !ready || !podsStarted) return false
    return { down: first.at, up: Math.max(started.at, ready, podsStarted) }
  })
}
