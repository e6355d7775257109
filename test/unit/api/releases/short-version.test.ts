import { expect, test } from '@jest/globals'
import { shortenReleases, shortVersion } from '../../../../src/api/releases/short-version.ts'

test.each<[string, string[], string]>([
  ['v1.33.4+rke2r1', ['v1.33.4-rke2r1', 'v1.33.41+rke2r2'], 'v1.33.4'],
  ['v1.33.4-k3s1', [], 'v1.33.4'],
  ['v1.34.0-rc2+k3s1', [], 'v1.34.0-rc2'],
  ['v1.33.4+rke2r2', ['v1.33.4+rke2r1'], 'v1.33.4+rke2r2'],
  ['v1.33.4+rke2r1-acme.2', [], 'v1.33.4+rke2r1-acme.2'],
  ['2026+1', [], '2026+1'],
])('%s beside %j is %s', (version, beside, expected) => {
  expect(shortVersion(version, beside)).toBe(expected)
})

test.each([
  ['from v1.33.3+k3s1 to v1.33.4+k3s1.', 'from v1.33.3 to v1.33.4.'],
  ['v1.33.4+k3s2 replaces v1.33.4+k3s1', 'v1.33.4+k3s2 replaces v1.33.4+k3s1'],
  ['drover upgrade --to v1.33.4+k3s1', 'drover upgrade --to v1.33.4+k3s1'],
  ['v1.33.4+k3s1.acme', 'v1.33.4+k3s1.acme'],
])('the sentence "%s" becomes "%s"', (sentence, expected) => {
  expect(shortenReleases(sentence)).toBe(expected)
})
