/**
 * Each seed makes one kind of trouble likely. With the same odds for all, a fault that needs three
 * related events in a row would take hundreds of seeds.
 */

const USUAL = {
  // These apply once, to the cluster.
  /** An agent is behind from the start. */
  laggard: 0.1,
  channel: 0.25,
  window: 0.1,
  applications: 0.15,
  steppingPolicy: 0.15,

  // These apply to each release.
  twoMinors: 0.05,
  minorStep: 0.15,
  badRelease: 0.15,
  breaksApplications: 0.3,
  breaksAgent: 0.03,

  // These apply to each command.
  /** An upgrade is started with --no-wait. */
  noWait: 0.2,
  /** A rollback gets --to. */
  namedVersion: 0.15,
  /** The operator attends to the unfinished request, instead of making another. */
  patience: 0.1,
  restart: 0.04,

  // These apply before each command.
  join: 0.05,
  machineFault: 0.08,
  repair: 0.35,
  kill: 0.04,
  restore: 0.02,
  reapply: 0.04,
  removeAnnotations: 0.04,
}

export type SeedOdds = Readonly<typeof USUAL>

/** One long request, to which much happens. */
const PATH: Partial<SeedOdds> = {
  channel: 0.35,
  window: 0.4,
  applications: 0.3,
  steppingPolicy: 0.55,
  twoMinors: 0.95,
  badRelease: 0.04,
  breaksAgent: 0.12,
  noWait: 0.9,
  patience: 0.92,
  restart: 0.15,
  join: 0.12,
  machineFault: 0.04,
  repair: 0.15,
  kill: 0.2,
  restore: 0.1,
  reapply: 0.3,
  removeAnnotations: 0.25,
}

const DAMAGE: Partial<SeedOdds> = { applications: 1, breaksApplications: 0.8, repair: 0.08 }

const EMPHASES: readonly Partial<SeedOdds>[] = [
  { minorStep: 0.6, noWait: 0.6, namedVersion: 0.4 },
  { ...PATH, ...DAMAGE },
  { badRelease: 0.55, minorStep: 0.45 },
  PATH,
  { laggard: 1, join: 0.2, noWait: 0.4 },
  { ...PATH, ...DAMAGE, twoMinors: 0.4, noWait: 0.5, removeAnnotations: 0.45 },
  { machineFault: 0.5, repair: 0.15, minorStep: 0.05, restart: 0.15 },
  { ...PATH, restore: 0.3, restart: 0.4, window: 0.6, join: 0.3 },
]

/** Two seeds in a row share their odds, because one of them is supervised. */
export const oddsOfSeed = (seed: number): SeedOdds => ({
  ...USUAL,
  ...EMPHASES[Math.floor(seed / 2) % EMPHASES.length],
})
