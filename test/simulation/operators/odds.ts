/**
 * Each seed makes one kind of trouble likely. With the same odds for all, a fault that needs three
 * related events in a row would take hundreds of seeds.
 */

const USUAL = {
  minorStep: 0.15,
  badRelease: 0.15,
  /** An upgrade is started with --no-wait. */
  noWait: 0.2,
  /** A rollback gets --to. */
  namedVersion: 0.15,
  /** An agent is behind from the start. */
  laggard: 0.1,
  /** These three apply before each command. */
  join: 0.05,
  machineFault: 0.08,
  repair: 0.35,
}

export type SeedOdds = Readonly<typeof USUAL>

const EMPHASES: readonly Partial<SeedOdds>[] = [
  { minorStep: 0.6, noWait: 0.6, namedVersion: 0.4 },
  { badRelease: 0.55, minorStep: 0.45 },
  { laggard: 1, join: 0.2, noWait: 0.4 },
  { machineFault: 0.5, repair: 0.15, minorStep: 0.05 },
]

/** Two seeds in a row share their odds, because one of them is supervised. */
export const oddsOfSeed = (seed: number): SeedOdds => ({
  ...USUAL,
  ...EMPHASES[Math.floor(seed / 2) % EMPHASES.length],
})
