/** A long upgrade says what a higher concurrency saves. */
import { expect, test } from '@jest/globals'
import { NEW } from '../../../support/controller/harness.ts'
import { storyOf } from '../../../support/controller/story-kit.ts'
import { rolloutPolicy } from '../../../support/policy.ts'
import { type Cluster, createCluster, flat } from './harness.ts'

const withAgents = (agents: number) => createCluster({ cluster: { agents, workloads: [] } })

const dryRun = async (cluster: Cluster, flags = '') =>
  flat((await cluster.run(`--to ${NEW} --dry-run ${flags}`.trim())).out)

function minutesAfter(words: string, text: string): number {
  const [, hours = 0, minutes = 0] = new RegExp(`${words} (?:(\\d+) h ?)?(?:(\\d+) min)?`).exec(
    text,
  )!
  return 60 * Number(hours) + Number(minutes)
}

test('the suggested flag saves the time that it promises, and a short upgrade gets none', async () => {
  const cluster = await withAgents(50)
  const slow = await dryRun(cluster)
  expect(slow).toContain('--agent-concurrency 5 saves')

  const fast = await dryRun(cluster, '--agent-concurrency 5')
  const saved = minutesAfter('UTC, in', slow) - minutesAfter('UTC, in', fast)
  expect(saved).toBeGreaterThan(30)
  expect(Math.abs(minutesAfter('saves', slow) - saved)).toBeLessThanOrEqual(1)
  expect(fast).not.toContain('saves')
})

test('an existing Plan is named, unless a budget would undo the gain', async () => {
  const cluster = await withAgents(50)
  await cluster.run(`--to ${NEW} --yes --no-wait`)
  expect(await dryRun(cluster)).toContain('spec.concurrency 5 in agent-plan saves')

  await storyOf(cluster).apply(rolloutPolicy({ budget: { maxUnavailable: 1 } }))
  const limited = await dryRun(cluster)
  expect(minutesAfter('UTC, in', limited)).toBeGreaterThan(60)
  expect(limited).not.toContain('saves')
})
