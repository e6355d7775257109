import { type JsonObject, stringifyJson } from '../../../src/base/json.ts'
import { validateText } from '../../support/validate/kit.ts'

/** Returns the errors and warnings of `drover validate` for a snippet or an example. */
export const problemsOf = (objects: readonly JsonObject[]): string[] =>
  validateText(objects.map(stringifyJson).join('\n---\n')).flatMap(({ severity, message }) =>
    severity === 'note' ? [] : [message],
  )
