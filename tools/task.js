// Runs the project's tasks: `npm run <task>` is `node tools/task.js <task>`. Uses
// only Node's built-in modules, because it runs before anything is installed.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { build, install, PRODUCT, program } from './build.js'
import { at, bin, exec, refuse, root, say } from './checkout.js'
import { undoLinkToClone } from './git-install.js'
import { imageCommand } from './image.js'
import { V8_OPTIONS } from './v8-options.js'

const KUBECTL_TESTS = 'test/e2e/kubectl/'
/** Alert rules and queries, judged by Prometheus' own program. */
const PROMTOOL_TESTS = 'test/e2e/promtool/'
/** The chart, by Helm itself. */
const HELM_TESTS = 'test/e2e/helm/'
/** The page of `drover view` in a real browser. */
const PAGE_TESTS = 'test/e2e/page/'
/** The ways to install the command. They build it from a fresh clone. */
const INSTALL_TESTS = 'test/e2e/install/'
/** The projects in test/projects.js that `npm test` runs, and the others that need only Node. */
const QUICK = ['unit', 'compatibility', 'promises']
const SLOW = ['scenarios', 'process']

const tasks = {
  build: {
    help: 'bundle the drover command into dist/',
    run: () => build(PRODUCT, { force: true }).then(() => 0),
  },
  prepare: {
    help: 'build for `npm pack` or an installation from Git; npm runs this by itself',
    run: () => build(PRODUCT, { force: true }).then(() => 0),
  },
  image: {
    help: 'build the container image with docker, podman or buildah: image -- [DOCKERFILE] [OPTIONS]',
    run: image,
  },
  release: {
    help: 'make the files of a release page, and push the image: release -- --registry NAME',
    run: (args) => build(PRODUCT).then(() => makeRelease(args)),
  },
  'record-release': {
    help: 'record a release for the compatibility tests: record-release -- COMMIT',
    run: (args) => start(program('test/compatibility/record.ts', 'record-release'), args),
  },
  'rejected-options': {
    help: 'list the options that each Kubernetes version rejects: rejected-options -- 1.37; needs Go',
    run: (args) => start(program('tools/options/main.ts', 'rejected-options'), args),
  },
  test: {
    help: 'the unit and compatibility tests, and a rollout for each promise; needs nothing but Node',
    run: testQuickly,
  },
  'test:scenarios': {
    help: 'all other rollouts, the slow unit tests, and the tests of whole processes',
    run: (args) => jestProjects(args, SLOW, QUICK),
  },
  'test:kubectl': {
    help: 'the tests that drive the sandbox with the real kubectl',
    run: testKubectl,
  },
  'test:promtool': {
    help: 'the tests of alerts and dashboard with the real promtool',
    run: testPromtool,
  },
  'test:helm': { help: 'the tests of the chart with the real helm', run: testHelm },
  'test:page': { help: 'the tests of the page of `drover view` in a real Chromium', run: testPage },
  'test:install': {
    help: 'the tests that install the command with npm, and as a standalone executable',
    run: (args) => testKubectl(args, INSTALL_TESTS),
  },
  'test:kubernetes': {
    help: 'the tests on a real control plane, or on the cluster of DROVER_TEST_KUBECONFIG; -- --nodes N: one rollout of N nodes, measured',
    run: testKubernetes,
  },
  'test:nodes': {
    help: 'the tests on real nodes, whose binary is really replaced (root on Linux)',
    run: (args) =>
      build(PRODUCT).then(() => start(program('test/e2e/nodes/main.ts', 'nodes'), args)),
  },
  'test:distributions': {
    help: 'the tests on real RKE2 and K3s, from the folder in DROVER_TEST_RELEASES (root on Linux); -- --bench: supervised and stock upgrades, measured',
    run: (args) =>
      build(PRODUCT).then(() =>
        start(program('test/e2e/distributions/main.ts', 'distributions'), args),
      ),
  },
  'test:published': {
    help: 'download releases, and run a few of those tests: test:published -- rke2|k3s [VERSION|CHANNEL…]',
    run: (args) => start(program('test/e2e/published/main.ts', 'published'), args),
  },
  'test:download': {
    help: 'the tests of that download, on loopback; needs curl and skopeo',
    run: (args) => jestProjects(args, ['download']),
  },
  'test:qemu': {
    help: 'the tests of the payload and the test machines on a kernel with SELinux and cgroup v2 (root on Debian)',
    run: testQemu,
  },
  check: { help: 'types, lint, format, unused code, and the tests of single parts', run: check },
  format: {
    help: 'fix the formatting of all code',
    run: () => exec(bin('biome'), ['format', '--write', '.']),
  },
  demo: {
    help: 'a cluster in memory is upgraded before your eyes',
    run: (args) => start(program('test/demo/main.ts', 'demo'), args),
  },
  simulate: {
    help: 'random clusters with faults, on virtual time',
    run: (args) => start(program('test/simulation/main.ts', 'simulate'), args),
  },
  vectors: {
    help: 'replay golden vectors: vectors -- FOLDER [--only FILE…]',
    run: (args) => start(program('test/compatibility/vectors/main.ts', 'vectors'), args),
  },
  mutants: {
    help: 'break the code on purpose; every mutant must be caught',
    run: (args) => start(program('test/mutants/main.ts', 'mutants'), args),
  },
  bench: {
    help: 'measure what an upgrade and a quiet cluster cost',
    // Measures the product itself, as a separate process.
    run: (args) => build(PRODUCT).then(() => start(program('bench/main.ts', 'bench'), args)),
  },
}

