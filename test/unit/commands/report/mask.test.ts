import { expect, test } from '@jest/globals'
import { createTextMask } from '../../../../src/base/mask-text.ts'
import { maskFields } from '../../../../src/commands/report/bundle/mask-fields.ts'
import { secretPartsOf } from '../../../../src/commands/report/bundle/secret-values.ts'
import { fitSection, lastLinesThatFit } from '../../../../src/commands/report/bundle/size.ts'

const mask = createTextMask([])

test.each([
  'GET https://hunter2@example.com/',
  'GET https://me:a/b?hunter2@example.com/x',
  'GET https://example.com/v1-release/channels/stable?x=hunter2',
  'GET https://example.com/?user=a@b&x=hunter2',
  'POST https://chat.example/api/webhooks/1/hunter2',
  '--datastore-endpoint=mysql://root:hunter2@tcp(db:3306)/k3s',
  'Authorization: Token hunter2',
  'X-Api-Key: hunter2',
  'sent Bearer hunter2hunter2',
  'RKE2_TOKEN=hunter2',
  '\u001b[36mtoken\u001b[0m=hunter2',
  'password: "my hunter2"',
  JSON.stringify({ err: JSON.stringify({ clientSecret: 'my hunter2' }) }),
  'rke2 server --etcd-s3-secret-key hunter2',
  '["--agent-token","hunter2"]',
  'curl -u me:hunter2',
  'ok\n++ echo hunter2',
  `joining with K10${'a'.repeat(64)}::server:hunter2`,
  'joining with abcdef.hunter2hunter2ab',
  'got eyJhbGciOiJub25lIn0.hunter2.x',
  '-----BEGIN EC PRIVATE KEY-----\nhunter2\n-----END EC PRIVATE KEY-----',
  'MHcCAQEEIhunter2x9Zq7LmN4pRsT8vWxYz01',
])('masks %j', (text) => {
  expect(mask(text)).not.toContain('hunter2')
})

test.each([
  'https://update.rke2.io/v1-release/channels/stable',
  `rancher/rke2-upgrade:v1.33.4-rke2r1@sha256:${'0a'.repeat(32)}`,
  'kube-apiserver did not start: unknown flag --foo',
  'checks passed: 3',
  '/var/lib/rancher/rke2/server/db/snapshots/drover-server-1-1767225602',
])('keeps %j', (text) => {
  expect(mask(text)).toBe(text)
})

test("a Secret's value is masked in parts and in other encodings", () => {
  const value = 'user: me\npassword: a&b\\c\n'
  const encoded = Buffer.from('a&b\\c').toString('base64url')
  const text = `a&b\\c a%26b%5Cc a&b\\\\c ${encoded}`
  expect(createTextMask(secretPartsOf(value, true))(text)).toBe('*** *** *** ***')
})

test('a section and a log are bounded, and keep what matters most', () => {
  const missing: string[] = []
  const large = 'x'.repeat(600_000)
  expect(fitSection('plans', [large, `${large}y`, 'z'], missing)).toEqual([large, 'z'])
  expect(missing).toEqual(['left out 1 of 3 entries of plans, to limit the size'])
  const lines = lastLinesThatFit(`${`${'x'.repeat(9000)}\n`.repeat(100)}the end\n`)
  expect(lines.join('').length).toBeLessThan(256 * 1024)
  expect(lines.at(-1)).toBe('the end')
})

test.each(['headers', 'args'])('deeply nested %s in a node record are masked', (key) => {
  const record = `{"${key}":${'['.repeat(100_000)}"hunter2"${']'.repeat(100_000)}}`
  const node = { name: 'agent-1', annotations: { 'drover.io/node-upgrade': record } }

  const text = JSON.stringify(maskFields(node, () => undefined))

  expect([text.includes('agent-1'), text.includes('hunter2')]).toEqual([true, false])
})
