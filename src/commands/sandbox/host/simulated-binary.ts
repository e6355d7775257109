/** The file of a release of RKE2 or K3s on a machine in memory. */
import type { RunResult } from '../../../payload/machine/host.ts'

export interface BinaryFacts {
  readonly architecture?: 'amd64' | 'arm64'
  readonly version: string
  /** K3s: hash of the program that it unpacks. */
  readonly carries?: string
  /** K3s: the day on which it was built. */
  readonly built?: string
}

const MACHINE_CODES = { amd64: 62, arm64: 183 }

/** An ELF header, then the facts as JSON, then what the real linker adds. */
export function simulatedBinary(
  { architecture = 'amd64', ...rest }: BinaryFacts,
  images: readonly string[],
): string {
  const machineCode = String.fromCharCode(MACHINE_CODES[architecture])
  const header = `\x7fELF\x02\x01\x01${'\0'.repeat(9)}\x02\0${machineCode}\0`
  const archive = rest.carries ? `embed/${rest.carries}.tar.zst` : ''
  return header + JSON.stringify(rest) + archive + images.map((image) => `${image}\0`).join('')
}

export function factsInBinary(data = ''): BinaryFacts | undefined {
  const match = /\{.*?\}/.exec(data)
  return match === null || !data.startsWith('\x7fELF')
    ? undefined
    : (JSON.parse(match[0]) as BinaryFacts)
}

export function runSimulatedBinary(
  data: string | undefined,
  name: string,
  args: readonly string[],
): RunResult {
  const about = factsInBinary(data)
  if (about === undefined) return { code: undefined, stdout: '', stderr: 'cannot be run' }
  if (name === 'kubectl' && args[0] === 'version') {
    const stdout = `clientVersion:\n  buildDate: "${about.built ?? '2025-07-16'}T10:00:00Z"\n`
    return { code: 0, stdout, stderr: '' }
  }
  return {
    code: 0,
    stdout: `${name} version ${about.version} (0123abc)\ngo version go1.24.6\n`,
    stderr: '',
  }
}
