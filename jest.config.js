// Jest runs the TypeScript sources as ES modules (NODE_OPTIONS=--experimental-vm-modules, set by
// tools/task.js). swc only strips types; `npm run check` runs the compiler.
import { PROJECTS } from './test/projects.js'

// The recorded screens show local times.
process.env.TZ = 'UTC'

const shared = {
  testEnvironment: '<rootDir>/test/support/jest/environment.js',
  roots: ['<rootDir>/test'],
  testMatch: ['**/*.test.ts'],
  extensionsToTreatAsEsm: ['.ts'],
  transform: {
    '\\.ts$': [
      '@swc/jest',
      {
        jsc: { parser: { syntax: 'typescript' }, target: 'es2022' },
        module: { type: 'es6' },
        // By default the maps are inside the code, where V8 reads them again for each test file.
        sourceMaps: true,
      },
    ],
  },
  // zod imports its messages in over 60 languages, a module each. Drover uses only English.
  moduleNameMapper: {
    '^\\.\\./locales/index\\.js$': '<rootDir>/node_modules/zod/v4/locales/en.js',
  },
}

/** These have hundreds of files, which run Drover inside the worker's process. */
const SHARING_MODULES = new Set(['unit', 'compatibility', 'promises'])
const sharingRunner = { testRunner: '<rootDir>/test/support/jest/runner.js' }

export default {
  projects: PROJECTS.map((project) => ({
    ...shared,
    ...project,
    ...(SHARING_MODULES.has(project.displayName) ? sharingRunner : {}),
  })),
  // By default Jest leaves one core idle, which is half of the capacity when there are two.
  maxWorkers: '100%',
  // In ESM mode a worker keeps about 20 MB per test file (jest#14605); restart workers before that
  // matters. The limit is high, because a new worker has to load and optimize the source again.
  workerIdleMemoryLimit: '1GB',
  // For `test.concurrent` within one file.
  maxConcurrency: 20,
  // The second reporter checks that the tests named in the complaints.yaml beside it have run.
  reporters: ['default', '<rootDir>/test/repository/regressions/reporter.js'],
  // Only ends a test that hangs. Most tests use virtual time and need only the processor, so a busy
  // machine must not fail them.
  testTimeout: 300_000,
}
