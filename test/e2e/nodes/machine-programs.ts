/** Builds the Go programs in machine/. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { root } from '../../support/root.ts'

const BUILD_MS = 300_000

export function buildMachineProgram(
  program: 'application' | 'boot' | 'client' | 'idle' | 'leader' | 'readyz' | 'rke2',
  file: string,
  values: Readonly<Record<string, string>> = {},
  env: Readonly<Record<string, string>> = {},
): void {
  const flags = [
    '-s',
    '-w',
    ...Object.entries(values).map(([name, value]) => `-X main.${name}=${value}`),
  ].join(' ')
  execFileSync(
    'go',
    ['build', '-buildvcs=false', '-trimpath', '-ldflags', flags, '-o', file, `./${program}`],
    {
      cwd: join(root, 'test/e2e/nodes/machine'),
      env: { ...process.env, CGO_ENABLED: '0', GOFLAGS: '', GOWORK: 'off', ...env },
      timeout: BUILD_MS,
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  )
}
