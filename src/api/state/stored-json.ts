/** Reads the JSON that Drover stores in an annotation. */
import * as z from 'zod'

type ParsedJson<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly error: string }

export function parseStoredJson<T>(text: string, schema: z.ZodType<T>): ParsedJson<T> {
  let raw: unknown
  try {
    raw = JSON.parse(text)
  } catch {
    return { ok: false, error: 'invalid JSON' }
  }
  const parsed = schema.safeParse(raw)
  if (parsed.success) return { ok: true, value: parsed.data }
  return { ok: false, error: z.prettifyError(parsed.error).replaceAll('\n', ' ') }
}
