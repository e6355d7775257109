// @ts-check
/** Says which Jest project each test file belongs to. Plain JavaScript, because Jest loads it uncompiled. */

/**
 * A file with a whole rollout for each promise in the README. The invariant checkers inspect every
 * write of the rollouts in every-crash.test.ts.
 *
 * @type {Readonly<Record<string, string>>}
 */
export const PROMISES = {
  'Concurrency limit': 'simulation/every-crash.test.ts',
  'Claim before change': 'simulation/every-crash.test.ts',
  'Foreign cordons': 'scenarios/drains/kubectl-cordon.test.ts',
  'Verified upgrades': 'scenarios/servers/server-is-back.test.ts',
  'etcd quorum': 'scenarios/servers/etcd-voter.test.ts',
  'Version skew': 'scenarios/plans/newer-nodes.test.ts',
  'Checks before the cordon': 'scenarios/failures/cannot-pull.test.ts',
  'Isolated failures': 'scenarios/controller/bad-input.test.ts',
  'Safe restarts': 'simulation/every-crash.test.ts',
  'Compatible with SUC': 'scenarios/plans/taking-over.test.ts',
  'Bounded time': 'scenarios/controller/rollout.test.ts',
  'Clean-up': 'scenarios/plans/taking-over.test.ts',
}

/**
 * The beginnings of paths below test/. A file belongs to the first project that matches, and the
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
  'kubernetes-long': ['e2e/kubernetes/quiet.', 'e2e/kubernetes/rings.'],
  kubernetes: ['e2e/kubernetes/'],
  nodes: ['e2e/nodes/'],
  distributions: ['e2e/distributions/'],
  download: ['e2e/published/'],
  qemu: ['e2e/qemu/'],

  promises: Object.values(PROMISES),
  // These start many child processes, or wait in real time.
  process: [
    'process/',
    'compatibility/surface.',
    'repository/start.',
    'scenarios/controller/hostile-text.',
    'scenarios/controller/large-objects.',
    'unit/cli/hostile-text.',
    'unit/commands/logs/run.',
    'unit/inspect/view/status-text.',
    'unit/commands/validate/run.',
    'unit/commands/view/run.',
    'unit/kube/client/config.',
    'unit/kube/client/https-transport.',
    'unit/kube/client/kubeconfig-limits.',
    'unit/kube/client/outside.',
    'unit/payload/machine/linux-host.',
    'unit/sandbox/cluster/real-clock.',
    'unit/sandbox/listen.',
  ],
  scenarios: [
    // Whole rollouts, mostly on virtual time.
    'scenarios/',
    'compatibility/behavior.',
    'compatibility/lifecycle.',
    'compatibility/operations.',
    'compatibility/rollback.',
    // The tests of the sandbox, the checkers and the benchmarks.
    'unit/sandbox/',
    'simulation/',
    'repository/bench/',
    // Unit tests that run a whole cluster, or many whole upgrades of a machine.
    'unit/commands/check/check.',
    'unit/commands/logs/node-logs.',
    'unit/commands/report/report.',
    'unit/operate/actions/subjects.',
    'unit/controller/setup/install-crds.',
    'unit/controller/setup/rbac.',
    'unit/controller/stop.',
    'unit/controller/uninstall-hints.',
    'unit/payload/backup/',
    'unit/payload/layouts/',
    'unit/payload/restart/',
    'unit/payload/rollback/',
    'unit/payload/verify/',
  ],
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
const patternOf = (path) => `${TEST_FOLDER}${path.replaceAll('.', '\\.')}`

/** @type {readonly { displayName: string, testPathIgnorePatterns: string[] }[]} */
export const PROJECTS = Object.entries(PATHS).map(([displayName, paths], index) => {
  const ofEarlierProjects = Object.values(PATHS).slice(0, index).flat().map(patternOf)
  const allOthers = patternOf(`(?!${paths.join('|')})`)
  return { displayName, testPathIgnorePatterns: [...ofEarlierProjects, allOthers] }
})
