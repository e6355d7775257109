/** Helm Secrets that are large, deep or many. bench/helm-secrets.ts measures their memory. */
import { gzipSync } from 'node:zlib'
import { expect, test } from '@jest/globals'
import { parseVersion } from '../../../../src/api/releases/version.ts'
import { systemClock } from '../../../../src/base/clock.ts'
import { checkHelmReleases } from '../../../../src/commands/check/helm-releases.ts'
import { chartConstraintsIn } from '../../../../src/commands/check/helm-secret.ts'
import { jsonMemberAt } from '../../../../src/commands/check/json-member.ts'
import type { Client } from '../../../../src/kube/client/client.ts'
import { fc } from '../../../support/fast-check.ts'
import { helmRelease } from './fixed-cluster.ts'

const MIB = 1024 * 1024
const CHART = '"chart":{"metadata":{"kubeVersion":"\\u003c 1.34"}}'
const DEEP = '['.repeat(100_000) + ']'.repeat(100_000)

const stored = (json: string): string => btoa(gzipSync(json).toString('base64'))

test.each([
  ['36 MiB of dense values', `{${CHART},"config":[${'{},'.repeat(12 * MIB)}0]}`],
  [
    'long notes and more',
    `{"info":"${'a'.repeat(3 * MIB)}",${CHART},"b":"${'b'.repeat(9 * MIB)}"}`,
  ],
  ['deep metadata', `{"chart":{"metadata":{"a":${DEEP},"kubeVersion":"< 1.34"}}}`],
  ['the same names elsewhere', `{"info":{"chart":{"metadata":{}}},"name":"chart",${CHART}}`],
])('the constraint is found beside %s', (_, json) => {
  expect(chartConstraintsIn(stored(json))).toEqual(['< 1.34'])
})

test.each([
  ['begins too late', `{"info":"${'a'.repeat(5 * MIB)}",${CHART}}`],
  ['is cut off', '{"chart":{"metadata":{"name":"a"'],
  ['is no object', '{"chart":{"metadata":null}}'],
])('metadata that %s is unreadable', (_, json) => {
  expect(chartConstraintsIn(stored(json))).toBeUndefined()
})

test('a member is what JSON.parse finds', () => {
  fc.assert(
    fc.property(fc.jsonValue(), fc.jsonValue(), fc.nat(2), (other, b, indent) => {
      const json = JSON.stringify({ aa: other, a: { other, b }, b: other }, undefined, indent)
      const found = jsonMemberAt(Buffer.from(json), ['a', 'b'])
      expect(JSON.stringify(JSON.parse(String(found)))).toBe(JSON.stringify(b))
    }),
  )
})

test.each([
  ['5000 releases', 0, 0],
  ['30 seconds', 1_000, 0],
  ['250000 fields', 0, 1_000],
])(
  "an endless list stops at %s, and does not hide Rancher's chart",
  async (limit, msPerPage, keys) => {
    const junk = helmRelease('a-tenant', 'junk', {})
    for (let key = 0; key < keys; key++) Object.assign(junk.data, { [`k${key}`]: '' })
    const rancher = helmRelease('cattle-system', 'rancher', { kubeVersion: '< 1.34' })
    let now = 0
    async function* pages(path: string) {
      while (!path.includes('/cattle-system/')) {
        now += msPerPage
        yield { items: [junk], first: false, last: false }
      }
      yield { items: [rancher], first: true, last: true }
    }
    const clock = { ...systemClock, mono: () => now }
    const client = { pages } as unknown as Client
    expect(await checkHelmReleases(client, parseVersion('v1.34.1+k3s1'), clock)).toMatchObject({
      problems: [{ object: 'HelmRelease/cattle-system/rancher' }],
      notChecked: `stopped reading Helm releases at the limit of ${limit}, after a-tenant/junk`,
    })
  },
)
