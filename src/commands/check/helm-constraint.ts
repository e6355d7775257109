/** Evaluates a chart's `kubeVersion`, by translating Masterminds/semver's syntax into npm's. */
import satisfies from 'semver/functions/satisfies.js'
import validRange from 'semver/ranges/valid.js'
import type { CoreVersion } from '../../api/releases/version.ts'

const MAX_LENGTH = 200

const TERM =
  /(!=|>=|=>|<=|=<|~>|[<>=~^]?)\s*v?([\dxX*]+(?:\.[\dxX*]+){0,2})(-[\w.-]+)?(?:\+[\w.-]+)?/g

const SPELLINGS: Readonly<Record<string, string>> = { '=>': '>=', '=<': '<=', '~>': '~' }

/** No release lies between a prerelease and its own release. */
const BEFORE_RELEASE: Readonly<Record<string, string>> = { '>': '>=', '<=': '<' }

/** Undefined if the text is not a constraint. */
export function allowsVersion(
  constraint: string,
  { major, minor, patch }: CoreVersion,
): boolean | undefined {
  if (constraint.length > MAX_LENGTH) return undefined
  const version = `${major}.${minor}.${patch}`
  const alternatives = constraint
    .replaceAll(/([^\s,|]+)\s+-\s+([^\s,|]+)/g, '>=$1 <=$2')
    .split('||')
    .map((alternative) => allowsAll(alternative, version))
  return alternatives.includes(undefined) ? undefined : alternatives.includes(true)
}

function allowsAll(alternative: string, version: string): boolean | undefined {
  const terms = [...alternative.matchAll(TERM)].map(([, spelled = '', core = '', prerelease]) => {
    const operator = SPELLINGS[spelled] ?? spelled
    if (operator === '!=') return { range: core, isWanted: false }
    const isExact = prerelease !== undefined && /^\d+\.\d+\.\d+$/.test(core)
    return { range: `${(isExact && BEFORE_RELEASE[operator]) || operator}${core}`, isWanted: true }
  })
  const isValid =
    terms.length > 0 &&
    /^[\s,]*$/.test(alternative.replaceAll(TERM, '')) &&
    terms.every(({ range }) => validRange(range) !== null)
  return isValid
    ? terms.every(({ range, isWanted }) => satisfies(version, range) === isWanted)
    : undefined
}
