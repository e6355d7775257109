import { describe, expect, test } from '@jest/globals'
import { fc } from '../../../support/fast-check.ts'
import {
  compareToTarget,
  compareVersions,
  compareVersionTexts,
  isKubernetesVersion,
  minorName,
  minorsBetween,
  toTagForm,
  parseVersion,
  type Version,
} from '../../../../src/api/releases/version.ts'

const small = fc.nat({ max: 12 })
const pre = fc.oneof(
  fc.constant(''),
  fc.tuple(fc.constantFrom('alpha', 'beta', 'rc', 'rc.'), small).map(([word, n]) => `-${word}${n}`),
)
const version = fc
  .tuple(small, small, pre, fc.constantFrom('rke2r', 'k3s'), small)
  .map(
    ([minor, patch, rc, distribution, revision]) =>
      `v1.${minor}.${patch}${rc}+${distribution}${revision}`,
  )

function parsed(text: string): Version {
  const result = parseVersion(text)
  if (result === undefined) throw new Error(text)
  return result
}

describe('parsing', () => {
  test.each([
    [
      'v1.33.4+rke2r1',
      { major: 1, minor: 33, patch: 4, pre: [], distribution: 'rke2', revision: 1 },
    ],
    ['v1.33.4-rke2r10', { minor: 33, patch: 4, pre: [], distribution: 'rke2', revision: 10 }],
    ['v1.34.0-rc2+rke2r1', { minor: 34, pre: ['rc2'], distribution: 'rke2', revision: 1 }],
    ['v1.34.0-rc2-rke2r1', { minor: 34, pre: ['rc2'], distribution: 'rke2', revision: 1 }],
    ['v1.20.11-k3s1', { minor: 20, patch: 11, pre: [], distribution: 'k3s', revision: 1 }],
    ['v1.17.0+k3s.1', { minor: 17, distribution: 'k3s', revision: 1 }],
    ['1.33.4+k3s1', { minor: 33, distribution: 'k3s' }],
    ['v1.33.4-k3s1-arm64', { pre: [], distribution: 'k3s', revision: 1, build: '' }],
    [
      'v1.34.0-rc2-rke2r1-linux-amd64',
      { pre: ['rc2'], distribution: 'rke2', revision: 1, build: '' },
    ],
    [
      'v1.33.4+k3s-1a2b3c4d',
      { patch: 4, pre: [], distribution: 'k3s', revision: undefined, build: '1a2b3c4d' },
    ],
    [
      'v1.33.4-k3s-12345678-dirty-arm',
      { distribution: 'k3s', revision: undefined, build: '12345678-dirty' },
    ],
    [
      'v1.33.4+dev.1a2b3c4d-dirty',
      { distribution: 'rke2', revision: undefined, build: '1a2b3c4d-dirty' },
    ],
    ['v1.33.4+rke2dev', { distribution: 'rke2', revision: undefined, build: '' }],
    ['v1.33.4+rke2r2+acme.3', { distribution: 'rke2', revision: 2, build: 'acme.3' }],
  ])('%s', (text, parts) => expect(parseVersion(text)).toMatchObject({ ...parts, text }))

  test.each([
    '',
    'latest',
    'v1.33.4',
    'v1.33+rke2r1',
    'v1.33.4+rke2',
    'v1.33.4+rke2r',
    'v1.33.4+rke2r1-',
    'v1.33.4+k3s',
    'v1.33.4-dev',
    'v0.3.13-suc',
    'bionic',
    'v1.33.4+eks1',
    'v01.33.4+rke2r1',
    ' v1.33.4+rke2r1',
    'v1.33.4+rke2r1\n',
    'v1.33.99999999999999999999+rke2r1',
  ])('%j is not a Kubernetes version', (text) => expect(isKubernetesVersion(text)).toBe(false))

  test('never throws', () => {
    fc.assert(
      fc.property(
        fc.string({ unit: 'binary' }),
        (text) => typeof isKubernetesVersion(text) === 'boolean',
      ),
    )
    const piece = fc.constantFrom(
      'v',
      '1',
      '.',
      '33',
      '-',
      '+',
      'rke2r',
      'k3s',
      'rc',
      '0',
      '9'.repeat(20),
    )
    fc.assert(
      fc.property(fc.array(piece), fc.array(piece), (a, b) =>
        [-1, 0, 1, undefined].includes(compareVersionTexts(a.join(''), b.join(''))),
      ),
    )
  })
})