function image(args) {
  try {
    const { command, args: all, env } = imageCommand(root, args)
    return exec(command, all, env)
  } catch (error) {
    return refuse(error.message)
  }
}

async function makeRelease(args) {
  // Needs a package, so it can only be loaded now.
  const { release } = await import('./release.js')
  try {
    say(await release(root, args))
    return 0
  } catch (error) {
    return refuse(error.message)
  }
}

async function start(target, args) {
  return exec(process.execPath, [await build(target), ...args])
}

/**
 * Runs Jest with ES modules. The bundle is built first, for tests that start the command itself.
 */
async function jest(args) {
  if (existsSync(at(PRODUCT.entry))) await build(PRODUCT)
  const options =
    `${process.env.NODE_OPTIONS ?? ''} --experimental-vm-modules --disable-warning=ExperimentalWarning`.trim()
  // Jest passes its own options of Node.js on to its workers.
  const command = [...V8_OPTIONS, at('node_modules', 'jest', 'bin', 'jest.js'), ...args]
  return exec(process.execPath, command, { NODE_OPTIONS: options })
}

/** Runs the tests of `projects`. Tests that are named may also be in `others`. */
function jestProjects(args, projects, others = []) {
  const named = args.some((arg) => !arg.startsWith('-'))
  return jest([...args, '--selectProjects', ...projects, ...(named ? others : [])])
}

/**
 * @param {string[]} args
 * @returns {Promise<number>}
 */
function testQuickly(args) {
  // See test/support/tiers.ts.
  if (args.every((arg) => arg.startsWith('-'))) process.env.DROVER_TEST_TIER ??= 'quick'
  return jestProjects(args, QUICK, SLOW)
}

async function testKubectl(args, folder = KUBECTL_TESTS) {
  if (spawnSync('kubectl', ['version', '--client'], { stdio: 'ignore' }).status !== 0) {
    refuse('these tests need kubectl (1.30 or newer) on the PATH, and it is not there')
  }
  return jestBelow(folder, args)
}

async function testPromtool(args) {
  if (spawnSync('promtool', ['--version'], { stdio: 'ignore' }).status !== 0) {
    refuse(
      "these tests need promtool (2.42 or newer) on the PATH, and it is not there; Debian's package prometheus contains it",
    )
  }
  return jestBelow(PROMTOOL_TESTS, args)
}

