import { test } from '@jest/globals'
import { COMMANDS } from '../../support/cli/commands.ts'
import { expectGeneratedText } from '../../support/docs/generated.ts'

const sortedOnce = (names: readonly string[]) => [...new Set(names)].toSorted()

test('the plugin script lists the flags of the commands that work with a cluster', () => {
  const all = [...COMMANDS.values()]
    .map(({ flags }) => flags)
    .filter((flags) => flags.some(({ name }) => name === 'context'))
    .flat()
  const withValue = all
    .filter(({ value }) => value !== undefined)
    .flatMap(({ name, short, alias }) => [`--${name}`, short && `-${short}`, alias && `--${alias}`])
    .filter((spelling) => spelling !== undefined)
  const switches = all
    .flatMap(({ short }) => short ?? [])
    .filter((short) => !withValue.includes(`-${short}`))
  const rows =
    sortedOnce(withValue)
      .join(' ')
      .match(/\S.{0,95}(?= |$)/g) ?? []

  expectGeneratedText(
    'bin/kubectl-drover',
    `switches=${sortedOnce(switches).join('')}\nvalue_flags='\n  ${rows.join('\n  ')}\n'\n`,
  )
})
