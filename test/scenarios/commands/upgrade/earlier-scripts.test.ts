/** Command lines on which `eb3e889a` and `3bb2bc38` differ. What succeeded with either still does. */
import { describe, expect, test } from '@jest/globals'
import { type Cluster, flat, policy, type RunOptions } from './harness.ts'
import { BOTH, installs } from './rollback-kit.ts'
import { clusterAt, imageOf } from './steps-kit.ts'

const twoMinorsBehind = () => clusterAt('v1.34.5+rke2r1')
const withOldEtcd = () => clusterAt('v1.33.5+rke2r1', { servers: 3 })

const toOldController: RunOptions['send'] = async (_, next) => {
  const response = await next()
  const text = JSON.stringify(response.body).replace('drover.io/follows-paths', 'unknown')
  return { ...response, body: JSON.parse(text) }
}

test.each([
  ['--to stable --dry-run', 0, true, twoMinorsBehind],
  ['--to stable --dry-run --yes', 3, true, twoMinorsBehind],
  ['--to stable --dry-run --step-through-minors', 0, false, twoMinorsBehind],
  ['--to v1.34 --dry-run', 0, false, withOldEtcd],
])('%s exits with %i, and names a missing flag: %s', async (line, expected, namesFlag, create) => {
  const { code, out } = await (await create()).run(line)

  expect([code, out.includes('--step-through-minors')]).toEqual([expected, namesFlag])
})

test.each([
  ['--to stable --dry-run', twoMinorsBehind],
  ['--to v1.34 --yes', withOldEtcd],
  ['--to v1.34 --yes --ignore-check-errors', withOldEtcd],
])('%s is refused if the controller takes no steps', async (line, create) => {
  const cluster = await create()

  const { code, err } = await cluster.run(line, { send: toOldController })

  expect([code, cluster.writes()]).toEqual([1, []])
  expect(flat(err)).toContain('the controller is too old')
})

describe.each([
  ['v1.32', 'v1.32.13+rke2r1', 'v1.32.13+rke2r2'],
  ['v1.33', 'v1.33.13+rke2r2', 'v1.33.13+rke2r3'],
])('--to %s behind a mirror', (minor, open, named) => {
  const line = `--to ${minor} --yes -o json`
  const targets = (cluster: Cluster) => BOTH.map((plan) => cluster.plan(plan)?.spec['version'])

  async function mirrorWith(...releases: readonly string[]): Promise<Cluster> {
    const missing = [`${minor}.13+rke2r1`, open, named]
    const cluster = await clusterAt(`${minor}.12+rke2r1`, { missing, named: { [minor]: named } })
    for (const release of releases) cluster.sandbox.images.missing.delete(imageOf(release))
    return cluster
  }

  test.each([
    [[open, named], open],
    [[named], named],
  ])('that has %j installs %s', async (releases, version) => {
    const cluster = await mirrorWith(...releases)

    expect(JSON.parse((await cluster.run(line)).out)).toMatchObject({
      outcome: 'Upgraded',
      version,
    })
    expect(JSON.parse((await cluster.run(line)).out)).toMatchObject({ outcome: 'UpToDate' })
    expect(installs(cluster)).toEqual([`server-1 ${version}`, `agent-1 ${version}`])
  })

  test('that has neither waits for the public revision', async () => {
    const cluster = await mirrorWith()

    const { out } = await cluster.run(line)
    cluster.sandbox.images.missing.delete(imageOf(open))
    await cluster.wait(() => cluster.complete('agent-plan'))

    expect(JSON.parse(out)).toMatchObject({ outcome: 'Stalled', version: open })
    expect(cluster.versions()).toEqual([open])
  })

  test('does not try a revision that is blocked', async () => {
    const cluster = await mirrorWith(named)
    await cluster.apply(policy({ planNames: BOTH, release: { block: [named] } }))

    expect([(await cluster.run(line)).code, targets(cluster)]).toEqual([3, [open, open]])
  })

  test('keeps the revision that a server has begun', async () => {
    const cluster = await mirrorWith(open, named)
    await cluster.run(`--to ${named} --yes --no-wait`)
    await cluster.wait(() => JSON.stringify(cluster.node('server-1').metadata).includes('jobUID'))

    expect([(await cluster.run(line)).code, cluster.versions()]).toEqual([0, [named]])
  })
})
