/** Malformed stored values that nearly fill an object's annotations, by what they claim to be. */

const BYTES = 250_000

function repeated(item: (index: number) => string, most = BYTES): string {
  const items: string[] = []
  for (let bytes = 0; bytes < BYTES && items.length < most; ) {
    const text = item(items.length)
    items.push(text)
    bytes += text.length + 1
  }
  return items.join()
}

const listOf = (item: string, most?: number): string => `[${repeated(() => item, most)}]`
const mapOf = (value: string, most?: number): string =>
  `{${repeated((index) => `"k${index}":${value}`, most)}}`

const NESTED = '['.repeat(BYTES / 2) + ']'.repeat(BYTES / 2)
const TOO_DEEP = /^nested more than 32 levels deep$/
const TOO_MANY = /^more than 16384 objects and lists$/

export type MalformedValue = readonly [shape: string, error: RegExp, text: string]

/** @param head the members that a valid value needs */
function valuesWith(head: string, members: readonly MalformedValue[]): MalformedValue[] {
  const ofAnyValue: MalformedValue[] = [
    ['deep nesting in an unknown key', TOO_DEEP, `"later":${NESTED}`],
    ['many objects in an unknown key', TOO_MANY, `"later":${listOf('{}')}`],
    ['an unfinished string', /^invalid JSON$/, `"later":"${'x'.repeat(BYTES)}`],
  ]
  return [...members, ...ofAnyValue].map(([shape, error, text]) => [
    shape,
    error,
    `{${head},${text}}`,
  ])
}

export const malformedValues = (uid: string) => ({
  record: valuesWith(`"v":1,"nodeUID":"${uid}"`, [
    ['many empty entries', /^past\.k0\.hash: /, `"past":${mapOf('{}', 16_000)}`],
    ['many numbers for entries', /^blocked\.k0: /, `"blocked":${mapOf('0')}`],
    ['many items that fail a pattern', /^detached\[0\]: /, `"detached":${listOf('""')}`],
    ['too many valid items', /^detached: .*1000/, `"detached":${listOf('"Deployment/a/b"')}`],
    ['a long key', /^past\. x+…: /, `"past":{"\\n${'x'.repeat(BYTES)}":{}}`],
    ['many sparse objects', /^past: /, `"past":${listOf('{"34":0}', 16_000)}`],
  ]),
  state: valuesWith('"v":1', [
    ['many bad items', /^adopt\[0\]: /, `"adopt":${listOf('0')}`],
    ['a bad last item', /^adopt\[\d{5}\]: /, `"adopt":[${repeated(() => '""')},0]`],
    ['many bad keys', /^shortfalls\.k0: /, `"shortfalls":${mapOf('0')}`],
    [
      'many bad items in a union',
      /^images\.postponed\[0\]: /,
      `"images":{"id":"","postponed":${listOf('0')}}`,
    ],
    [
      'many unions, and a missing key',
      /^health\.target: /,
      `"health":{"baseline":${mapOf('"all"')}}`,
    ],
  ]),
  history: valuesWith(`"v":1,"planUID":"${uid}"`, [
    ['many empty rollouts', /^rollouts\[0\]\.id: /, `"rollouts":${listOf('{}', 16_000)}`],
    ['even more empty rollouts', TOO_MANY, `"rollouts":${listOf('{}')}`],
  ]),
  restart: valuesWith('"v":1', [['many bad items', /^nodes\[0\]: /, `"nodes":${listOf('0')}`]]),
})
