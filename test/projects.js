// @ts-check
/** Says which Jest project each test file belongs to. Plain JavaScript, because Jest loads it uncompiled. */

/**
 * A file with a whole rollout for each of Drover's promises. The invariant checkers inspect every
 * write of the rollouts in every-crash.test.ts.
 *
 * @type {Readonly<Record<string, string>>}
 */
export const PROMISES = {
  'Concurrency limit': 'promises/every-crash.test.ts',
  'Claim before change': 'promises/every-crash.test.ts',
  'Foreign cordons': 'promises/kubectl-cordon.test.ts',
  'Verified upgrades': 'promises/server-is-back.test.ts',
  'etcd quorum': 'promises/etcd-voter.test.ts',
  'Version skew': 'promises/newer-nodes.test.ts',
  'Checks before the cordon': 'promises/cannot-pull.test.ts',
  'Isolated failures': 'promises/bad-input.test.ts',
  'Safe restarts': 'promises/every-crash.test.ts',
  'Compatible with SUC': 'promises/taking-over.test.ts',
  'Bounded time': 'promises/rollout.test.ts',
  'Clean-up': 'promises/taking-over.test.ts',
}

/**
 * Folders below test/. A file belongs to the first project that matches, and the
 * last one matches all, so no file is left out.
 *
 * @type {Readonly<Record<string, readonly string[]>>}
 */
export const PATHS = {
  // These need other programs, and have their own npm scripts.
  kubectl: ['e2e/kubectl/'],
  promtool: ['e2e/promtool/'],
  helm: ['e2e/helm/'],
  page: ['e2e/page/'],
  install: ['e2e/install/'],
  'kubernetes-long': ['e2e/kubernetes/long/'],
  kubernetes: ['e2e/kubernetes/'],
  nodes: ['e2e/nodes/'],
  distributions: ['e2e/distributions/'],
  download: ['e2e/published/'],
  qemu: ['e2e/qemu/'],

  // These start many child processes, or wait in real time.
  process: ['process/'],
  // These run a whole cluster or machine, mostly on virtual time.
  scenarios: ['scenarios/', 'simulation/'],

  // `npm test` runs these.
  promises: ['promises/'],
  compatibility: ['compatibility/'],
  unit: [''],
}

/**
 * The last folder named `test` in a path. Jest would put `<rootDir>` into the pattern unescaped, so
 * nothing would match in a checkout such as `drover (1)`.
 */
const TEST_FOLDER = '/test/(?!(?:.*/)?test/)'

/**
 * @param {string} path
 * @returns {string}
 */
const patternOf = (path) => `${TEST_FOLDER}${path}`

/** @type {readonly { displayName: string, testPathIgnorePatterns: string[] }[]} */
export const PROJECTS = Object.entries(PATHS).map(([displayName, paths], index) => {
  const ofEarlierProjects = Object.values(PATHS).slice(0, index).flat().map(patternOf)
  const allOthers = patternOf(`(?!${paths.join('|')})`)
  return { displayName, testPathIgnorePatterns: [...ofEarlierProjects, allOthers] }
})
