/** Finds the pods that a controller starts on a machine, by their logs, and shows those logs. */
import { existsSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import type { RealMachine } from '../machine.ts'
import { foldersIn, namesIn, sampleEvery, unlessGone } from './sampling.ts'

const SAMPLE_MS = 200

/** Returns their names by UID. The map grows until `signal` aborts. */
export function followUpgradePods(
  machine: Pick<RealMachine, 'name' | 'path'>,
  signal: AbortSignal,
): ReadonlyMap<string, string> {
  const logs = machine.path('/var/log/pods')
  if (!existsSync(logs)) throw new Error(`${machine.name} has no logs of pods in ${logs}.`)
  // These include the controller itself.
  const earlier = new Set(namesIn(logs))
  const pods = new Map<string, string>()
  const shownBytes = new Map<string, number>()

  function showNewLines(file: string, source: string): void {
    const shown = shownBytes.get(file) ?? 0
    const added = unlessGone(() => readFileSync(file))?.subarray(shown)
    if (added === undefined) return
    shownBytes.set(file, shown + added.lastIndexOf('\n') + 1)
    for (const [, time, text] of added.toString().matchAll(/^\S+T(.{12})\S* \w+ \w (.*)\n/gm))
      console.error(`${time} ${machine.name} ${source} | ${text}`)
  }

  sampleEvery(SAMPLE_MS, signal, () => {
    for (const folder of namesIn(logs)) {
      const [namespace, name = '', uid = ''] = folder.split('_')
      if (namespace !== 'system-upgrade' || earlier.has(folder)) continue
      pods.set(uid, name)
      for (const container of foldersIn(`${logs}/${folder}`))
        showNewLines(`${container}/0.log`, `${name.split('-')[0]}/${basename(container)}`)
    }
  })
  return pods
}
