const REPORT_EVERY_MS = 30_000

/** Yields the items, and reports on standard error how far a slow loop over them has come. */
export function* withProgress<Item>(what: string, items: readonly Item[]): Generator<Item> {
  let reportedAt = performance.now()
  for (const [index, item] of items.entries()) {
    if (performance.now() - reportedAt >= REPORT_EVERY_MS) {
      console.error(`  ${index} of ${items.length} ${what}`)
      reportedAt = performance.now()
    }
    yield item
  }
}
