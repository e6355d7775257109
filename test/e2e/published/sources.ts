/** Where upstream publishes. The layout is that of the distributions' install.sh. */
import type { Distribution } from '../../../src/api/releases/version.ts'

export interface Sources {
  /** `CHANNEL` below it redirects to a URL that ends with a version. */
  readonly channels: string
  /** Has `VERSION/FILE`. */
  readonly files: string
  /** Has `VERSION/PATH` for each file of the repository. */
  readonly repository: string
  /** Docker Hub, or a mirror of it. */
  readonly registry: string
}

const REPOSITORIES: Readonly<Record<Distribution, string>> = {
  k3s: 'k3s-io/k3s',
  rke2: 'rancher/rke2',
}

export function sourcesOf(distribution: Distribution, env: NodeJS.ProcessEnv): Sources {
  const url = (variable: string, upstream: string): string => {
    const value = env[variable] ?? upstream
    if (!/^https?:\/\/[^/]/.test(value))
      throw new Error(`${variable} must be an HTTP or HTTPS URL, but is "${value}".`)
    return value.replace(/\/+$/, '')
  }
  const repository = REPOSITORIES[distribution]
  return {
    channels: url(
      'DROVER_TEST_CHANNELS_URL',
      `https://update.${distribution}.io/v1-release/channels`,
    ),
    files: url('DROVER_TEST_FILES_URL', `https://github.com/${repository}/releases/download`),
    repository: url(
      'DROVER_TEST_REPOSITORY_URL',
      `https://raw.githubusercontent.com/${repository}`,
    ),
    registry: url('DROVER_TEST_REGISTRY_URL', 'https://docker.io'),
  }
}
