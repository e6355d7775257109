/**
 * Builds the programs in `kube/` (Kubernetes) and `gitops/` (the judges of GitOps tools), once for
 * each machine.
 */
import { createHash } from 'node:crypto'
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { cacheFolder } from '../../support/cache.ts'
import { root } from '../../support/root.ts'

type Program = 'kube' | 'gitops'
const folderOf = (program: Program): string => join(root, 'test/e2e/kubernetes', program)

/** Compiling Kubernetes without a cache takes about 8 minutes on two cores. */
const BUILD_MS = 40 * 60_000

/** Path of the binary, named by the hash of its sources. */
function binaryOf(program: Program): string {
  const folder = folderOf(program)
  const hash = createHash('sha256')
  for (const name of readdirSync(folder).toSorted())
    hash
      .update(name)
      .update('\0')
      .update(readFileSync(join(folder, name)))
  return join(cacheFolder(), `${program}-${hash.digest('hex').slice(0, 16)}`)
}

export const kubeBinary = (): string => binaryOf('kube')
export const gitopsBinary = (): string => binaryOf('gitops')

/** Builds the binary unless it exists. Throws with the end of the compiler's output. */
export async function buildKube(say: (text: string) => void = () => {}): Promise<string> {
  const binary = kubeBinary()
  if (existsSync(binary)) return binary
  const version = kubernetesVersion()
  const [, major = '', minor = ''] = /^v(\d+)\.(\d+)/.exec(version) ?? []
  say(`building Kubernetes ${version} (about eight minutes on two cores, once)`)
  const stamp = (name: string, value: string): string =>
    `-X k8s.io/component-base/version.${name}=${value}`
  await build('kube', binary, [
    stamp('gitVersion', version),
    stamp('gitMajor', major),
    stamp('gitMinor', minor),
  ])
  return binary
}

export async function buildGitops(say: (text: string) => void): Promise<void> {
  if (existsSync(gitopsBinary())) return
  say(
    'building the libraries of Flux, Fleet and Argo CD that judge a Plan (about two minutes, once)',
  )
  await build('gitops', gitopsBinary(), [])
}

async function build(program: Program, binary: string, stamps: readonly string[]): Promise<void> {
  mkdirSync(join(binary, '..'), { recursive: true })
  const flags = ['-s', '-w', ...stamps].join(' ')
  const unfinished = `${binary}.${process.pid}`
  try {
    await promisify(execFile)(
      'go',
      ['build', '-buildvcs=false', '-trimpath', '-ldflags', flags, '-o', unfinished, '.'],
      {
        cwd: folderOf(program),
        // With cgo, half of Kubernetes would be compiled a second time. The compiler spends a sixth
        // of its time on collecting garbage unless it may keep more.
        env: { GOGC: '400', ...process.env, CGO_ENABLED: '0' },
        timeout: BUILD_MS,
        maxBuffer: 64 * 1024 * 1024,
      },
    )
    renameSync(unfinished, binary)
  } finally {
    rmSync(unfinished, { force: true })
  }
}

/** The Kubernetes version in `kube/go.mod`, such as `v1.36.3`. */
export function kubernetesVersion(): string {
  const found = /^\s+k8s\.io\/kubernetes (v\S+)$/m.exec(
    readFileSync(join(folderOf('kube'), 'go.mod'), 'utf8'),
  )?.[1]
  if (found === undefined) throw new Error('kube/go.mod does not require k8s.io/kubernetes')
  return found
}
