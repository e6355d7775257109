/** Which Deployments count as upgrade controllers. */
import { expect, test } from '@jest/globals'
import { readControllers } from '../../../../src/commands/install/controllers.ts'
import { listingClient } from '../listing-client.ts'
import { deploymentsPath, exported, find, SUC_DEPLOYMENT } from './kit.ts'

test("a controller has SUC's image or its label", async () => {
  const deployments = [
    SUC_DEPLOYMENT,
    find(exported(), 'Deployment'),
    { metadata: { name: 'web' } },
  ]
  const client = listingClient({ [deploymentsPath()]: deployments })

  expect(await readControllers(client, 'system-upgrade')).toMatchObject([
    { program: 'SUC', name: 'upgrader' },
    { program: 'Drover', name: 'drover' },
  ])
})

test.each([
  ['drover', [{ program: 'Drover', namespace: 'ops' }]],
  ['system-upgrade-controller', []],
])('Drover in another namespace, bound to the role %s, is found as %j', async (role, found) => {
  const objects = exported('', 'ops')
  const binding = { ...find(objects, 'ClusterRoleBinding'), roleRef: { name: role } }
  const client = listingClient({
    '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings': [binding],
    [deploymentsPath('ops')]: [find(objects, 'Deployment')],
  })

  expect(await readControllers(client, 'system-upgrade')).toMatchObject(found)
})
