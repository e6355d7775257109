/**
 * What people with Kubernetes' own roles in a namespace may do with Plans and RolloutPolicies,
 * after the API server has aggregated ours.
 */
import { afterAll, beforeAll, expect, test } from '@jest/globals'
import { type Cluster, NAMESPACE, startCluster } from './cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster({ agents: 0 })
}, 180_000)

afterAll(() => cluster?.stop(), 60_000)

test.each(['view', 'edit', 'admin'])(
  'the role %s reads and does not write',
  async (role) => {
    const user = `with-${role}`
    await cluster.kubectl(
      '--namespace',
      NAMESPACE,
      'create',
      'rolebinding',
      user,
      `--clusterrole=${role}`,
      `--user=${user}`,
    )
    const may = async (
      verb: string,
      group: string,
      resource: string,
      namespace = NAMESPACE,
    ): Promise<boolean> => {
      const review = { spec: { user, resourceAttributes: { namespace, verb, group, resource } } }
      const answer = await cluster.api.create(
        '/apis/authorization.k8s.io/v1/subjectaccessreviews',
        review,
      )
      return (answer['status'] as { allowed: boolean }).allowed
    }
    for (const [group, resource] of [
      ['upgrade.cattle.io', 'plans'],
      ['drover.io', 'rolloutpolicies'],
    ] as const) {
      await cluster.until(`${role} may list ${resource}`, () => may('list', group, resource))
      const allowed: string[] = []
      for (const verb of [
        'get',
        'list',
        'watch',
        'create',
        'update',
        'patch',
        'delete',
        'deletecollection',
      ])
        if (await may(verb, group, resource)) allowed.push(verb)
      expect(allowed).toEqual(['get', 'list', 'watch'])
      expect(await may('patch', group, `${resource}/status`)).toBe(false)
      expect(await may('list', group, resource, 'default')).toBe(false)
    }
  },
  60_000,
)
