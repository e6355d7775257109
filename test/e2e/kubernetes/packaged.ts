/**
 * Installs released Kubernetes versions from conda-forge's packages, once for each machine. That
 * takes seconds instead of minutes.
 */
import { execFile } from 'node:child_process'
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { codeOf } from '../../../src/base/errors.ts'
import { cacheFolder, finishFolder } from '../../support/cache.ts'

/**
 * The exact package versions, so that a new package cannot change the result of a test. 1.24 is
 * there to test that Drover refuses it.
 */
const VERSIONS: Readonly<Record<string, string>> = {
  '1.24': '1.24.3',
  '1.25': '1.25.3',
  '1.29': '1.29.4',
  '1.34': '1.34.3',
}
const ETCD = '3.4.16'
const INSTALL_MS = 10 * 60_000

/**
 * The minor version that the tests run on, such as `1.25`. Undefined: the version that is built
 * from Go modules.
 */
export const PACKAGED: string | undefined = process.env['DROVER_TEST_KUBERNETES'] || undefined

/**
 * Behaves like the program in `kube/`: the first argument selects the program, which ends with the
 * test that started it.
 */
const LAUNCHER = `#!/bin/sh
program=$1
shift
exec \${KUBE_DIE_WITH_PARENT:+setpriv --pdeathsig KILL} "\${0%/*}/bin/$program" "$@"
`

/** Installs the version unless it is there, and returns the path of its launcher. */
export async function installPackaged(
  minor: string,
  say: (text: string) => void = () => {},
): Promise<string> {
  const version = VERSIONS[minor]
  if (version === undefined) {
    throw new Error(
      `DROVER_TEST_KUBERNETES=${minor} is not a known version. Known versions: ${Object.keys(VERSIONS).join(', ')}`,
    )
  }
  const folder = join(cacheFolder(), `kubernetes-${version}-etcd-${ETCD}`)
  const launcher = join(folder, 'kube')
  if (existsSync(launcher)) return launcher
  say(`installing Kubernetes ${version} from conda-forge`)
  // The programs do not depend on their location, so the folder can be renamed when it is complete.
  const unfinished = `${folder}.${process.pid}`
  const packages = [`kubernetes-server=${version}`, `kubernetes-client=${version}`, `etcd=${ETCD}`]
  const flags = [
    '--yes',
    '--quiet',
    '--override-channels',
    '--channel',
    'conda-forge',
    '--root-prefix',
    join(cacheFolder(), 'micromamba'),
  ]
  try {
    await promisify(execFile)(
      'micromamba',
      ['create', ...flags, '--prefix', unfinished, ...packages],
      { timeout: INSTALL_MS },
    )
    writeFileSync(join(unfinished, 'kube'), LAUNCHER, { mode: 0o755 })
    finishFolder(unfinished, folder)
  } catch (error) {
    if (codeOf(error) !== 'ENOENT') throw error
    throw new Error(`Kubernetes ${minor} is installed with micromamba, which is not on the PATH`, {
      cause: error,
    })
  } finally {
    rmSync(unfinished, { recursive: true, force: true })
  }
  return launcher
}
