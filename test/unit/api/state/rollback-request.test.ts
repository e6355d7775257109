import { expect, test } from '@jest/globals'
import { parseRollbackRequest } from '../../../../src/api/state/rollback-request.ts'

test.each([
  ['v1.35.6+rke2r1>v1.35.5+rke2r1', false, false],
  [' v1.35.6-rke2r1 > v1.35.5-rke2r1\n', false, false],
  ['v1.35.6+rke2r1>v1.35.5+rke2r1/window@17', true, false],
  ['v1.35.6+rke2r1>v1.35.5+rke2r1/window/skip-gates', true, true],
])('%j is a request', (text, inWindow, skipsGates) => {
  expect(parseRollbackRequest(text)).toMatchObject({
    from: { text: 'v1.35.6+rke2r1' },
    to: { text: 'v1.35.5+rke2r1' },
    inWindow,
    skipsGates,
  })
})

test.each([
  '',
  'true',
  'v1.35.5+rke2r1',
  'v1.35.6>v1.35.5',
  'v1.35.5+rke2r1>v1.35.6+rke2r1',
  'v1.35.5+rke2r1>v1.35.5+rke2r1',
  'v1.35.6+rke2r1>v1.35.5+k3s1',
  'v1.35.6+rke2r1>v1.35.5+rke2r1/now',
])('%j is none', (text) => {
  expect(parseRollbackRequest(text)).toBeUndefined()
})
