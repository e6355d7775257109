/** Finds the flags that the running release reads, and that the next one will silently ignore. */
import type { Version } from '../../api/releases/version.ts'
import { readServiceArguments, strayWordRule } from '../../base/service-arguments.ts'
import { upToFive } from '../../base/text.ts'
import type { Service } from '../find/find-service.ts'
import { quotableName } from './start-check.ts'

/** Does not quote the stray word, which may be a secret. */
export function droppedFlagsWarning(service: Service, to: Version): string | undefined {
  const { args = [], configuration, role } = service
  const before = readServiceArguments(args, configuration.sources.strayWords).flags
  const after = readServiceArguments(args, strayWordRule(to, role)).flags
  const dropped = before.slice(after.length).filter(({ name }) => name !== 'config')
  if (dropped.length === 0) return undefined
  const names = new Set(dropped.map(({ name }) => `--${quotableName(name)}`))
  return `${to.text} ignores ${upToFive([...names])}, because an earlier word in the service's arguments belongs to no flag; remove that word, or give it its own flag`
}
