import type { Registry } from './registry.ts'
import type { Resource } from './types.ts'

export type Route =
  | {
      readonly is: 'object'
      readonly resource: Resource
      readonly namespace: string | undefined
      readonly name: string | undefined
      readonly subresource: string | undefined
    }
  | { readonly is: 'other'; readonly path: string }

/** Parses `/api/v1/…` and `/apis/<group>/<version>/…`. */
export function route(registry: Registry, path: string): Route {
  const other: Route = { is: 'other', path }
  const parts = path
    .split('/')
    .filter((part) => part !== '')
    .map((part) => (part.includes('%') ? decodeURIComponent(part) : part))
  const [root, ...rest] = parts
  const group = root === 'apis' ? rest.shift() : root === 'api' ? '' : undefined
  const version = rest.shift()
  if (group === undefined || version === undefined || rest.length === 0) return other

  // /namespaces/X, /namespaces/X/status and /namespaces/X/finalize address the Namespace itself.
  const [first, second, third, fourth, fifth] = rest
  if (
    first === 'namespaces' &&
    second !== undefined &&
    third !== undefined &&
    third !== 'status' &&
    third !== 'finalize'
  ) {
    const resource = registry.find(group, version, third)
    if (resource === undefined || !resource.namespaced) return other
    return { is: 'object', resource, namespace: second, name: fourth, subresource: fifth }
  }
  const resource = registry.find(group, version, first ?? '')
  if (resource === undefined) return other
  return { is: 'object', resource, namespace: undefined, name: second, subresource: third }
}
