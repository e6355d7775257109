/** The switches that points.ts adds to the code. */

/** The name under which the code finds its `Switches`. */
export const SWITCHES = 'mutantSwitches'

/**
 * A test that takes more steps is in an endless loop. Steps are counted because a time limit would
 * depend on the machine's load.
 */
export const MAX_STEPS = 5_000_000

export class Switches {
  /** Switch calls and loop iterations of the current test. */
  steps = 0
  /** The mutants that could have changed the current test. */
  reached = new Set<number>()
  private readonly on: number | undefined

  constructor(on?: number) {
    this.on = on
  }

  isOn(id: number): boolean {
    this.step()
    if (this.on === undefined) this.reached.add(id)
    return id === this.on
  }

  /** A test in which the condition has the forced value anyway does not reach the mutant. */
  force(id: number, forced: boolean, condition: unknown): unknown {
    return Boolean(condition) !== forced && this.isOn(id) ? forced : condition
  }

  step(): void {
    this.steps += 1
    this.requireStepsLeft()
  }

  requireStepsLeft(): void {
    if (this.steps > MAX_STEPS) throw new Error(`the test took more than ${MAX_STEPS} steps`)
  }

  reset(): void {
    this.steps = 0
    this.reached = new Set()
  }
}
