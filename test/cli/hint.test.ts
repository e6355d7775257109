import { expect, test } from '@jest/globals'
import { TransportError } from '../../src/base/errors.ts'
import { hintOn } from '../../src/cli/hint.ts'
import { ApiError } from '../../src/kube/client/api-error.ts'

const answered = (status: number, body?: object) =>
  new ApiError('GET /x', { status, body: body as never })

test.each([
  ['a missing permission', answered(403, { kind: 'Status', reason: 'Forbidden' }), /drover-viewer/],
  ['a cluster without the CRDs', answered(404), /not installed/],
  ['an object that is gone', answered(404, { kind: 'Status', reason: 'NotFound' }), /^$/],
  ['an expired login', answered(401), /Log in again/],
  [
    'an API server that cannot be reached',
    new TransportError('ConnectionFailed', 'refused'),
    /address of the API server/,
  ],
  ['any other error', new Error('it broke'), /^$/],
])('%s', (_what, error, hint) => {
  expect(hintOn(error)).toMatch(hint)
})
