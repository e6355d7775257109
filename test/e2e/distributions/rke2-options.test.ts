/**
 * Cluster: one server.
 *
 * The check and the controller name removed options of the controller manager before any cordon.
 */
import { expect, test } from '@jest/globals'
import { REJECTED_OPTIONS } from '../../../src/api/releases/rejected-options.ts'
import { parseCore } from '../../../src/api/releases/version.ts'
import { SCENARIO_MS, withCluster } from './cluster.ts'
import { upgradeTo } from './operator.ts'
import { findReleases } from './releases.ts'
import { until } from './until.ts'

const { previousMinor, newest } = findReleases().rke2

/** A gate that was locked to true, and that the newest release has removed. */
const gate = Object.keys(REJECTED_OPTIONS)
  .findLast(
    (key) =>
      REJECTED_OPTIONS[key]?.[0] === parseCore(newest.version)?.minor &&
      `${key}=false` in REJECTED_OPTIONS,
  )
  ?.replace('feature gate ', '')

test(
  "the check and the controller name the controller manager's removed options before any cordon",
  () =>
    withCluster({ release: previousMinor, parts: ['founder'] }, async (cluster) => {
      const server = cluster.machine('server-1')
      const check = (to: string) => cluster.drover('check', '--to', to, '--verbose').exitsWith(3)
      const configure = async (...options: string[]): Promise<void> => {
        await server.on('mkdir', '-p', '/etc/rancher/rke2/config.yaml.d')
        const text = JSON.stringify({ 'kube-controller-manager-arg': options })
        server.write('/etc/rancher/rke2/config.yaml.d/options.yaml', text)
        await server.stopService()
        await server.startService()
        await until('the Node shows the options', async () => {
          const node = await cluster.kubectl('get', 'node/server-1', '--output=json')
          return options.every((option) => node.includes(option))
        })
      }
      await configure(`feature-gates=${gate}=true`, 'concurrent-service-syncs=2')

      expect(await check(newest.version)).toMatch(
        new RegExp(`ERROR OptionRejected[^]*${gate}\\s+for\\s+kube-controller-manager`),
      )
      expect(await check('v1.37.0+rke2r1')).toContain('--concurrent-service-syncs')

      const output = await cluster
        .drover(...upgradeTo(newest), '--ignore-check-errors')
        .exitsWith(3)
      expect(output).toMatch(new RegExp(`Watching the rollout[^]*${gate}[^]*Upgrade +stalled`))
      expect(await cluster.kubectl('get', 'node/server-1')).not.toContain('SchedulingDisabled')

      await configure(`feature-gates=${gate}=true`, 'pod-eviction-timeout=1m')
      expect(await check(newest.version)).toContain('--pod-eviction-timeout')
    }),
  SCENARIO_MS,
)
