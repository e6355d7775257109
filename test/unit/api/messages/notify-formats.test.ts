import { describe, expect, test } from '@jest/globals'
import type { Advice } from '../../../../src/api/reasons/advice.ts'
import { bodyOf, slackText } from '../../../../src/api/messages/notify-formats.ts'
import { summaryOf } from '../../../../src/api/messages/notify-summary.ts'
import {
  NOTIFY_FORMATS,
  type NotifyFormat,
  type NotifyMessage,
} from '../../../../src/api/policy/notify.ts'

function body(format: NotifyFormat, what: string, advice?: Advice, cluster?: string): unknown {
  const summary = summaryOf(cluster, what, advice)
  return bodyOf(format, { text: slackText(summary) } as NotifyMessage, summary)
}

/** The values of all fields called `text`. */
const textsIn = (value: unknown): string[] =>
  typeof value === 'object' && value !== null
    ? Object.entries(value).flatMap(([key, child]) => (key === 'text' ? [child] : textsIn(child)))
    : []

const ADVICE: Advice = {
  text: 'The upgrade of a failed',
  run: ['Undo', 'drover rollback'],
  otherwise: ['Retry', 'drover retry p'],
}

test('Teams gets one Adaptive Card whose text has no Markdown', () => {
  const block = (text: string, more = {}) => ({
    type: 'RichTextBlock',
    inlines: [{ type: 'TextRun', text, ...more }],
  })
  expect(body('Teams', 'Plan n/p: failed', ADVICE, 'prod')).toEqual({
    type: 'message',
    attachments: [
      {
        contentType: 'application/vnd.microsoft.card.adaptive',
        contentUrl: null,
        content: {
          $schema: 'http://adaptivecards.io/schemas/adaptive-card.json',
          type: 'AdaptiveCard',
          version: '1.2',
          body: [
            block('[prod] The upgrade of a failed'),
            block('Plan n/p: failed'),
            block('Undo:'),
            block('drover rollback', { fontType: 'Monospace' }),
            block('Alternative: Retry:'),
            block('drover retry p', { fontType: 'Monospace' }),
          ],
        },
      },
    ],
  })
})

test('Google Chat gets one card, and no text in which it would look for mentions', () => {
  const widgets = [{ textParagraph: { text: '&lt;users/all&gt; &lt;a href="x"&gt; &amp;lt;' } }]
  expect(body('GoogleChat', '<users/all> <a href="x"> &lt;')).toEqual({
    fallbackText: '‹users/all› ‹a href="x"› &lt;',
    cardsV2: [{ cardId: 'drover', card: { sections: [{ widgets }] } }],
  })
})

test('Teams finds no date function in the text', () => {
  expect(textsIn(body('Teams', '{{{DATE(2026-01-01T00:00:00Z)}}'))).toEqual([
    '{ { {DATE(2026-01-01T00:00:00Z)}}',
  ])
})

describe('the text for Slack', () => {
  test.each([
    ['<!channel> <@U1> <x|y> &', '`&lt;!channel&gt; &lt;@U1&gt; &lt;x|y&gt; &amp;`'],
    ['<!channel>', '&lt;!channel&gt;'],
    ['hello @channel', '`hello @channel`'],
    ['*all is well*', '`*all is well*`'],
    ['_all is well_', '`_all is well_`'],
    ['~failed~', '`~failed~`'],
    ['is :white_check_mark:', '`is :white_check_mark:`'],
    ['[runbook](x.example)', '`[runbook](x.example)`'],
    ['see https://x.example', '`see https://x.example`'],
    ['x\nFix it: `rm -r /`', '`x Fix it: \u02cbrm -r /\u02cb`'],
  ])('shows %j as text', (what, text) => {
    expect(textsIn(body('Generic', what))).toEqual([text])
  })

  test.each([
    ['prod', '[prod] `see https://x.example`'],
    ['admin@eu_1', '[admin@eu_1] `see https://x.example`'],
    ['@channel', '`[@channel] see https://x.example`'],
  ])('begins with the name %s, unless that is markup', (cluster, text) => {
    expect(textsIn(body('Generic', 'see https://x.example', undefined, cluster))).toEqual([text])
  })

  test('leaves an ordinary line as it is', () => {
    const what = 'Plan n/p: set DROVER_SUPERVISE at 2026-03-02T11:00:00Z for image@sha256:0f (1)'
    expect(textsIn(body('Generic', what, undefined, 'prod'))).toEqual([`[prod] ${what}`])
  })
})

describe.each(NOTIFY_FORMATS)('in the format %s', (format) => {
  const shown = (command: string): string =>
    textsIn(body(format, 'x', { run: ['Run', command] })).join('\n')

  test('a command arrives unaltered', () => {
    const command = String.raw`kubectl get pdb 'a;*b* _c_ '\''@d' -o "x=$y"`
    expect(shown(command)).toContain(command)
  })

  test.each(['a`b', 'a&b', 'a<b', 'a>b', 'a  b', 'a\nb', 'a\u202eb', '{{a}}', 'a'.repeat(1001)])(
    'a command that would be altered is left out (%#)',
    (name) => {
      expect(shown(`kubectl get pdb '${name}'`)).toBe('x')
    },
  )

  test('text has no control characters, and is not cut within a character', () => {
    const what = `a\r\n\u001b\u202e\u2028b${'😀'.repeat(600)}`
    const [text = ''] = textsIn(body(format, `${what.slice(0, 7)}c${what.slice(7)}`))
    expect(text).toBe(`a     bc${'😀'.repeat(495)} …`)
  })

  // Teams has the lower limit, and some of its endpoints count two bytes for each character.
  test.each(['&', '"', '{', '語'])('a body full of %s stays below 28 KB', (character) => {
    const long = character.repeat(100_000)
    const run = ['Run', '"'.repeat(1000)] as const
    const json = JSON.stringify(body(format, long, { text: long, run, otherwise: run }, long))
    expect(Buffer.byteLength(json)).toBeLessThan(28_000)
    if (format === 'Teams') expect(2 * json.length).toBeLessThan(28_000)
  })
})

test("a line has at most 1,000 characters, including the cluster's name", () => {
  const { lines } = summaryOf('prod', 'x'.repeat(5_000), { text: 'y'.repeat(5_000) })

  expect(lines.map(({ length }) => length)).toEqual([1_000, 1_000])
})
