/**
 * Container image references, by the grammar of the distribution project: their parts, and their
 * short ("familiar") form.
 */

export interface ImageReference {
  /**
   * `docker.io` if the text has no domain; empty if the first element looks like a host but is not
   * a valid one (`a_b.c/x`).
   */
  readonly domain: string
  /** Includes the `library/` that docker.io implies. */
  readonly path: string
  readonly tag?: string
  /** `sha256:…` */
  readonly digest?: string
}

const DOMAIN_PART = '(?:[a-zA-Z0-9]|[a-zA-Z0-9][a-zA-Z0-9-]*[a-zA-Z0-9])'
const DOMAIN = `(?:${DOMAIN_PART}(?:\\.${DOMAIN_PART})*|\\[[a-fA-F0-9:]+\\])(?::[0-9]+)?`
const PATH_PART = '[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*'
const TAG = '[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}'
const DIGEST = '[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,}'
const REFERENCE = new RegExp(
  `^(?:(${DOMAIN})/)?(${PATH_PART}(?:/${PATH_PART})*)(?::(${TAG}))?(?:@(${DIGEST}))?$`,
)
const TAG_ONLY = new RegExp(`^${TAG}$`)
/** Number of hex digits for each algorithm that registries use. */
const DIGEST_LENGTHS: Readonly<Record<string, number>> = { sha256: 64, sha384: 96, sha512: 128 }
const MAX_NAME = 255

/**
 * Returns undefined if the text is not a reference (upper-case path, empty parts, a bare digest,
 * …).
 */
export function parseImage(text: string): ImageReference | undefined {
  if (text.length > 4096 || /^[a-f0-9]{64}$/.test(text)) return undefined
  const match = REFERENCE.exec(withDomain(text))
  if (match === null) return undefined
  const [, domain = '', path = '', tag, digest] = match
  if (path.length > MAX_NAME || (digest !== undefined && !isDigest(digest))) return undefined
  return {
    domain,
    path,
    ...(tag === undefined ? {} : { tag }),
    ...(digest === undefined ? {} : { digest }),
  }
}

/** Returns the long form, which tools such as ctr and skopeo need. */
export function qualifiedImage({ domain, path, tag, digest }: ImageReference): string {
  const name = domain === '' ? path : `${domain}/${path}`
  return `${name}${tag === undefined ? '' : `:${tag}`}${digest === undefined ? '' : `@${digest}`}`
}

/** Returns the short form, without `docker.io/` and `library/`. */
export function familiarImage({ domain, path, tag, digest }: ImageReference): string {
  const short =
    domain === 'docker.io' ? path.replace(/^library\/(?=[^/]+$)/, '') : `${domain}/${path}`
  const name = domain === '' ? path : short
  return `${name}${tag === undefined ? '' : `:${tag}`}${digest === undefined ? '' : `@${digest}`}`
}

/**
 * Returns the last element of the path without tag and digest, e.g. `rke2-upgrade`. Accepts any
 * text.
 */
export function imageBasename(text: string): string {
  const name = upTo('@', text)
  return upTo(':', name.slice(name.lastIndexOf('/') + 1))
}

function upTo(separator: string, text: string): string {
  const end = text.indexOf(separator)
  return end === -1 ? text : text.slice(0, end)
}

/**
 * Adds the tag (and shortens the name) only if the image has neither tag nor digest. As in
 * SUC, the image stays unchanged if it cannot be parsed or if `tag` is not a valid tag.
 */
export function withDefaultTag(image: string, tag: string): string {
  const reference = parseImage(image)
  if (
    reference === undefined ||
    reference.tag !== undefined ||
    reference.digest !== undefined ||
    !TAG_ONLY.test(tag)
  )
    return image
  return familiarImage({ ...reference, tag })
}

/**
 * Adds the default domain. The first element is a host only if it has a dot, a colon or an
 * upper-case letter, or is `localhost`.
 */
function withDomain(text: string): string {
  const slash = text.indexOf('/')
  const first = text.slice(0, Math.max(slash, 0))
  const isHost =
    slash >= 0 && (/[.:]/.test(first) || first === 'localhost' || first !== first.toLowerCase())
  if (isHost && first !== 'docker.io' && first !== 'index.docker.io') return text
  const rest = isHost ? text.slice(slash + 1) : text
  return `docker.io/${rest.includes('/') ? '' : 'library/'}${rest}`
}

function isDigest(text: string): boolean {
  const [algorithm = '', hex = ''] = text.split(':', 2)
  return (
    Object.hasOwn(DIGEST_LENGTHS, algorithm) &&
    hex.length === DIGEST_LENGTHS[algorithm] &&
    hex === hex.toLowerCase()
  )
}
