/** Finds what the service will read at its next start. The running process may have read less. */
import type { Service } from '../find/find-service.ts'
import { readConfiguration, resolveUnitWords, settingOf } from '../find/service-config.ts'
import type { MachineFiles } from '../machine/host.ts'
import { isOversized } from '../machine/text-limit.ts'

export interface NextStart {
  /** With the configuration that today's environment files lead to. */
  readonly service: Service
  /** The unit's arguments. Empty when a script, a specifier or an unknown variable hides them. */
  readonly args: readonly string[]
  /** What the unit's environment files set. */
  readonly variables: Readonly<Record<string, string>>
  /** `config.yaml`, whether it exists or not, and its drop-ins. Empty when its path is unknown. */
  readonly configFiles: readonly string[]
  readonly registriesFile: string
}

/** A line of an environment file that has no escapes and is not continued. */
const ASSIGNMENT = /^(\w+)=(?:"([^"\\\n]*)"|'([^'\n]*)'|([^"'\\\n]*?))[ \t\r]*$/gm
const CONFIG_FLAG = /\s(?:server|agent)\b[^]*\s(?:--config|-c)\b/

export function readNextStart(machine: MachineFiles, running: Service): NextStart {
  const { distribution, unit, binary } = running
  const { strayWords } = running.configuration.sources
  const variables = readVariables(machine, unit?.environmentFiles ?? [])
  const [program = ''] = unit?.command ?? []
  const startsBinary = program === distribution || machine.real(program) === binary
  const configuration =
    unit !== undefined && startsBinary
      ? readConfiguration(
          machine,
          distribution,
          { commands: [unit.command], strayWords, complete: true },
          { ...running.environment, ...variables },
          running.configuration.dataDir,
        )
      : running.configuration
  const service = { ...running, configuration }
  const { sources } = configuration
  const words = startsBinary ? resolveUnitWords(unit?.command ?? [], sources.environment) : []
  const isHidden = !startsBinary && scriptSelectsConfig(machine, service)
  return {
    service,
    args: words?.slice(1) ?? [],
    variables,
    configFiles: isHidden ? [] : sources.files.filter((path) => path.startsWith('/')),
    registriesFile:
      settingOf(sources, distribution, 'private-registry') ??
      `/etc/rancher/${distribution}/registries.yaml`,
  }
}

function readVariables(machine: MachineFiles, files: readonly string[]): NextStart['variables'] {
  const assignments = files.flatMap((path) => [...textOfFile(machine, path).matchAll(ASSIGNMENT)])
  return Object.fromEntries(
    assignments.map(([, name = '', double, single, plain = '']) => [
      name,
      double ?? single ?? plain.trim(),
    ]),
  )
}

function scriptSelectsConfig(machine: MachineFiles, { unit, configuration }: Service): boolean {
  if (unit === undefined || configuration.configFile !== undefined) return false
  const scripts = unit.command
    .filter((word) => /^\/\S+$/.test(word))
    // Such as the shell itself.
    .filter((path) => !isOversized(machine, path))
    .map((path) => textOfFile(machine, path))
    .filter((text) => !text.startsWith('\x7fELF'))
  return [...unit.command, ...scripts].some((text) => CONFIG_FLAG.test(text))
}

/** Empty for anything but a regular file, because reading a pipe would block. */
export const textOfFile = (machine: MachineFiles, path: string): string =>
  machine.stat(path)?.kind === 'file' ? (machine.text(path) ?? '') : ''
