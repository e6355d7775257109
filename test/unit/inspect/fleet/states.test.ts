import { expect, test } from '@jest/globals'
import { type FleetView, versionsText } from '../../../../src/inspect/fleet/states.ts'

test.each([
  { unknown: 2, 'v1.33.5+rke2r1': 498, 'v1.33.4+rke2r1': 1 },
  { 'v1.33.5+rke2r1': 498, unknown: 2, 'v1.33.4+rke2r1': 1 },
  { 'v1.33.5+rke2r1': 498, 'v1.33.4+rke2r1': 1, unknown: 2 },
])('clusters with an unknown version are counted last: %j', (versions) => {
  expect(versionsText({ versions } as unknown as FleetView)).toBe(
    '498 on v1.33.5+rke2r1, 1 on v1.33.4+rke2r1, 2 unknown',
  )
})
