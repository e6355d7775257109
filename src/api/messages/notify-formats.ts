/** The body of a notification in each format. Text from the cluster never becomes markup. */
import type { JsonObject } from '../../base/json.ts'
import type { NotifyFormat, NotifyMessage } from '../policy/notify.ts'
import type { Summary } from './notify-summary.ts'

export function bodyOf(format: NotifyFormat, message: NotifyMessage, summary: Summary): JsonObject {
  switch (format) {
    case 'Generic':
      return message
    case 'Teams':
      return teamsBody(paragraphsOf(summary))
    case 'GoogleChat':
      return googleChatBody(paragraphsOf(summary))
  }
}

/** The field `text` of the generic body. */
export function slackText({ lines, prefix = '', run }: Summary): string {
  const command = run === undefined ? [] : [`${run[0]}: \`${run[1]}\``]
  const shown = lines.map((line) => withoutMarkupAfter(prefix, line))
  return escapeHTML([...shown, ...command].join('\n'))
}

/** Emphasis, code, emoji, URLs, and the links and mentions of programs that read Markdown. */
const MARKUP = /[*~`]|\b_|\B@|\]\(|:\/\/|\B:[\w+-]+:/

/**
 * Slack has no escape for these characters, but ignores them in a code span. A backtick would end
 * the span, so it becomes a similar character that means nothing to a shell.
 */
const withoutMarkup = (line: string): string =>
  MARKUP.test(line) ? `\`${line.replaceAll('`', '\u02cb')}\`` : line

/** Receivers route by the prefix, so it stays outside the code span unless it is markup itself. */
function withoutMarkupAfter(prefix: string, line: string): string {
  if (!line.startsWith(prefix) || MARKUP.test(prefix)) return withoutMarkup(line)
  return prefix + withoutMarkup(line.slice(prefix.length))
}

/** Also what Slack requires, where `<!channel>` is a mention and `<URL|text>` a link. */
const escapeHTML = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')

interface Paragraph {
  readonly kind: 'text' | 'command'
  readonly text: string
}

/** A command has a paragraph to itself, so that it can be copied. */
const paragraphsOf = ({ lines, run, otherwise }: Summary): readonly Paragraph[] => [
  ...lines.map((text): Paragraph => ({ kind: 'text', text })),
  ...(run === undefined ? [] : suggest(run[0], run[1])),
  ...(otherwise === undefined ? [] : suggest(`Alternative: ${otherwise[0]}`, otherwise[1])),
]

const suggest = (what: string, command: string): readonly Paragraph[] => [
  { kind: 'text', text: `${what}:` },
  { kind: 'command', text: command },
]

/**
 * An Adaptive Card for a Workflows webhook. Unlike a TextBlock, a TextRun has no Markdown, and a
 * mention would need an entry in `msteams.entities`. Sources: learn.microsoft.com/connectors/teams,
 * and TextRun in the npm package adaptivecards.
 */
function teamsBody(paragraphs: readonly Paragraph[]): JsonObject {
  const body = paragraphs.map(({ kind, text }) => ({
    type: 'RichTextBlock',
    inlines: [
      {
        type: 'TextRun',
        // A TextRun still evaluates {{DATE()}} and {{TIME()}}.
        text: text.replace(/\{(?=\{)/g, '{ '),
        ...(kind === 'command' ? { fontType: 'Monospace' } : {}),
      },
    ],
  }))
  const content = {
    $schema: 'http://adaptivecards.io/schemas/adaptive-card.json',
    type: 'AdaptiveCard',
    version: '1.2',
    body,
  }
  return {
    type: 'message',
    attachments: [
      { contentType: 'application/vnd.microsoft.card.adaptive', contentUrl: null, content },
    ],
  }
}

/**
 * A card, because its paragraphs are HTML, which can be escaped. The field `text` has no documented
 * escape for `<users/all>`. Google Chat rejects unknown fields. Sources:
 * developers.google.com/workspace/chat/format-messages, and the npm package @googleapis/chat.
 */
function googleChatBody(paragraphs: readonly Paragraph[]): JsonObject {
  const widgets = paragraphs.map(({ text }) => ({ textParagraph: { text: escapeHTML(text) } }))
  return {
    // Plain text for a phone's notification, where an entity would not be decoded.
    fallbackText: (paragraphs[0]?.text ?? '').replaceAll('<', '‹').replaceAll('>', '›'),
    cardsV2: [{ cardId: 'drover', card: { sections: [{ widgets }] } }],
  }
}
