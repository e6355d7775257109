// Finds the program that builds container images on this machine, and the arguments for it.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { lastCommit } from './checkout.js'

/** `version` fails without a program, and for docker also without its daemon. */
const works = (program) => spawnSync(program, ['version'], { stdio: 'ignore' }).status === 0

/** CONTAINER_TOOL chooses the builder. Throws with what is missing. */
function builder(env) {
  const command = (
    env.CONTAINER_TOOL ? [env.CONTAINER_TOOL] : ['docker', 'podman', 'buildah']
  ).find(works)
  if (command === undefined)
    throw new Error(
      `an image needs ${env.CONTAINER_TOOL || 'docker, podman or buildah'}, which does not work here`,
    )
  // buildah's default isolation needs a container runtime, which is not always installed with it.
  return {
    command,
    env: { ...(command === 'buildah' ? { BUILDAH_ISOLATION: 'chroot' } : {}), ...env },
  }
}

/**
 * Buildah 1.28, as in Debian 12, and the Podman of its time skip a stage as unused if only the default
 * of an argument names it. So those defaults are passed. A later `--build-arg` overrides them.
 */
function stageDefaults(root, file, command) {
  if (command === 'docker') return []
  const text = readFileSync(resolve(root, file), 'utf8')
  return [...text.matchAll(/^ARG (\w+=([\w-]+))$/gm)].flatMap(([, assignment, value]) =>
    text.includes(` AS ${value}\n`) ? ['--build-arg', assignment] : [],
  )
}

function commitArgument(root) {
  const commit = lastCommit(root)
  return commit === undefined ? [] : ['--build-arg', `DROVER_COMMIT=${commit}`]
}

/** `args`: a Dockerfile (default: `Dockerfile`), then options for the builder. */
export function imageCommand(root, args, environment = process.env) {
  const [file, ...options] = args[0]?.startsWith('-') === false ? args : ['Dockerfile', ...args]
  const named = options.some((option) => option.startsWith('-t') || option.startsWith('--tag'))
  if (!named && file !== 'Dockerfile')
    throw new Error(`the image of ${file} needs a name: -t NAME:TAG`)
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const { command, env } = builder(environment)
  return {
    command,
    args: [
      'build',
      '--file',
      file,
      ...(named ? [] : ['--tag', `drover:${version}`]),
      ...stageDefaults(root, file, command),
      ...commitArgument(root),
      ...options,
      '.',
    ],
    env,
  }
}

/**
 * Builds the controller's image for all `platforms` and pushes it, or writes it to `archive` in the
 * OCI layout. All its files get the time `seconds`, so that the same sources and the same builder
 * give the same layers. Returns its digest.
 */
export function publishImage(root, name, { platforms, seconds, archive, options }) {
  const { command, env } = builder(process.env)
  const folder = mkdtempSync(join(tmpdir(), 'drover-image-'))
  const result = join(folder, 'result')
  const run = (...args) => {
    const { status } = spawnSync(command, args, {
      cwd: root,
      env,
      stdio: ['ignore', 'inherit', 'inherit'],
    })
    if (status !== 0) throw new Error(`${command} ${args.slice(0, 2).join(' ')} failed, see above`)
  }
  try {
    if (command === 'docker') {
      const output = archive === undefined ? 'type=registry' : `type=oci,dest=${archive}`
      const what = [
        '--platform',
        platforms,
        '--tag',
        name,
        '--output',
        `${output},rewrite-timestamp=true`,
        '--metadata-file',
        result,
      ]
      // Docker's own provenance would add the time of the build.
      run(
        'buildx',
        'build',
        ...what,
        '--provenance=false',
        '--build-arg',
        `SOURCE_DATE_EPOCH=${seconds}`,
        ...commitArgument(root),
        ...options,
        '.',
      )
      return JSON.parse(readFileSync(result, 'utf8'))['containerimage.digest']
    }
    const list = `drover-release-${process.pid}`
    const target = archive === undefined ? `docker://${name}` : `oci-archive:${archive}:${name}`
    // Some versions do not set this argument, and would build the bundle on an emulator.
    const here = `BUILDPLATFORM=linux/${process.arch === 'x64' ? 'amd64' : process.arch}`
    // With a cache of layers, some versions lose all platforms but one.
    const layers = `--layers=${!platforms.includes(',')}`
    const what = [
      '--platform',
      platforms,
      '--manifest',
      list,
      '--timestamp',
      `${seconds}`,
      layers,
      '--build-arg',
      here,
      ...commitArgument(root),
    ]
    run('build', ...what, ...stageDefaults(root, 'Dockerfile', command), ...options, '.')
    run('manifest', 'push', '--all', '--rm', '--digestfile', result, list, target)
    const digest = existsSync(result) ? readFileSync(result, 'utf8').trim() : ''
    // Some versions of buildah exit with 0 and say nothing when a push fails.
    if (digest === '')
      throw new Error(
        `${command} could not push ${name}. Log in, and check that the registry can be reached over HTTPS`,
      )
    return digest
  } finally {
    rmSync(folder, { recursive: true })
  }
}
