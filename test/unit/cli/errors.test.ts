import { expect, test } from '@jest/globals'
import { CommandError, notFound, TransportError } from '../../../src/base/errors.ts'
import { formatError } from '../../../src/cli/errors.ts'
import { ApiError } from '../../../src/kube/client/api-error.ts'

const answered = (status: number, body?: object) =>
  new ApiError('GET /x', { status, body: body as never })

test.each([
  [
    'a missing permission',
    answered(403, { kind: 'Status', reason: 'Forbidden' }),
    /\(ApiError\)\. Ask .*drover-viewer/,
  ],
  [
    'a cluster without the CRDs',
    answered(404),
    /^error: Drover is not installed in this cluster: GET \/x found no such resource type \(ApiError\)/,
  ],
  [
    'an object that is gone',
    answered(404, { kind: 'Status', reason: 'NotFound' }),
    /^error: .* \(ApiError\)\n$/,
  ],
  [
    'an expired login as the cause',
    new CommandError('ClusterUnreadable', 'any words', answered(401)),
    /\(ClusterUnreadable\)\. Log in again/,
  ],
  ['an expired login', answered(401), /\(ApiError\)\. Log in again/],
  [
    'an API server that cannot be reached',
    new TransportError('ConnectionFailed', 'refused'),
    /^error: refused \(ConnectionFailed\)\. .*address of the API server/,
  ],
  [
    'a watch that is forbidden',
    new CommandError('Forbidden', 'any words'),
    /^error: any words \(Forbidden\)\. Ask .*drover-viewer/,
  ],
  [
    'a list that is forbidden',
    new CommandError(
      'ClusterUnreadable',
      'any words',
      answered(403, { kind: 'Status', reason: 'Forbidden' }),
    ),
    /\(ClusterUnreadable\)\. Ask .*drover-viewer/,
  ],
  [
    'a text that only looks like a refusal',
    new CommandError('InvalidFile', 'a 403 b is forbidden: c'),
    /\(InvalidFile\)\n$/,
  ],
  [
    'an unknown Plan',
    notFound('plan', 'p', 'ns'),
    /^error: Plan "p" not found in namespace ns \(NotFound\)\n$/,
  ],
  ['any other error', new Error('it broke'), /^error: it broke\n$/],
])('%s', (_what, error, printed) => {
  expect(formatError(error)).toMatch(printed)
})

test('an unreachable API server may be one that is being upgraded', () => {
  expect(formatError(new TransportError('ConnectionFailed', 'refused'))).toMatch(
    /If a server is being upgraded, .*\/var\/lib\/drover\/rollback\.txt\n$/,
  )
})
