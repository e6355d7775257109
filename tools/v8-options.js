/**
 * Options of Node.js for a process that plays clusters on virtual time. Its time goes to thousands
 * of functions, none of which is hot, so V8 spends much of the time on optimizing them unless it
 * waits longer and inlines less. With more room for new objects, fewer are copied before they are
 * garbage.
 */
export const V8_OPTIONS = [
  // Node 22 renamed the option that says how long V8 waits, and does not start with an option that
  // it does not know.
  ...(Number.parseInt(process.versions.node) < 22
    ? ['--interrupt-budget=1000000']
    : ['--invocation-count-for-turbofan=30000', '--always-sparkplug']),
  '--max-inlined-bytecode-size-cumulative=150',
  '--max-semi-space-size=64',
]
