/** The installed `drover` alone, as the controller too, upgrades a cluster that has no Plans. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { afterEach, expect } from '@jest/globals'
import { installFromGit, installTarball } from '../install/install.ts'
import { DROVER, NAMESPACE, PLANS, startCluster } from './cluster.ts'
import { ADMIN } from './control-plane.ts'
import { testNeeding } from './needs.ts'

const TIMEOUT_MS = 600_000

const cleanups: (() => unknown)[] = []

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup()
})

for (const [source, install, build] of [
  ['the tarball', installTarball, 'rke2r1'],
  ['a Git URL', installFromGit, 'k3s1'],
] as const)
  testNeeding('all-nodes')(
    `drover from ${source} upgrades to ${build}`,
    async () => {
      const [from, to] = [`v1.33.3+${build}`, `v1.33.4+${build}`]
      const prefix = mkdtempSync(join(tmpdir(), 'drover-upgrade-'))
      cleanups.push(() => rmSync(prefix, { recursive: true }))
      const bin = await install(prefix)
      const cluster = await startCluster({
        agents: 1,
        machine: (spec) => ({ ...spec, version: from }),
      })
      cleanups.push(() => cluster.stop())
      const env = { PATH: `${bin}:${dirname(process.execPath)}`, HOME: prefix }
      const KUBECONFIG = await cluster.plane.kubeconfig(ADMIN)
      const drover = (...args: readonly string[]) =>
        promisify(execFile)(join(bin, 'drover'), args, {
          cwd: prefix,
          env: { ...env, KUBECONFIG },
          timeout: TIMEOUT_MS / 2,
        })
      const controller = spawn(join(bin, 'drover'), ['controller'], {
        cwd: prefix,
        stdio: 'ignore',
        env: {
          ...env,
          SYSTEM_UPGRADE_CONTROLLER_KUBE_CONFIG: await cluster.plane.kubeconfig(DROVER, NAMESPACE),
          SYSTEM_UPGRADE_CONTROLLER_NAMESPACE: NAMESPACE,
          DROVER_METRICS_ADDRESS: '',
          DROVER_VERIFY_MIN_READY: '1s',
        },
      })
      cleanups.push(() => controller.kill('SIGKILL') && once(controller, 'exit'))
      await cluster.until('a leader', () => drover('explain', 'controller').then(() => true))

      const printed = join(prefix, 'plans.yaml')
      writeFileSync(
        printed,
        (await drover('upgrade', '--to', to, '--dry-run', '-o', 'yaml')).stdout,
      )
      await cluster.kubectl('apply', '--dry-run=server', '-f', printed)
      await expect(drover('upgrade', '--to', to)).rejects.toMatchObject({
        code: 2,
        stderr: expect.stringContaining('Nothing was changed. Add --yes'),
      })
      expect((await cluster.api.list(PLANS)).items).toEqual([])

      const { stdout } = await drover('upgrade', '--to', to, '--yes')

      expect(stdout).toContain(' runs v1.33.4 (was v1.33.3)')
      const nodes = (await cluster.nodes()).map(({ spec, status }) => [
        status?.nodeInfo?.kubeletVersion,
        spec?.unschedulable,
      ])
      expect(nodes).toEqual([
        [to, undefined],
        [to, undefined],
      ])

      // The API server accepts the patch with its preconditions.
      const next = `v1.33.5+${build}`
      const again = await drover('upgrade', '--to', next, '--yes', '--no-wait', '-o', 'json')
      expect(JSON.parse(again.stdout)).toMatchObject({
        outcome: 'Started',
        plans: [
          { name: 'server-plan', action: 'update' },
          { name: 'agent-plan', action: 'update' },
        ],
      })
      expect(await cluster.plan('server-plan')).toMatchObject({ spec: { version: next } })
    },
    TIMEOUT_MS,
  )
