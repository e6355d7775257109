/** Clusters and commands for the screens with which a rollout ends. */
import { expect } from '@jest/globals'
import type { StandardClusterOptions } from '../../../src/sandbox/standard-cluster.ts'
import { expectScreen, rowsAfter } from '../../support/cli/screens.ts'
import { NEW } from '../../support/controller/harness.ts'
import type { Run } from '../commands/upgrade/harness.ts'
import { supervisedCluster } from '../commands/upgrade/rollback-kit.ts'

export const UPGRADE = `--to ${NEW} --yes`
export const ON_TERMINAL = { isInteractive: true }

const labels = { 'k8s-app': 'kube-dns' }
const DNS = {
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name: 'dns', namespace: 'kube-system' },
  spec: {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [{ name: 'dns', image: 'dns:1' }] } },
  },
}

/** It has DNS pods, as a real cluster has, so its pod network can be checked. */
export async function clusterWith(
  servers: number,
  agents: number,
  more: StandardClusterOptions = {},
) {
  const cluster = await supervisedCluster({ cluster: { servers, agents, ...more } })
  await cluster.apply(DNS)
  await cluster.wait(() => false, 10_000)
  return cluster
}

/** Records all that is left on the terminal below the confirmation. */
export function expectEnding(name: string, { code, shown }: Run, expectedCode: number): void {
  const rows = rowsAfter(shown)
  expectScreen(
    name,
    rows.slice(
      Math.max(
        0,
        rows.findLastIndex((row) => row.startsWith('Watching')),
      ),
    ),
  )
  expect(code).toBe(expectedCode)
}
