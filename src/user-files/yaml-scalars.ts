/**
 * Gives unquoted scalars the types that go-yaml v2 gives them (its resolve.go). That is YAML 1.1,
 * except that times such as `22:00` and timestamps stay strings.
 */

export type Scalar = null | boolean | number | bigint | string

const words = (list: string, value: Scalar): (readonly [string, Scalar])[] =>
  list.split(' ').map((word) => [word, value])

const WORDS = new Map<string, Scalar>([
  ...words('y Y yes Yes YES true True TRUE on On ON', true),
  ...words('n N no No NO false False FALSE off Off OFF', false),
  ...words(' ~ null Null NULL', null),
  ...words('.nan .NaN .NAN', Number.NaN),
  ...words('.inf .Inf .INF +.inf +.Inf +.INF', Number.POSITIVE_INFINITY),
  ...words('-.inf -.Inf -.INF', Number.NEGATIVE_INFINITY),
])

/** The lengths keep BigInt fast. Longer integers do not fit into 64 bits. */
const INTEGER =
  /^([-+]?)(?:0x0*([\da-f]{1,16})|0b0*([01]{1,64})|0o?0*([0-7]{1,22})|(0|[1-9]\d{0,19}))$/i
const FLOAT = /^[-+]?(?:\.\d+|\d+(?:\.\d*)?)(?:e[-+]?\d+)?$/i
/** After a leading dot, an underscore is allowed only between digits. */
const FRACTION = /^\.\d+(?:_\d+)*(?:e[-+]?\d+(?:_\d+)*)?$/i

export function resolvePlain(text: string): Scalar {
  const word = WORDS.get(text)
  if (word !== undefined) return word
  if (!/^[-+\d]/.test(text) && !FRACTION.test(text)) return text
  const digits = text.replaceAll('_', '')
  const integer = integerOf(digits)
  if (integer !== undefined) return integer
  return FLOAT.test(digits) && Number.isFinite(Number(digits)) ? Number(digits) : text
}

function integerOf(text: string): number | bigint | undefined {
  const [matched, sign, hex, binary, octal, decimal = ''] = INTEGER.exec(text) ?? []
  if (matched === undefined) return undefined
  const size = BigInt(
    (hex && `0x${hex}`) ?? (binary && `0b${binary}`) ?? (octal && `0o${octal}`) ?? decimal,
  )
  const value = sign === '-' ? -size : size
  if (value < -(2n ** 63n) || value >= 2n ** (sign === '' ? 64n : 63n)) return undefined
  return Number.isSafeInteger(Number(value)) ? Number(value) : value
}

/** Go's decoder skips line breaks, and requires the padding. */
export function isBase64(text: string): boolean {
  const joined = text.replace(/[\r\n]/g, '')
  return joined.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(joined)
}

/** Returns undefined if the text is not of the tag's type. Other tags make it a string. */
export function resolveTagged(tag: string, text: string): Scalar | undefined {
  const value = resolvePlain(text)
  const isNumber = typeof value === 'number' || typeof value === 'bigint'
  switch (tag) {
    case '!!null':
      return value === null ? null : undefined
    case '!!bool':
      return typeof value === 'boolean' ? value : undefined
    case '!!int':
      return isNumber ? integerOf(text.replaceAll('_', '')) : undefined
    case '!!float':
      return isNumber ? Number(value) : undefined
    case '!!timestamp':
      return /^\d{4}-\d\d?-\d\d?(?:$|[Tt ])/.test(text) ? text : undefined
    case '!!binary':
      return isBase64(text) ? Buffer.from(text, 'base64').toString() : undefined
    default:
      return text
  }
}

/** The string that sigs.k8s.io/yaml makes of a key, which for a float has only 32 bits. */
export function keyText(key: NonNullable<Scalar>, source: string): string {
  if (typeof key !== 'number' || integerOf(source.replaceAll('_', '')) !== undefined)
    return String(key)
  const single = Math.fround(key)
  if (Number.isNaN(single)) return '.nan'
  if (!Number.isFinite(single)) return single > 0 ? '.inf' : '-.inf'
  let digits = 1
  while (Math.fround(Number(single.toPrecision(digits))) !== single) digits++
  const shortest = Number(single.toPrecision(digits))
  const [mantissa, exponent = ''] = shortest.toExponential().split('e')
  if (Number(exponent) >= -4 && Number(exponent) < 6) return String(shortest)
  return `${mantissa}e${exponent[0]}${exponent.slice(1).padStart(2, '0')}`
}
