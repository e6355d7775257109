/** `drover validate` and a real API server agree about values as people type them. */
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { messageOf } from '../../../src/base/errors.ts'
import { folderWith } from '../../support/cli/folder.ts'
import { validateText } from '../../support/validate/kit.ts'
import { ACCEPTED, TYPED, yamlWith } from '../../support/validate/typed-values.ts'
import { type Cluster, NAMESPACE, startCluster } from './cluster.ts'
import { lacking } from './needs.ts'

const group = lacking('validating typed values', ['api-server']) ? describe.skip : describe

group('a dry run', () => {
  let cluster: Cluster

  beforeAll(async () => {
    cluster = await startCluster({ agents: 0 })
  }, 180_000)

  afterAll(() => cluster?.stop(), 60_000)

  async function isAccepted(text: string): Promise<boolean> {
    const folder = folderWith({ 'in.yaml': text })
    try {
      await cluster.kubectl('apply', '--dry-run=server', '-n', NAMESPACE, '-f', folder)
      return true
    } catch (error) {
      if (/is invalid|strict decoding error/.test(messageOf(error))) return false
      throw error
    }
  }

  test.each(ACCEPTED)('accepts a %s with %s', async (kind, spec) => {
    expect(await isAccepted(yamlWith(kind, spec))).toBe(true)
  })

  test('refuses every object for which validate reports InvalidFile', async () => {
    const texts = TYPED.map(([kind, spec]) => yamlWith(kind, spec)).filter((text) =>
      validateText(text).some(({ code }) => code === 'InvalidFile'),
    )
    expect(texts.length).toBeGreaterThan(20)
    const accepted: string[] = []
    for (const text of texts) if (await isAccepted(text)) accepted.push(text)
    expect(accepted).toEqual([])
  }, 180_000)

  test.each(['2026-12-18T22:00Z', '2026-02-30T00:00:00Z'])(
    'refuses the time %s, which the controller would read',
    async (from) => {
      const spec = `exclusions: [{from: "${from}", to: "2027-01-04T00:00:00Z"}]`
      expect(await isAccepted(yamlWith('RolloutPolicy', spec))).toBe(false)
    },
  )
})
