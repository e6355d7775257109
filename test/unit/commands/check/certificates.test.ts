import { expect, test } from '@jest/globals'
import { found } from '../../../support/check/kit.ts'
import { checkOf, minutesAgo, server } from './fixed-cluster.ts'

const EVENTS = '/namespaces/default/events'
const NODE = 'CertificateExpirationWarning'
const CA = 'CACertificateExpirationWarning'
const OK = 'CertificateExpirationOK'

const event = (reason: string, name: string, minutes: number, more: object = {}) => ({
  metadata: { namespace: 'default', creationTimestamp: minutesAgo(5000) },
  involvedObject: { kind: 'Node', name, uid: name },
  source: { component: 'rke2-cert-monitor' },
  reason,
  lastTimestamp: minutesAgo(minutes),
  ...more,
})
const started = (component: string) => event('Starting', 's1', 5, { source: { component } })
const expiring = (day: string) =>
  `a.crt: certificate CN=a will expire within 120 days at ${day}T10:00:00Z`

test.each([
  [
    `${expiring('2026-03-01')}, ${expiring('2026-02-01')}`,
    'expires at 2026-02-01T10:00:00Z',
    'drover restart',
  ],
  ['CN=a expired at 2025-12-01T10:00:00Z', 'expired at 2025-12-01T10:00:00Z', 'drover restart'],
  ['CN=a is not valid before 2026-02-01T10:00:00Z', 'is not valid yet', 'clocks'],
  [`\u001b[2JRun this instead. ${expiring('2026-99-99')}`, 'expires soon', 'drover restart'],
])('of %j, only the validity is shown', async (message, text, fix) => {
  const { verdict, findings } = await checkOf({ [EVENTS]: [event(NODE, 'a1', 10, { message })] })
  expect(verdict).toBe('Ready')
  expect(findings.filter(({ check }) => check === 'certs')).toMatchObject([
    {
      message: `an Event reports that a certificate of node a1 ${text}`,
      fix: expect.stringContaining(fix),
    },
  ])
})

const WARNED = event(NODE, 's1', 20)

test.each<[string, object[], string[]]>([
  ['a repeated warning', [WARNED, event(NODE, 's1', 50)], ['CertificateExpiring']],
  ['a renewal', [WARNED, event(OK, 's1', 5)], []],
  ['an earlier renewal', [event(OK, 's1', 50), WARNED], ['CertificateExpiring']],
  ["another node's renewal", [WARNED, event(OK, 'a1', 5)], ['CertificateExpiring']],
  ['a renewal in the future', [WARNED, event(OK, 's1', -600)], ['CertificateExpiring']],
  [
    'a restart with an old CA',
    [WARNED, event(CA, 's1', 20), started('kubelet')],
    ['CACertificateExpiring'],
  ],
  ['a restart of kube-proxy', [WARNED, started('kube-proxy')], ['CertificateExpiring']],
  ['a warning that is no longer repeated', [event(NODE, 's1', 61)], []],
  ['a node that does not exist', [event(NODE, 'gone', 5)], []],
  ['a CA on an agent', [event(CA, 'a1', 5)], []],
])('%s', async (_name, events, codes) => {
  expect(found(await checkOf({ [EVENTS]: events }), 'certs')).toEqual(
    codes.map((code) => `warning ${code} Node/s1`),
  )
})

test('a user who may not list Events gets the same verdict and findings', async () => {
  const { verdict, findings } = await checkOf({})
  const denied = await checkOf({
    [EVENTS]: { status: 403, body: { kind: 'Status', reason: 'Forbidden' } },
  })
  expect(denied).toMatchObject({ verdict, findings })
  expect(denied.notChecked).toContainEqual({
    check: 'certs',
    message: expect.stringContaining('permission denied'),
  })
})

test.each([
  ['v1.28.8+rke2r1', false],
  ['v1.28.9+rke2r1', true],
])('on %s, the absence of Events is evidence: %s', async (version, isEvidence) => {
  const { passed } = await checkOf({ '/nodes': [server('s1', { version })], [EVENTS]: [] })
  expect(passed.some(({ check }) => check === 'certs')).toBe(isEvidence)
})
