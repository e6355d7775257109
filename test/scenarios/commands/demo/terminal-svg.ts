/**
 * Draws a terminal as SVG. The picture has its own dark ground, because an SVG in a page on GitHub
 * cannot know the page's colours.
 */

const FONT =
  'ui-monospace, SFMono-Regular, Menlo, Consolas, "DejaVu Sans Mono", "Liberation Mono", monospace'
const FONT_SIZE = 14
/** About the width of these fonts. */
const COLUMN = 8.5
const LINE = 20
const MARGIN = 18
const BAR = 34

/** By the number in the escape sequence. All have a contrast of 4.5 or more on the ground. */
const STYLES: Readonly<Record<string, string>> = {
  1: 'fill:#fff;font-weight:bold',
  2: 'fill:#9aa5b1',
  31: 'fill:#ff9c94',
  32: 'fill:#57c478',
  33: 'fill:#ffc65c',
  36: 'fill:#6cb6ff',
}

/**
 * Takes lines whose only escape sequences are those of a style and its end. The description is for
 * those who cannot see the picture.
 */
export function terminalSvg(lines: readonly string[], title: string, description: string): string {
  const columns = Math.max(...lines.map((line) => plain(line).length))
  const width = Math.ceil(columns * COLUMN) + 2 * MARGIN
  const height = BAR + lines.length * LINE + 2 * MARGIN - (LINE - FONT_SIZE)
  const rows = lines.flatMap((line, index) =>
    line === ''
      ? []
      : [`<text y="${BAR + MARGIN + FONT_SIZE - 3 + index * LINE}">${words(line)}</text>`],
  )
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img" aria-labelledby="title desc">`,
    `<title id="title">${escape(title)}</title>`,
    `<desc id="desc">${escape(description)}</desc>`,
    `<style>text{font:${FONT_SIZE}px ${FONT};fill:#e8edf2}${Object.entries(STYLES)
      .map(([number, style]) => `.s${number}{${style}}`)
      .join('')}</style>`,
    `<rect x=".5" y=".5" width="${width - 1}" height="${height - 1}" rx="8" fill="#161b22" stroke="#4b5661"/>`,
    `<path d="M1 ${BAR}.5H${width - 1}" stroke="#4b5661"/>`,
    `<text x="${MARGIN}" y="22" class="s2">$ ${escape(title)}</text>`,
    ...rows,
    '</svg>',
    '',
  ].join('\n')
}

/** Text of one style, or of none. */
const RUN = /\p{Cc}\[(\d+)m(.*?)\p{Cc}\[0m|[^\p{Cc}]+/gu

const plain = (line: string) => line.replace(RUN, (text, _, styled?: string) => styled ?? text)
const escape = (text: string) =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
const wide = (columns: number) => Math.round(columns * COLUMN * 10) / 10

/**
 * Words stand at their column and are as wide as their columns, whatever font a sign comes from and
 * however spaces are treated.
 */
function words(line: string): string {
  let column = 0
  return Array.from(line.matchAll(RUN), ([all, style, styled = all]) => {
    const start = column
    column += styled.length
    const kind = style === undefined ? '' : ` class="s${style}"`
    return Array.from(
      styled.matchAll(/\S+(?: \S+)*/g),
      ({ 0: text, index }) =>
        `<tspan x="${MARGIN + wide(start + index)}" textLength="${wide(text.length)}"${kind}>${escape(text)}</tspan>`,
    ).join('')
  }).join('')
}
