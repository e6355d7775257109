import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from '@jest/globals'
import { planCRD } from '../../../../src/api/plan/crd.ts'
import { createClient } from '../../../../src/kube/client/client.ts'
import { createSandbox } from '../../../../src/sandbox/cluster.ts'
import { listen } from '../../../../src/sandbox/listen.ts'
import { standardCluster } from '../../../../src/sandbox/standard-cluster.ts'
import { folderWith } from '../../../support/cli/folder.ts'
import { PLANS } from '../../../support/names.ts'
import { plan } from '../../../support/validate/kit.ts'

test('rehearse warns about Plans from the cluster and from files, on standard error', async () => {
  const folder = folderWith({
    'plan.json': JSON.stringify(plan({ version: 'v1.33.4' }, 'planned')),
  })
  const [kubeconfigPath, file] = [join(folder, 'kubeconfig'), join(folder, 'plan.json')]
  const sandbox = createSandbox({ clock: 'real' })
  const listener = await listen(sandbox.server, { port: 0, kubeconfigPath })
  try {
    await standardCluster(sandbox, { servers: 0, agents: 1, version: 'v1.33.3+rke2r1' })
    const client = createClient(sandbox.process('test'))
    await client.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', planCRD)
    await client.create(PLANS, plan({ concurrency: 0 }, 'applied'))
    const args = ['dist/main.js', 'rehearse', '-f', file, '-o', 'json']
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args, {
      env: { KUBECONFIG: kubeconfigPath },
    })
    expect(stderr).toMatch(/^warning: Plan applied: .* \(ConcurrencyZero\)$/m)
    expect(stderr).toMatch(/^warning: Plan planned: .* Use "v1.33.4\+rke2r1" \(VersionFormat\)$/m)
    expect(JSON.parse(stdout)).toHaveProperty('upgrades')
  } finally {
    await listener.close()
    await sandbox.stop()
  }
}, 60_000)
