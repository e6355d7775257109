/** Finds the flags that the running release reads, and that the next one will silently ignore. */
import type { Version } from '../../api/releases/version.ts'
import { readServiceArguments, strayWordRule } from '../../base/service-arguments.ts'
import { upToFive } from '../../base/text.ts'
import type { Service } from '../find/find-service.ts'
import { Refusal } from '../refusal.ts'
import { quotableName } from './start-check.ts'

/** Without one of these, the service starts on other data, and a server founds an empty cluster. */
const DATA_FLAGS = ['data-dir', 'datastore-endpoint']

function droppedFlags({ args = [], configuration, role }: Service, to: Version): string[] {
  const before = readServiceArguments(args, configuration.sources.strayWords).flags
  const after = readServiceArguments(args, strayWordRule(to, role)).flags
  const names = new Set(before.slice(after.length).map(({ name }) => name))
  return [...names].filter((name) => name !== 'config')
}

/** Does not quote the stray word, which may be a secret. */
function droppedText(names: readonly string[], to: Version): string {
  const flags = upToFive(names.map((name) => `--${quotableName(name)}`))
  return `${to.text} ignores ${flags}, because an earlier word in the service's arguments belongs to no flag; remove that word, or give it its own flag`
}

export function droppedFlagsWarning(service: Service, to: Version): string | undefined {
  const names = droppedFlags(service, to)
  return names.length === 0 ? undefined : droppedText(names, to)
}

/** @throws Refusal `InvalidConfiguration` */
export function requireDataFlagsKept(service: Service, to: Version): void {
  const names = droppedFlags(service, to).filter((name) => DATA_FLAGS.includes(name))
  if (names.length > 0)
    throw new Refusal(
      'InvalidConfiguration',
      `${droppedText(names, to)}, then restart the service and retry`,
    )
}
