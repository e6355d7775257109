/** Recognizes what GitOps tools keep beside manifests, and never apply as it is written. */
import { isObject, type JsonObject } from '../base/json.ts'

const TOOLS: readonly (readonly [RegExp, string])[] = [
  [/^kustomization(?:\.ya?ml)?$/i, 'Kustomize'],
  [/^kustomizeconfig\.ya?ml$/, 'Kustomize'],
  [/^fleet\.ya?ml$/, 'Fleet'],
  [/^(?:Chart|values)\.ya?ml$/, 'Helm'],
  [/^\.sops\.yaml$/, 'SOPS'],
]

/** The tool whose settings are in a file of that name. They need no `kind`. */
export function toolOf(file: string): string | undefined {
  const name = file.split(/[\\/]/).at(-1) ?? ''
  return TOOLS.find(([pattern]) => pattern.test(name))?.[1]
}

export const isEncrypted = ({ sops }: JsonObject): boolean => isObject(sops) && 'mac' in sops
