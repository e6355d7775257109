/**
 * Measures what the pods of an upgrade use on a machine. A pod's control group counts the CPU time
 * of all its containers, and outlives them.
 *
 * CPU time includes Drover's standby. Reads are sampled, so those of a brief container can be
 * missed.
 */
import { basename, join } from 'node:path'
import { parseCpuMs } from '../../../../bench/controller-process.ts'
import { CGROUPS, hasOnlyCgroupV2 } from '../../nodes/cgroups.ts'
import { CGROUP_VARIABLE } from '../../nodes/layout.ts'
import type { RealMachine } from '../machine.ts'
import { foldersIn, sampleEvery, textOf } from './sampling.ts'
import { followUpgradePods } from './upgrade-pods.ts'

const SAMPLE_MS = 100
const IS_V2 = hasOnlyCgroupV2()

export interface Consumer {
  readonly name: string
  cpuSeconds: number
  cordonedBytes: number
}

export interface MachineUsage {
  readonly pods: readonly Consumer[]
  readonly standby: Consumer
  /** CPU time of the machine's pods that no sample has assigned to one: the error's upper bound. */
  readonly missedSeconds: number
}

const consumer = (name: string): Consumer => ({ name, cpuSeconds: 0, cordonedBytes: 0 })

/** Returns a function that gives the usage so far. */
export function followUsage(
  machine: Pick<RealMachine, 'name' | 'path'>,
  isCordoned: () => boolean,
  signal: AbortSignal,
): () => MachineUsage {
  const groupIn = (hierarchy: string): string =>
    join(CGROUPS, IS_V2 ? '' : hierarchy, process.env[CGROUP_VARIABLE] ?? '', machine.name)
  const names = followUpgradePods(machine, signal)
  const growthOf = counters()
  const byUid = new Map<string, Consumer>()
  const standby = consumer('standby unit')
  let missedSeconds = 0

  function countReads(reader: Consumer, pids: readonly string[]): void {
    for (const pid of pids) {
      const bytes = growthOf(`read ${pid}`, numberIn(`/proc/${pid}/io`, /rchar: (\d+)/))
      if (isCordoned()) reader.cordonedBytes += bytes
    }
  }

  function samplePods(parent: string): void {
    missedSeconds += growthOf(parent, cpuSecondsOf(parent))
    for (const { uid, group } of podGroupsIn(parent)) {
      const pod = byUid.get(uid) ?? consumer(uid)
      byUid.set(uid, pod)
      const seconds = growthOf(group, cpuSecondsOf(group))
      pod.cpuSeconds += seconds
      missedSeconds -= seconds
      if (names.has(uid)) countReads(pod, foldersIn(group).flatMap(firstProcessesIn))
    }
  }

  /** With cgroup v1, systemd does not count a service's CPU time. */
  function sampleStandby(unit: string): void {
    const pids = firstProcessesIn(unit)
    countReads(standby, pids)
    for (const pid of pids) {
      const stat = textOf(`/proc/${pid}/stat`)
      if (stat !== '') standby.cpuSeconds += growthOf(`cpu ${pid}`, parseCpuMs(stat) / 1000)
    }
  }

  function sample(): void {
    groupsNamed('kubepods', groupIn('cpuacct')).forEach(samplePods)
    groupsNamed('drover-standby', join(groupIn('systemd'), 'system.slice')).forEach(sampleStandby)
  }

  sample()
  const missedEarlier = missedSeconds
  sampleEvery(SAMPLE_MS, signal, sample)
  return () => ({
    pods: [...names].map(([uid, name]) => ({ ...(byUid.get(uid) ?? consumer(uid)), name })),
    standby,
    missedSeconds: missedSeconds - missedEarlier,
  })
}

/** Returns a function that says how much a counter has grown since its last reading. */
function counters(): (key: string, value: number) => number {
  const readings = new Map<string, number>()
  return (key, value) => {
    if (Number.isNaN(value)) return 0
    const last = readings.get(key) ?? 0
    readings.set(key, value)
    // A kubelet that restarts may create a pod's group again.
    return value < last ? value : value - last
  }
}

/** NaN if the file is gone. */
const numberIn = (file: string, pattern: RegExp): number => Number(pattern.exec(textOf(file))?.[1])

const cpuSecondsOf = (group: string): number =>
  IS_V2
    ? numberIn(`${group}/cpu.stat`, /usage_usec (\d+)/) / 1e6
    : numberIn(`${group}/cpuacct.usage`, /(\d+)/) / 1e9

const groupsNamed = (prefix: string, parent: string): readonly string[] =>
  foldersIn(parent).filter((group) => basename(group).startsWith(prefix))

function podGroupsIn(parent: string): readonly { uid: string; group: string }[] {
  return foldersIn(parent).flatMap((group) => {
    const uid = /pod([\da-f_-]{32,})/.exec(basename(group))?.[1]?.replaceAll('_', '-')
    return uid === undefined ? podGroupsIn(group) : [{ uid, group }]
  })
}

/** Omits their children, whose reads the kernel adds to the parent's when they end. */
function firstProcessesIn(group: string): readonly string[] {
  const pids = textOf(`${group}/cgroup.procs`).split('\n').filter(Boolean)
  const parentOf = (pid: string): number => numberIn(`/proc/${pid}/stat`, /\) \S (\d+)/)
  return pids.filter((pid) => !pids.includes(String(parentOf(pid))))
}
