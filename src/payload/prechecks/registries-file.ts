/**
 * Checks the types in `registries.yaml`. With a wrong one, the kubelet is never started. Unknown
 * keys are ignored (`GetPrivateRegistries` in rancher/wharfie, pkg/registries).
 */
import { isAlias, isMap, isNode, isScalar, isSeq, type Node } from 'yaml'
import type { MachineFiles } from '../machine/host.ts'
import { readYaml, type YamlProblem } from '../machine/yaml-file.ts'

/** In a map, `*` stands for any key. */
type Shape = 'a text' | 'true or false' | 'a list' | { readonly [key: string]: Shape }

const AUTH: Shape = {
  username: 'a text',
  password: 'a text',
  auth: 'a text',
  identity_token: 'a text',
}
const TLS: Shape = {
  ca_file: 'a text',
  cert_file: 'a text',
  key_file: 'a text',
  insecure_skip_verify: 'true or false',
}
const REGISTRIES: Shape = {
  mirrors: { '*': { endpoint: 'a list', rewrite: { '*': 'a text' } } },
  configs: { '*': { auth: AUTH, tls: TLS } },
  auths: { '*': AUTH },
}

export function registriesProblem(machine: MachineFiles, path: string): YamlProblem | undefined {
  const { document, lineAt } = readYaml(machine, path)
  if (document === undefined || document.errors.length + document.warnings.length > 0)
    return undefined
  const [first] = mismatches(document.contents, REGISTRIES)
  return first && { line: lineAt(first.node.range?.[0] ?? 0), text: `expected ${first.expected}` }
}

interface Mismatch {
  readonly node: Node
  readonly expected: string
}

function mismatches(node: unknown, shape: Shape): readonly Mismatch[] {
  if (!isNode(node) || isAlias(node) || node.tag !== undefined) return []
  if (isScalar(node) && node.value === null) return []
  const wrong = [{ node, expected: typeof shape === 'string' ? shape : 'keys with values' }]
  if (shape === 'a text') return isScalar(node) ? [] : wrong
  if (shape === 'true or false')
    return isScalar(node) && typeof node.value === 'boolean' ? [] : wrong
  if (shape === 'a list')
    return isSeq(node) ? node.items.flatMap((item) => mismatches(item, 'a text')) : wrong
  if (!isMap(node)) return wrong
  return node.items.flatMap(({ key, value }) => {
    const name = isScalar(key) ? (key.source ?? '') : ''
    const inner = Object.hasOwn(shape, name) ? shape[name] : shape['*']
    return inner === undefined || name === '<<' ? [] : mismatches(value, inner)
  })
}
