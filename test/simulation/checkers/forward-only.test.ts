import { describe, expect, test } from '@jest/globals'
import { forwardOnly } from './forward-only.ts'
import { story } from './story.ts'

function run(
  from: string,
  to: string,
  role: 'server' | 'agent',
  server = 'v1.33.4+rke2r1',
  image?: string,
) {
  const s = story(forwardOnly)
  s.node('a', { role, version: from })
  s.node('s', { role: 'server', version: server })
  s.plan('p')
  s.wait(200_000)
  s.job('j', {
    plan: 'p',
    node: 'a',
    version: to,
    parallelism: 1,
    ...(image === undefined ? {} : { image }),
  })
  return s
}

describe('promise 6', () => {
  test('up, and the same again', () => {
    expect(run('v1.33.3+rke2r1', 'v1.33.4-rke2r1', 'server').said).toEqual([])
    expect(run('v1.33.4+rke2r1', 'v1.33.4-rke2r1', 'agent').said).toEqual([])
    expect(run('v1.32.9+rke2r1', 'v1.33.1-rke2r1', 'server').said).toEqual([])
    expect(run('v1.31.9+rke2r1', 'v1.33.1-rke2r1', 'agent').said).toEqual([])
  })

  test.each([
    ['v1.33.4+rke2r2', 'v1.33.4-rke2r1', 'agent', 'lower'],
    ['v1.33.10+rke2r1', 'v1.33.9-rke2r1', 'server', 'lower'],
    ['v1.31.9+rke2r1', 'v1.33.1-rke2r1', 'server', 'a server skips a minor'],
    ['v1.33.3+rke2r1', 'v1.33.5-rke2r1', 'agent', 'above server s at v1.33.4+rke2r1'],
  ] as const)('%s to %s of a(n) %s: %s', (from, to, role, why) => {
    const s = run(from, to, role)
    expect(s.said).toEqual([`run of a from ${from} to ${to}: ${why}`])
  })

  test('for an agent, servers are known from a watch, which may be three minutes late', () => {
    for (const [ago, said] of [
      [100_000, []],
      [
        200_000,
        ['run of a from v1.33.3+rke2r1 to v1.33.4-rke2r1: above server s at v1.33.3+rke2r1'],
      ],
    ] as const) {
      const s = story(forwardOnly)
      s.node('a', { version: 'v1.33.3+rke2r1' })
      s.plan('p')
      s.node('s', { role: 'server', version: 'v1.33.3+rke2r1' })
      s.wait(ago)
      s.job('j', { plan: 'p', node: 'a', version: 'v1.33.4-rke2r1', parallelism: 1 })
      expect(s.said).toEqual(said)
    }
  })

  test('an etcd member that has just joined is not known yet', () => {
    for (const [ago, said] of [
      [1000, []],
      [
        60_000,
        ['run of a from v1.33.11+rke2r1 to v1.34.4-rke2r1: an etcd member is too old for that'],
      ],
    ] as const) {
      const s = story(forwardOnly)
      s.node('a', { role: 'server', version: 'v1.33.11+rke2r1' })
      s.node('b', { role: 'server', version: 'v1.33.11+rke2r1' })
      s.plan('p')
      s.wait(600_000)
      s.node('s', { role: 'server', version: 'v1.33.3+rke2r1' })
      s.wait(ago)
      s.job('j', { plan: 'p', node: 'a', version: 'v1.34.4-rke2r1', parallelism: 1 })
      expect(s.said).toEqual(said)
    }
  })

  test.each([
    ['server', 'v1.30.9+rke2r1', 'v1.31.9+rke2r1', true],
    ['server', 'v1.30.9+rke2r1', 'v1.32.5+rke2r1', true],
    ['agent', 'v1.28.9+rke2r1', 'v1.31.9+rke2r1', true],
    ['agent', 'v1.28.9+rke2r1', 'v1.32.5+rke2r1', false],
    ['agent', 'v1.29.9+rke2r1', 'v1.31.9+rke2r1', false],
  ] as const)(
    'skew gets worse for a(n) %s at %s, beside a server at %s: %s',
    (role, version, server, worse) => {
      const s = story(forwardOnly)
      s.node('a', { role: 'server', version: 'v1.31.9+rke2r1' })
      s.node('s', { role: 'server', version: server })
      s.node('old', { role, version })
      s.plan('p')
      s.wait(200_000)
      s.job('j', { plan: 'p', node: 'a', version: 'v1.32.5-rke2r1', parallelism: 1 })
      expect(s.said).toEqual(
        worse
          ? [`run of a from v1.31.9+rke2r1 to v1.32.5-rke2r1: too far ahead of old at ${version}`]
          : [],
      )
    },
  )

  test.each([
    ['2025-12-31T00:00:00Z', false, 1],
    ['2025-12-01T00:00:00Z', false, 0],
    ['2025-12-01T00:00:00Z', true, 1],
  ])(
    'an agent passes a server that was last heard of at %s and is back (%s): %d violations',
    (beat, isBack, violations) => {
      const s = story(forwardOnly)
      s.node('s', { role: 'server' })
      s.node('a')
      s.plan('p')
      s.patchNode('s', { beat: '2026-01-01T00:00:00Z' })
      s.patchNode('s', { ready: 'Unknown', beat })
      if (isBack) s.patchNode('s', { ready: 'True' })
      s.wait(600_000)
      s.job('j', { plan: 'p', node: 'a', version: 'v1.33.4-rke2r1', parallelism: 1 })
      expect(s.said).toHaveLength(violations)
    },
  )

  test('other images are free', () => {
    expect(
      run('v1.33.4+rke2r1', 'v1.33.1-rke2r1', 'agent', 'v1.33.4+rke2r1', 'registry/script').said,
    ).toEqual([])
  })
})
