/** A rollback begins in a degraded cluster, which says nothing about the release that it restores. */
import { expect, test } from '@jest/globals'
import { planView } from '../../../../src/controller/watch/views.ts'
import { ringEvidenceOf } from '../../../../src/inspect/fleet/plan-evidence.ts'
import { NEW, OLD } from '../../../support/controller/harness.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { MINUTE } from '../../../support/time.ts'
import type { Cluster } from './harness.ts'
import { BOTH, patchPlans, stored, supervisedCluster, upgraded } from './rollback-kit.ts'

const NEXT = 'v1.33.5+rke2r1'

/** Collects what the screen and a ring say at any time of the rollback. */
async function blamedInRollback(cluster: Cluster) {
  const [texts, withdrawn] = [new Set<string>(), new Set<string>()]
  const rollback = cluster.start('rollback --yes')
  while (rollback.code === undefined) {
    await cluster.wait(() => false, 4000)
    const plans = BOTH.map((name) => planView(stored(cluster, name) as never)!)
    for (const version of ringEvidenceOf({ namespace: '', plans }).withdrawn) withdrawn.add(version)
    for (const [text] of cluster.status().matchAll(/is (still degraded|degraded with v\S*\d)/g))
      texts.add(text)
  }
  return { code: rollback.code, texts: [...texts], withdrawn: [...withdrawn] }
}

test.each([
  ['has not', OLD, NEW],
  ['has', NEW, NEXT],
])('a rollback does not withdraw a release that the cluster %s qualified', async (_, good, bad) => {
  const cluster = await supervisedCluster()
  cluster.sandbox.releases.set(bad, 'chart')
  await cluster.apply(rolloutPolicy({ release: { soak: '5m' } }))
  if (good !== OLD) {
    await upgraded(cluster)
    await cluster.wait(() => false, 10 * MINUTE)
    for (const name of BOTH)
      expect(cluster.plan(name)).toHaveProperty('status.qualified.0.version', good)
  }
  expect(await cluster.run(`--to ${bad} --yes`)).toMatchObject({ code: 3 })

  const { code, texts, withdrawn } = await blamedInRollback(cluster)

  expect({ code, withdrawn }).toEqual({ code: 0, withdrawn: [bad] })
  expect(texts).toContain('is still degraded')
  expect(texts).not.toContain(`is degraded with ${good}`)
})

test('a Plan that never began the bad release does not withdraw the restored one', async () => {
  const cluster = await supervisedCluster()
  cluster.sandbox.releases.set(NEXT, 'chart')
  await cluster.apply(rolloutPolicy({ release: { soak: '5m' }, health: { onDegraded: 'Report' } }))
  await upgraded(cluster)
  await cluster.wait(() => false, 10 * MINUTE)
  const paused = { metadata: { annotations: { 'drover.io/paused': 'true' } } }
  await patchPlans(cluster, paused, ['agent-plan'])
  await patchPlans(cluster, { spec: { version: NEXT } })
  await cluster.wait(
    () => BOTH.every((name) => stored(cluster, name).status.health?.state === 'Degraded'),
    40 * MINUTE,
  )

  expect(await blamedInRollback(cluster)).toMatchObject({ code: 0, withdrawn: [NEXT] })
})
