/** Makes a failing world smaller: leaves out what is not needed to fail. */
import { isDeepStrictEqual } from 'node:util'
import type { Happening, Scenario } from './scenario.ts'

/**
 * The parts of a world that are lists. Without one of its machines, the others have other numbers.
 */
const LISTS = [
  'happenings',
  'policies',
  'plans',
  'workloads',
  'batches',
  'secrets',
  'leftovers',
] as const

export interface ShrinkOptions {
  readonly fails: (smaller: Scenario) => Promise<boolean>
  /** Returns false when there is no time left. */
  readonly goOn: () => boolean
}

/** Returns the smallest world that was found to fail. `scenario` itself has to fail. */
export async function shrink(
  scenario: Scenario,
  { fails, goOn }: ShrinkOptions,
): Promise<Scenario> {
  let smallest = scenario
  /** Keeps the smaller world if it fails, too. */
  const attempt = async (smaller: Scenario): Promise<boolean> => {
    if (!goOn() || isDeepStrictEqual(smaller, smallest) || !(await fails(smaller))) return false
    smallest = smaller
    return true
  }
  for (let before: Scenario | undefined; before !== smallest && goOn(); ) {
    before = smallest
    await attempt({ ...smallest, crashRate: 0, rates: {} })
    await attempt({ ...smallest, crashRate: 0 })
    for (const kind of Object.keys(smallest.rates))
      await attempt({ ...smallest, rates: { ...smallest.rates, [kind]: 0 } })
    await attempt({ ...smallest, splitBrain: false })
    await attempt({ ...smallest, eagerOperator: false })
    await attempt({ ...smallest, switchedOff: [] })
    // Without a controller, nothing ends.
    if (smallest.controllers.length > 1)
      await attempt({ ...smallest, controllers: smallest.controllers.slice(0, 1) })
    for (const list of LISTS)
      await leaveOut(smallest[list].length, (from, to) =>
        attempt({
          ...smallest,
          [list]: [...smallest[list].slice(0, from), ...smallest[list].slice(to)],
        }),
      )
    await leaveOut(smallest.machines.length, (from, to) =>
      attempt(withoutMachines(smallest, from, to)),
    )
  }
  return smallest
}

/**
 * Tries to leave out half of a list, then quarters, and in the end each element, from the last one
 * on.
 */
async function leaveOut(
  length: number,
  without: (from: number, to: number) => Promise<boolean>,
): Promise<void> {
  for (
    let size = Math.ceil(length / 2), left = length;
    size >= 1;
    size = size === 1 ? 0 : Math.ceil(size / 2)
  )
    for (let to = left; to > 0; to -= size) {
      const from = Math.max(0, to - size)
      if (await without(from, to)) left -= to - from
    }
}

/** Removes the machines with indexes from `from` up to `to`, and everything that refers to them. */
export function withoutMachines(scenario: Scenario, from: number, to: number): Scenario {
  const moved = (machine: number): readonly number[] =>
    machine < from ? [machine] : machine < to ? [] : [machine - (to - from)]
  return {
    ...scenario,
    machines: [...scenario.machines.slice(0, from), ...scenario.machines.slice(to)],
    leftovers: scenario.leftovers.flatMap(moved),
    switchedOff: (scenario.switchedOff ?? []).flatMap((off) =>
      moved(off.machine).map((machine) => ({ ...off, machine })),
    ),
    happenings: scenario.happenings.flatMap((happening): Happening[] => {
      const { action } = happening
      return 'machine' in action
        ? moved(action.machine).map((machine) => ({ ...happening, action: { ...action, machine } }))
        : [happening]
    }),
  }
}