describe('comparing', () => {
  test('is total, antisymmetric and transitive', () => {
    fc.assert(
      fc.property(version, version, version, (x, y, z) => {
        const [a, b, c] = [parsed(x), parsed(y), parsed(z)]
        expect(compareVersions(a, a)).toBe(0)
        expect(compareVersions(a, b) + compareVersions(b, a)).toBe(0)
        if (compareVersions(a, b) <= 0 && compareVersions(b, c) <= 0)
          expect(compareVersions(a, c)).toBeLessThanOrEqual(0)
        if (compareVersions(a, b) === 0) expect(compareVersions(a, c)).toBe(compareVersions(b, c))
      }),
      { numRuns: 1000 },
    )
  })

  test('treats a version and its image tag as equal', () => {
    fc.assert(
      fc.property(version, version, (x, y) => {
        expect(compareVersionTexts(x, toTagForm(x))).toBe(0)
        expect(compareVersionTexts(toTagForm(x), y)).toBe(compareVersionTexts(x, toTagForm(y)))
      }),
    )
  })

  test('puts these versions in ascending order', () => {
    const rising = [
      'v1.9.12+rke2r3',
      'v1.33.4-alpha1+rke2r1',
      'v1.33.4-beta2+rke2r1',
      'v1.33.4-rc2+rke2r1',
      'v1.33.4-rc9+rke2r1',
      'v1.33.4-rc9+rke2r2',
      'v1.33.4-rc10+rke2r1',
      'v1.33.4+rke2r1',
      'v1.33.4+rke2r2',
      'v1.33.4+rke2r9',
      'v1.33.4+rke2r10',
      'v1.33.10+rke2r1',
      'v1.34.0-rc1+rke2r1',
      'v1.34.0+rke2r1',
      'v2.0.0+rke2r1',
    ]
    for (const [i, low] of rising.entries()) {
      for (const high of rising.slice(i + 1)) {
        expect([low, high, compareVersionTexts(low, high)]).toEqual([low, high, -1])
        expect(compareVersionTexts(toTagForm(high), low)).toBe(1)
      }
    }
  })

  test('returns undefined for RKE2 with K3s, and for texts that are no version', () => {
    expect(compareVersionTexts('v1.33.4+rke2r1', 'v1.33.4+k3s1')).toBeUndefined()
    expect(compareVersionTexts('v1.33.4+rke2r1', 'latest')).toBeUndefined()
    expect(compareVersionTexts('', 'v1.33.4+rke2r1')).toBeUndefined()
  })
})

describe('comparing a kubelet with its target', () => {
  test.each([
    ['v1.34.0+rke2r1', 'v1.34.0-rke2r1', 0],
    ['v1.33.4+rke2r1', 'v1.34.0-rc2-rke2r1', -1],
    ['v1.34.0+rke2r1', 'v1.34.0-rc2-rke2r1', 0],
    ['v1.34.0+rke2r2', 'v1.34.0-rc2-rke2r1', 1],
    ['v1.34.0-rc1+rke2r1', 'v1.34.0-rc2-rke2r1', -1],
    ['v1.34.0-rc1+rke2r1', 'v1.34.0+rke2r1', -1],
    ['v1.34.0+k3s1', 'v1.34.0-rc2-k3s1', 1],
    ['v1.34.0-rc2+k3s1', 'v1.34.0-rc2-k3s1', 0],
    ['v1.34.0+k3s1', 'v1.34.0+rke2r1', undefined],
    ['unknown', 'v1.34.0+rke2r1', undefined],
    ['v1.34.0', 'v1.34.0+rke2r1', 0],
    ['v1.33.4-eks-1-33-9', 'v1.34.0+rke2r1', -1],
    ['v1.34.1+acme', 'v1.34.0+rke2r1', 1],
    ['v1.34.0+k3s1', 'v1.34.0-k3s1-arm64', 0],
    ['v1.34.0+k3s-1a2b3c4d', 'v1.34.0-k3s-1a2b3c4d', 0],
    ['v1.34.0+k3s-1a2b3c4d', 'v1.34.0-k3s-0a0a0a0a', -1],
    ['v1.34.0+k3s-1a2b3c4d', 'v1.34.0-k3s1', -1],
    ['v1.34.0+k3s2', 'v1.34.0-k3s-1a2b3c4d', -1],
    ['v1.34.1+k3s-1a2b3c4d', 'v1.34.0-k3s1', 1],
    ['v1.34.0+rke2r2', 'v1.34.0-dev.1a2b3c4d', 0],
    ['v1.34.0+k3s1-acme.1', 'v1.34.0-k3s1', 0],
    ['v1.34.0+k3s1', 'v1.34.0-k3s1-mirror', 0],
    ['v1.34.0+k3s1-acme.1', 'v1.34.0-k3s1-acme.2', -1],
  ])('%s with target %s', (kubelet, target, order) =>
    expect(compareToTarget(kubelet, target)).toBe(order),
  )
})

test('minorsBetween counts minor versions', () => {
  const between = (from: string, to: string): number => minorsBetween(parsed(from), parsed(to))
  expect(between('v1.32.9+rke2r1', 'v1.34.0-rke2r1')).toBe(2)
  expect(between('v1.34.0+rke2r1', 'v1.33.9+rke2r1')).toBe(-1)
  expect(between('v1.34.0+rke2r1', 'v1.34.9+rke2r1')).toBe(0)
  expect(between('v1.34.0+rke2r1', 'v2.0.0+rke2r1')).toBeGreaterThan(1)
  expect(minorName(parsed('v1.34.0-rc1+k3s1'))).toBe('v1.34')
})

test('munge leaves no plus sign', () => {
  expect(toTagForm('v1.33.4-rc1+rke2r1+x')).toBe('v1.33.4-rc1-rke2r1-x')
})
