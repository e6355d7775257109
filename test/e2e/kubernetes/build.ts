/**
 * Builds or installs the programs for the tests, or names the missing requirement in one line. With
 * DROVER_TEST_KUBECONFIG only kubectl is needed, and with DROVER_TEST_KUBERNETES micromamba takes
 * the place of Go.
 */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { messageOf } from '../../../src/base/errors.ts'
import { buildGitops, buildKube, gitopsBinary, kubeBinary, kubernetesVersion } from './binary.ts'
import { GIVEN, kubectlCommand } from './given.ts'
import { installPackaged, PACKAGED } from './packaged.ts'

const say = (text: string): void => void process.stderr.write(`${text}\n`)

async function build(): Promise<void> {
  if (existsSync(kubeBinary()) && existsSync(gitopsBinary())) return
  const go = /go(\d+)\.(\d+)/.exec(spawnSync('go', ['version'], { encoding: 'utf8' }).stdout ?? '')
  if (go === null || Number(go[1]) < 1 || Number(go[2]) < 26) {
    throw new Error(
      `Kubernetes ${kubernetesVersion()} is built from its Go modules: Go 1.26 or newer must be on the PATH`,
    )
  }
  await buildKube(say)
  await buildGitops(say)
}

try {
  if (spawnSync('openssl', ['version'], { stdio: 'ignore' }).status !== 0)
    throw new Error('openssl is not on the PATH')
  if (GIVEN !== undefined) kubectlCommand()
  else if (PACKAGED !== undefined) await installPackaged(PACKAGED, say)
  else await build()
} catch (error) {
  say(`the tests cannot run: ${messageOf(error)}`)
  process.exit(1)
}
