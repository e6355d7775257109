import { expect, test } from '@jest/globals'
import { openFleet } from '../../../../src/inspect/fleet/open-fleet.ts'
import { lineOf } from '../../../support/cli/line.ts'

test('without --context, the current cluster is the only member', () => {
  const line = lineOf('channel', ['--kubeconfig', 'never-read.yaml'])

  expect(openFleet(line, AbortSignal.abort()).members).toMatchObject([{ name: 'current' }])
})