async function testHelm(args) {
  const missing = [
    ['helm', 'version'],
    ['kubectl', 'version', '--client'],
  ].find(([command, ...rest]) => spawnSync(command, rest, { stdio: 'ignore' }).status !== 0)
  if (missing !== undefined)
    refuse(
      `these tests need helm (3.16 or newer) and kubectl on the PATH, and ${missing[0]} is not there`,
    )
  return jestBelow(HELM_TESTS, args)
}

async function testPage(args) {
  if (spawnSync('chromium', ['--version'], { stdio: 'ignore' }).status !== 0) {
    refuse(
      "these tests need chromium on the PATH, and it is not there; Debian's package chromium contains it",
    )
  }
  return jestBelow(PAGE_TESTS, args)
}

async function testQemu(args) {
  const missing = ['qemu-system-x86_64', 'mmdebstrap', 'mke2fs', 'go'].find(
    (command) => spawnSync(command, ['--version'], { stdio: 'ignore' }).error !== undefined,
  )
  if (missing !== undefined) refuse(`these tests need ${missing} on the PATH, and it is not there`)
  if (process.getuid?.() !== 0) refuse('these tests need root, to build the disk of the guest')
  return jestProjects(args, ['qemu'])
}

/** Runs the tests of a folder, or those that are named. */
function jestBelow(folder, args) {
  if (!existsSync(at(folder))) refuse(`${folder} does not exist, so there is nothing to run`)
  const named = args.some((arg) => !arg.startsWith('-'))
  return jest(named ? args : [...args, '--testPathPatterns', folder])
}

async function testKubernetes(args) {
  // The programs are built from Kubernetes' own Go modules once; later runs reuse them.
  const built = await start(program('test/e2e/kubernetes/build.ts', 'kube'), [])
  if (built !== 0 || args[0] === '--build') return built
  if (args[0]?.startsWith('--nodes')) {
    await build(PRODUCT)
    return start(program('test/e2e/kubernetes/crowd.ts', 'crowd'), args)
  }
  // All test files share the one cluster that was given, so they run one after the other.
  const serial = process.env.DROVER_TEST_KUBECONFIG ? ['--runInBand'] : []
  return jestProjects([...args, ...serial], ['kubernetes'], ['kubernetes-long'])
}

async function check(args) {
  const steps = {
    types: () => exec(bin('tsc'), ['-p', '.']),
    // Only this script runs in a browser.
    'types of the page': () => exec(bin('tsc'), ['-p', 'src/commands/view/page']),
    lint: () =>
      exec(bin('oxlint'), ['--type-aware', '--deny-warnings', 'src', 'test', 'bench', 'tools']),
    format: () => exec(bin('biome'), ['format', '--error-on-warnings', '.']),
    unused: () => exec(bin('knip'), ['--no-progress']),
    // For programs that run `npm test` as well.
    ...(args.includes('--without-tests') ? {} : { tests: () => jestProjects(args, ['unit']) }),
  }
  const failed = []
  for (const [name, step] of Object.entries(steps)) {
    const started = Date.now()
    const code = await step()
    if (code !== 0) failed.push(name)
    say(
      `check ${name}: ${code === 0 ? 'ok' : `FAILED (exit code ${code})`} in ${((Date.now() - started) / 1000).toFixed(1)} s`,
    )
  }
  if (failed.length > 0) refuse(`check failed: ${failed.join(', ')}`)
  return 0
}

function usage() {
  const width = Math.max(...Object.keys(tasks).map((name) => name.length))
  return Object.entries(tasks)
    .map(([name, { help }]) => `  npm run ${name.padEnd(width)}  ${help}\n`)
    .join('')
}

const [name, ...args] = process.argv.slice(2)
if (!Object.hasOwn(tasks, name ?? '')) {
  process.stderr.write(
    `${name === undefined ? 'No task named.' : `No task ${name}.`} There are:\n${usage()}`,
  )
  process.exit(2)
}
if (Number(process.versions.node.split('.')[0]) < 20)
  refuse(`Node 20.20 or newer is needed; this is ${process.version}`)
// npm runs `prepare` once more before it packs the clone.
if (name === 'prepare' && undoLinkToClone(root, process.env)) process.exit(0)
await install()
process.exit(await tasks[name].run(args))
