/** Reads names in kubectl's form `TYPE/NAME`, as `kubectl get -o name` prints them. */
import { UsageError } from './command-line.ts'

export type ReferenceKind = 'node' | 'plan'

/** Returns the kind for a resource type such as `nodes` or `plan.upgrade.cattle.io`. */
export function kindOf(type: string): ReferenceKind | undefined {
  if (/^(no|nodes?)$/i.test(type)) return 'node'
  return /^plans?((\.v1)?\.upgrade\.cattle\.io)?$/i.test(type) ? 'plan' : undefined
}

/** @throws UsageError when the argument names another kind of object, or none */
export function nameIn(argument: string, kind: ReferenceKind): string {
  const [, type = kind, name] = /^(?:([^/]+)\/)?([\w.-]+)$/.exec(argument) ?? []
  if (name !== undefined && kindOf(type) === kind) return name
  throw new UsageError(
    `${JSON.stringify(argument)} is not the name of a ${kind === 'plan' ? 'Plan' : 'node'}`,
    `Write NAME or ${kind}/NAME`,
  )
}
