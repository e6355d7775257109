import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { groupedBy } from '../../src/base/cached.ts'

const EXPORT = /^export (?:async )?(?:function\*?|const|class|interface|type) (\w+)/gm

test('an exported name means one thing in all of src', () => {
  const exported = readdirSync('src', { recursive: true, encoding: 'utf8' })
    // The policy's field kinds are imported as a namespace: `f.text`.
    .filter((file) => file.endsWith('.ts') && file !== 'api/policy/policy-fields.ts')
    // These are Kubernetes' own names.
    .filter((file) => file !== 'kube/objects/types.ts')
    .flatMap((file) =>
      [...readFileSync(`src/${file}`, 'utf8').matchAll(EXPORT)].map(([, name]) => ({ name, file })),
    )
    // Every command's run.ts implements `CommandModule`.
    .filter(({ name, file }) => name !== 'run' || !/^commands\/[^/]+\/run\.ts$/.test(file))
  const ambiguous = [...groupedBy(exported, ({ name }) => name)].flatMap(([name, places]) => {
    const files = [...new Set(places.map(({ file }) => file))]
    return files.length > 1 ? [`${name}: ${files.join(', ')}`] : []
  })

  expect(exported.length).toBeGreaterThan(1000)
  expect(ambiguous).toEqual([])
})
