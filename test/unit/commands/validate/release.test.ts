/** What `drover validate` says about a policy's `release`. */
import { expect, test } from '@jest/globals'
import { IMAGE, plan, policy, validateObjects } from '../../../support/validate/kit.ts'

const SERVER = 'https://update.rke2.io/v1-release/channels'
const following = (channel = `${SERVER}/stable`) => ({ version: undefined, channel })
const withRelease = (release: object, more: object = {}, name = 'default') =>
  policy({ release, versionPath: { stepThroughMinors: true }, ...more }, name)
const ofRole = (name: string, operator: string, more: object = {}) => {
  const matchExpressions = [{ key: 'node-role.kubernetes.io/control-plane', operator }]
  return plan({ ...following(), nodeSelector: { matchExpressions }, ...more }, name)
}
const pair = [
  ofRole('servers', 'Exists'),
  ofRole('agents', 'DoesNotExist', { prepare: { image: IMAGE, args: ['prepare', 'servers'] } }),
]
const forAgents = (release: object) => withRelease(release, { planNames: ['agents'] }, 'own')
const behind = withRelease({ minorsBehind: 1 })
const blocking = (...block: string[]) => withRelease({ block })
const other = plan({ version: '2026.1', upgrade: { image: 'os-patch' } }, 'os')

test.each<[code: string, text: string, objects: object[]]>([
  ['ReleaseRuleUnused', 'minAge: has no effect', [plan(), withRelease({ minAge: '1h' })]],
  ['ReleaseRuleUnused', 'stagger: has no effect', [plan(), withRelease({ stagger: '1h' })]],
  ['ReleaseRuleUnused', 'minorsBehind: has no effect', [plan(), behind]],
  ['ReleaseBlocked', 'of RolloutPolicy default', [plan(), blocking('v1.33.4')]],
  [
    'ReleaseRulesDiffer',
    'another release.minorsBehind,',
    [...pair, behind, forAgents({ minorsBehind: 0 })],
  ],
  ['ReleaseRulesDiffer', 'another release.block,', [...pair, forAgents({ block: ['v1.35.1'] })]],
  ['MinorsBehindUnusable', 'for one minor', [plan(following(`${SERVER}/v1.35`)), behind]],
  [
    'MinorsBehindUnusable',
    'no channels such as',
    [plan(following('https://github.com/rancher/rke2/releases/latest')), behind],
  ],
  ['MinorsBehindUnusable', 'no channels such as', [plan(following('https://c.example')), behind]],
  ['BlockNeverMatches', '"v1.35" matches no release', [plan(), blocking('v1.35')]],
  ['BlockNeverMatches', 'matches no release', [plan(), blocking('v1.35.6+rke2')]],
  ['BlockNeverMatches', 'is a release of K3s', [plan(), blocking('v1.35.6+k3s1')]],
  [
    'SoakAfterEachNode',
    'after each node',
    [...pair, withRelease({ minAge: '1h' }, { soak: '48h' })],
  ],
  ['ChannelMaySkipMinor', 'stepThroughMinors', [...pair, policy({ release: { minAge: '1h' } })]],
  ['SuspiciousFile', 'spec.release has no value', [...pair, policy({ release: null })]],
  ['SuspiciousFile', 'minAge has no value', [...pair, withRelease({ minAge: null, soak: '1h' })]],
  ['SuspiciousFile', 'soak has no value', [...pair, withRelease({ minAge: '1h', soak: null })]],
  ['InvalidFile', '168h', [...pair, withRelease({ minAge: '1w' })]],
  ['InvalidFile', '48h', [...pair, withRelease({ soak: '2 days' })]],
])('%s: %s', (code, text, objects) => {
  expect(validateObjects(...objects)).toMatchObject([
    { code, message: expect.stringContaining(text) },
  ])
})

test.each<[what: string, objects: object[]]>([
  ['all rules', [...pair, withRelease({ minAge: '168h', stagger: '24h', minorsBehind: 1 })]],
  [
    'a list of blocked versions that was emptied',
    [...pair, withRelease({ minAge: '1h', block: null })],
  ],
  ['one Plan with a channel', [plan(following()), other, withRelease({ minAge: '1h' })]],
  ['each form of a version', [plan(), blocking('v1.35.6', '1.35.6-rke2r1', 'v1.35.7+rke2r2')]],
  ['versions of other software', [plan(), other, blocking('2026.2')]],
  [
    'the same list in two spellings',
    [...pair, blocking('v1.35.6+rke2r1'), forAgents({ block: ['1.35.6-rke2r1'] })],
  ],
  ['a short soak after each node', [...pair, withRelease({ minAge: '1h' }, { soak: '10m' })]],
  ['both soaks', [...pair, withRelease({ soak: '48h' }, { soak: '24h' })]],
  ['a soak for a pinned version', [plan(), withRelease({ soak: '24h' })]],
  [
    'the channel of one minor version without steps',
    [plan(following(`${SERVER}/v1.35`)), policy({ release: { minAge: '1h' } })],
  ],
])('accepts %s', (_, objects) => {
  expect(validateObjects(...objects)).toEqual([])
})
