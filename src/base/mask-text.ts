/** Masks credentials in free text. Repetitions are bounded, so that no line takes long. */
import { stripVTControlCharacters } from 'node:util'

export const MASK = '***'

const SENSITIVE =
  'pass(?:word|wd|phrase)?(?![a-z])|pwd|token|secret|credential|signature|cookie|auth(?:orization)?(?![a-z])|(?:api|access|private|[_-])key'
const SENSITIVE_NAME = new RegExp(SENSITIVE, 'i')

export const isSensitiveName = (name: string): boolean => SENSITIVE_NAME.test(name)

/** In a line of JSON, quotes are escaped. */
const VALUE = String.raw`\\"[^"\n]*"|"(?:\\.|[^"\\\n])*"|'[^'\n]*'|\S+`

/** Each keeps its first group, and masks the rest. */
const PATTERNS = [
  /(-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----)[\s\S]*?(?=-----END|$)/g,
  // A command as `sh -x` prints it, with its variables expanded.
  /^(\++ [\w./[-]*[ =]).*/gm,
  /((?:authorization|cookie)\\?"?[:=] ?).*/gi,
  /(\b(?:Bearer|Basic) )[\w.~+/=-]{8,}/g,
  new RegExp(String.raw`((?:${SENSITIVE})[\w-]{0,30}\\?["']? ?[:=][ \t]{0,20})(?:${VALUE})`, 'gi'),
  new RegExp(String.raw`(--[\w-]{0,30}(?:${SENSITIVE})[\w-]{0,30}(?: |\\?", ?))(?:${VALUE})`, 'gi'),
  /((?: -u| --user)[ =])[^\s:]+:\S+/g,
  // Join tokens of RKE2 and K3s, bootstrap tokens, JWTs, and the keys of well-known services.
  /(\bK10)[0-9a-f]{6,64}::\S+/g,
  /(\b[a-z0-9]{6}\.)(?=[a-z]*\d)[a-z0-9]{16}\b/g,
  /(\b(?:eyJ|AKIA|gh[pousr]_|github_pat_|glpat-|xox[a-z]-))[\w.-]{10,}/g,
]

const AFTER_SCHEME = /(?<=[a-z\d]:\/\/)[^\s"]+/gi

/** The path of any other URL may be the secret of a webhook. */
const PUBLIC_PATH =
  /^\/(?:$|v1-release\/channels|api\/v1\/(?:nodes|namespaces|pods)|apis\/|readyz|healthz|cacerts)/

function maskAddress(address: string): string {
  // A password that is not escaped may contain any of `/?#@`. So may a query, which hides the host.
  const user = address.slice(0, address.lastIndexOf('@') + 1)
  if (/[/?#]/.test(user)) return MASK
  const [, host = '', path = '', query = ''] =
    /^([^/?#]*)([^?#]*)(.*)$/.exec(address.slice(user.length)) ?? []
  const shownPath = path === '' || PUBLIC_PATH.test(path) ? path : `/${MASK}`
  return [user && `${MASK}@`, host, shownPath, query && `?${MASK}`].join('')
}

/** Hashes and names have no capitals, and the names of fields have few digits. */
const looksRandom = (word: string): boolean =>
  [/[a-z]/g, /[A-Z]/g, /\d/g].every((kind) => (word.match(kind)?.length ?? 0) >= 3)

/** @param secrets values that are masked wherever they occur */
export function createTextMask(secrets: Iterable<string>): (text: string) => string {
  const longestFirst = [...new Set([...secrets].flatMap(spellingsOf))].toSorted(
    (a, b) => b.length - a.length,
  )
  // A value such as "token" or "https" is masked last, because the patterns look for such words.
  const isWord = (secret: string): boolean => /^[a-z]{1,13}$/i.test(secret)
  const words = longestFirst.filter(isWord)
  const others = longestFirst.filter((secret) => !isWord(secret))
  return (raw) => {
    let text = stripVTControlCharacters(raw)
    for (const secret of others) text = text.replaceAll(secret, MASK)
    text = text.replace(AFTER_SCHEME, maskAddress)
    for (const pattern of PATTERNS) text = text.replace(pattern, `$1${MASK}`)
    for (const word of words) text = text.replaceAll(word, MASK)
    return text.replace(/[A-Za-z\d+/_]{32,}/g, (word) => (looksRandom(word) ? MASK : word))
  }
}

const spellingsOf = (secret: string): string[] => [
  secret,
  JSON.stringify(secret).slice(1, -1),
  encodeURIComponent(Buffer.from(secret).toString()),
  Buffer.from(secret).toString('base64').replace(/=+$/, ''),
]
