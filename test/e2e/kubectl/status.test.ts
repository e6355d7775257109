/** `drover status` of a whole rollout, as a person and as a log read it. */
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from '@jest/globals'
import { root, sandbox, start, until } from './programs.ts'

test('it says how far the rollout is, and when no controller runs', async () => {
  const { kubeconfig, kubectl } = await sandbox('--servers', '1', '--agents', '1')
  const env = { ...process.env, KUBECONFIG: kubeconfig, LANG: 'C.UTF-8', NO_COLOR: '1' }
  const status = (...args: readonly string[]) =>
    promisify(execFile)(process.execPath, ['dist/main.js', 'status', ...args], {
      cwd: root,
      env,
    }).then(
      ({ stdout }) => stdout,
      ({ stderr }: { stderr: string }) => stderr,
    )
  expect(await status()).toMatch(
    /^error: Drover is not installed in this cluster: .* \(ApiError\)\. /,
  )
  await kubectl('apply', '-k', 'crds')
  await kubectl(
    'wait',
    'crd/plans.upgrade.cattle.io',
    '--for=condition=Established',
    '--timeout=20s',
  )
  await kubectl('apply', '-f', 'examples/rke2/by-version.yaml')
  expect(await status()).toMatch(
    /^sandbox +v1\.33\.3 +0 of 2 nodes done\n.*The Drover controller is not running, so rollouts cannot continue\n/s,
  )
  expect(await status('server-plam')).toBe(
    'error: Plan "server-plam" not found in namespace system-upgrade, which has agent-plan, etcd-plan, server-plan (NotFound)\n',
  )
  expect(await status('-o', 'wide')).toMatch(/invalid value "wide" for --output: must be json/)

  const log = start(['status', '--watch'], env)
  start([], {
    KUBECONFIG: kubeconfig,
    SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: 'system-upgrade',
    DROVER_METRICS_ADDRESS: '',
    DROVER_VERIFY_MIN_READY: '1s',
  })
  await until(
    'the log says that all is done',
    () => log.output().includes('Done: All 2 nodes run v1.33.4'),
    log,
    90_000,
  )
  expect(log.output()).toMatch(
    / server-1: Upgrading\n.* server-1: Done after \d+ s, 1 of 2 nodes done\n/s,
  )
  await until(
    'the cluster has settled',
    async () => !(await status()).includes('Cluster settling'),
    log,
    90_000,
  )
  expect(await status()).toMatch(
    /^sandbox +v1\.33\.4 +2 of 2 nodes done at \d\d:\d\d, after .*✓ Done\n {2}All 2 nodes run v1\.33\.4\S*\n$/s,
  )
})
