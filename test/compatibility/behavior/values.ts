/** Reduces a result to the values that a script may rely on, and compares them. */

/** By path. A path has several values if it leads through a list whose items have no name. */
export type Values = Readonly<Record<string, readonly string[]>>

/** The first of these that an item has stands for its position in a list. */
const NAMING_KEYS = ['name', 'node', 'plan', 'type', 'id', 'check', 'event', 'code', 'reason']

/** Wording, random IDs and timing. A node's `steps` lack the drain if its upgrade was very short. */
const UNSTABLE_KEY =
  /^(message|text|uid|resourceVersion|minutes|seconds|ms|steps)$|(Ms|Seconds|UID)$/
/** Sentences, times, and the names of backups, which end with a time. */
const UNSTABLE_TEXT = /\s|^\d{4}-\d\d-\d\dT|-\d{10}(\.db)?$/

/** It derives from the time at which the rollout began. */
const isRolloutID = (key: string, value: unknown): boolean =>
  (key === 'id' || key === 'rollout') && typeof value === 'string' && /^[\da-f]{8}$/.test(value)

export function valuesOf(result: unknown): Values {
  const found = new Map<string, Set<string>>()
  for (const [path, value] of leavesOf(result, ''))
    found.set(path, (found.get(path) ?? new Set<string>()).add(value))
  return Object.fromEntries([...found].map(([path, values]) => [path, [...values].toSorted()]))
}

function* leavesOf(value: unknown, path: string): Generator<[path: string, value: string]> {
  if (Array.isArray(value)) {
    for (const item of value) yield* leavesOfItem(item, path)
  } else if (typeof value === 'object' && value !== null) {
    for (const [key, member] of Object.entries(value))
      if (!UNSTABLE_KEY.test(key) && !isRolloutID(key, member))
        yield* leavesOf(member, `${path}.${key}`)
  } else if (typeof value === 'string') {
    if (isStableText(value)) yield [path, value]
  } else if (value !== undefined) {
    yield [path, JSON.stringify(value)]
  }
}

const isStableText = (value: unknown): value is string =>
  typeof value === 'string' && !UNSTABLE_TEXT.test(value)

function leavesOfItem(item: unknown, path: string): ReturnType<typeof leavesOf> {
  const members = Object(item) as Record<string, unknown>
  const keys = NAMING_KEYS.filter((key) => !isRolloutID(key, members[key]))
  const name = keys.map((key) => members[key]).find(isStableText) ?? ''
  return leavesOf(item, `${path}[${name}]`)
}

/**
 * Each as `PATH: RELEASED -> CURRENT`. An added field or item is no difference, nor is an unstable
 * value that a recording has.
 */
export function differences(released: Values, current: Values): string[] {
  return Object.entries(released)
    .filter(([path]) => !UNSTABLE_KEY.test(path.split('.').at(-1) ?? ''))
    .filter(([path, values]) =>
      values.filter(isStableText).some((value) => !current[path]?.includes(value)),
    )
    .map(([path, values]) => `${path}: ${values.join()} -> ${current[path]?.join() ?? 'missing'}`)
}
