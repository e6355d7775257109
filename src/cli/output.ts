/** Prints a command's result as text, JSON or YAML. */
import { escapeControlCharacters } from '../base/plain-text.ts'
import { type CommandLine, invalidValue } from './command-line.ts'
import { writeStyledLines } from './terminal/write-lines.ts'

export type OutputFormat = 'text' | 'json' | 'yaml'

/** The exit code of a command that ran, and found a rollout or a cluster in trouble. */
export const EXIT_TROUBLE = 3

/** @throws UsageError when `--output` names another format */
export function outputFormat({ values: { output } }: CommandLine): OutputFormat {
  if (output === undefined) return 'text'
  // kubectl ignores the case too.
  const format = output.toLowerCase()
  if (format === 'json' || format === 'yaml') return format
  throw invalidValue('output', output, 'json or yaml')
}

/**
 * Other commands exit on a broken pipe, as in `drover status | head`. One that changes something
 * must not stop halfway because of that.
 */
export function continueWithoutReader(): void {
  for (const stream of [process.stdout, process.stderr])
    stream.removeAllListeners('error').on('error', () => undefined)
}

export function printLines(lines: readonly string[]): void {
  writeStyledLines(process.stdout, lines)
}

/** Prints `data` in a structured format, or the lines of `text`. */
export async function printResult(
  format: OutputFormat,
  data: unknown,
  text: () => readonly string[],
): Promise<void> {
  if (format === 'text') printLines(text())
  else process.stdout.write(await serialize(format, data))
}

/** In a watch: prints the data as one line or document, unless only its time has changed. */
export async function printChange(
  format: 'json' | 'yaml',
  data: object,
  previous?: object,
): Promise<void> {
  if (JSON.stringify({ ...data, now: '' }) === JSON.stringify({ ...previous, now: '' })) return
  process.stdout.write(
    format === 'json'
      ? `${escapeControlCharacters(JSON.stringify(data), format)}\n`
      : `---\n${await serialize(format, data)}`,
  )
}

/** The YAML reads the same in YAML 1.1, where kubectl takes a bare `no` for a boolean. */
export async function serialize(format: 'json' | 'yaml', data: unknown): Promise<string> {
  if (format === 'json')
    return `${escapeControlCharacters(JSON.stringify(data, undefined, 2), format)}\n`
  // In the bundle, a CommonJS package that is loaded this way has only a default export.
  const { Document, visit } = (await import('yaml')).default
  const document = new Document(data, { compat: 'yaml-1.1', aliasDuplicateObjects: false })
  visit(document, {
    Scalar(_, scalar) {
      const { value } = scalar
      if (typeof value === 'string' && escapeControlCharacters(value, format) !== value)
        scalar.type = 'QUOTE_DOUBLE'
    },
  })
  return escapeControlCharacters(document.toString({ lineWidth: 0 }), format)
}

/** In a form that `kubectl apply` reads. */
export async function serializeObjects(
  format: 'json' | 'yaml',
  items: readonly object[],
): Promise<string> {
  const documents = format === 'yaml' ? items : [{ apiVersion: 'v1', kind: 'List', items }]
  return (await Promise.all(documents.map((document) => serialize(format, document)))).join('---\n')
}
