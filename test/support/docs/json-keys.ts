/** Key paths such as `.plans[].name`, from a JSON value and from the tables in docs/reference/json.md. */
import { readFileSync } from 'node:fs'
import { captures, jsonKeys } from '../../compatibility/surface/text.ts'

const sorted = (keys: readonly string[]): string[] => [...new Set(keys)].toSorted()

export const keysOf = (value: unknown): string[] =>
  sorted(jsonKeys(value).map((key) => key.replace(/ \(\w+\)$/, '')))

export function documentedKeys(command: string): string[] {
  const [, rest = ''] = readFileSync('docs/reference/json.md', 'utf8').split(
    `## \`${command} -o json\`\n`,
  )
  const [section = ''] = rest.split('\n#')
  const names = (cell: string) => captures(cell, /`([^`]+)`/g).map((name) => `.${name}`)
  const keys: string[] = []
  let objects: string[] = []
  for (const [, first = '', second = ''] of section.matchAll(/^\|([^|]*)\|([^|]*)\|/gm)) {
    if (first.trim() !== '') objects = first.trim() === 'top level' ? [''] : names(first)
    for (const object of objects) {
      if (object !== '') keys.push(object.replace(/\[\]$/, ''))
      keys.push(...names(second).map((key) => object + key))
    }
  }
  return sorted(keys)
}
