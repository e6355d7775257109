/**
 * Checks the types in `registries.yaml`. With a wrong one, the kubelet is never started. Unknown
 * keys are ignored (`GetPrivateRegistries` in rancher/wharfie, pkg/registries).
 */
import { isAlias, isMap, isNode, isScalar, isSeq, type Node } from 'yaml'
import type { MachineFiles } from '../machine/host.ts'
import { readYaml, type YamlProblem } from '../machine/yaml-file.ts'

interface Mismatch {
  readonly node: Node
  readonly expected: string
}

/** Returns the places in a node that have the wrong type. */
type Shape = (node: Node) => readonly Mismatch[]

const TEXT: Shape = (node) => (isScalar(node) ? [] : [{ node, expected: 'a text' }])

const BOOLEAN: Shape = (node) =>
  isScalar(node) && typeof node.value === 'boolean' ? [] : [{ node, expected: 'true or false' }]

const TEXT_LIST: Shape = (node) =>
  isSeq(node)
    ? node.items.flatMap((item) => mismatches(item, TEXT))
    : [{ node, expected: 'a list' }]

/** `*` stands for any key. */
function mapOf(fields: Readonly<Record<string, Shape>>): Shape {
  return (node) => {
    if (!isMap(node)) return [{ node, expected: 'keys with values' }]
    return node.items.flatMap(({ key, value }) => {
      const name = isScalar(key) ? (key.source ?? '') : ''
      const shape = Object.hasOwn(fields, name) ? fields[name] : fields['*']
      return shape === undefined || name === '<<' ? [] : mismatches(value, shape)
    })
  }
}

const AUTH: Shape = mapOf({ username: TEXT, password: TEXT, auth: TEXT, identity_token: TEXT })
const TLS: Shape = mapOf({
  ca_file: TEXT,
  cert_file: TEXT,
  key_file: TEXT,
  insecure_skip_verify: BOOLEAN,
})
const MIRROR: Shape = mapOf({ endpoint: TEXT_LIST, rewrite: mapOf({ '*': TEXT }) })
const REGISTRIES: Shape = mapOf({
  mirrors: mapOf({ '*': MIRROR }),
  configs: mapOf({ '*': mapOf({ auth: AUTH, tls: TLS }) }),
  auths: mapOf({ '*': AUTH }),
})

export function registriesProblem(machine: MachineFiles, path: string): YamlProblem | undefined {
  const { document, lineAt } = readYaml(machine, path)
  if (document === undefined || document.errors.length + document.warnings.length > 0)
    return undefined
  const [first] = mismatches(document.contents, REGISTRIES)
  return first && { line: lineAt(first.node.range?.[0] ?? 0), text: `expected ${first.expected}` }
}

/** Aliases and tagged values are not checked, and an empty value fits every shape. */
function mismatches(node: unknown, shape: Shape): readonly Mismatch[] {
  if (!isNode(node) || isAlias(node) || node.tag !== undefined) return []
  if (isScalar(node) && node.value === null) return []
  return shape(node)
}
