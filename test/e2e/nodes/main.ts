/** `npm run test:nodes [-- JEST ARGUMENTS]` */
import { runIsolated, say, type Suite } from './isolated-jest.ts'
import { DEPLOYMENT_TEST } from './layout.ts'
import { prepare } from './prepare.ts'

const suite: Suite = {
  project: 'nodes',
  programs: ['buildah', 'helm', 'openssl'],
  prepare(paths, files) {
    const needsDockerfiles = files.some((file) => file.endsWith(DEPLOYMENT_TEST))
    return prepare(paths, needsDockerfiles, say)
  },
}

process.exit(await runIsolated(suite, process.argv.slice(2)))
