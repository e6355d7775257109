import { expect, test } from '@jest/globals'
import { type InstallObject, kindAndName } from '../../../../src/commands/install/manifest.ts'
import { dryRunChanges } from '../../../../src/commands/install/write.ts'
import type { Client } from '../../../../src/kube/client/client.ts'

test.each<['create' | 'update', string[]]>([
  ['create', ['Namespace ops', 'ConfigMap outside']],
  ['update', ['Namespace ops', 'ConfigMap inside', 'ConfigMap outside']],
])('a dry run that would %s the namespace tries %j', async (action, expected) => {
  const tried: string[] = []
  const apply = async (_path: string, object: InstallObject) => tried.push(kindAndName(object))
  const configMap = (name: string, namespace: string) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name, namespace },
  })

  await dryRunChanges({ apply } as unknown as Client, [
    { action, object: { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'ops' } } },
    { action: 'create', object: configMap('inside', 'ops') },
    { action: 'create', object: configMap('outside', 'kube-system') },
  ])

  expect(tried).toEqual(expected)
})
