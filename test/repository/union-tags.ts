/** Finds the tags of the unions that a source file declares. */
import { parseSync } from '@swc/core'
import { groupedBy } from '../../src/base/cached.ts'

/** The fields of the parser's nodes that matter here. */
interface Syntax {
  readonly type?: string
  readonly value?: string
  readonly id?: Syntax
  readonly identifier?: Syntax
  readonly key?: Syntax
  readonly typeName?: Syntax
  readonly typeAnnotation?: Syntax
  readonly types?: readonly Syntax[]
  readonly members?: readonly Syntax[]
  readonly body?: { readonly body: readonly Syntax[] }
}

export interface TaggedUnion {
  /** The declaration at the top level of the file that contains the union. */
  readonly name: string
  /** The properties that have a literal type in several members. */
  readonly tags: readonly string[]
}

type Declarations = ReadonlyMap<string | undefined, Syntax>

/** Does not follow imports, and does not see types that are inferred, as from a schema. */
export function taggedUnionsIn(source: string): TaggedUnion[] {
  const declarations = new Map<string, Syntax>()
  const unions: { name: string; union: Syntax }[] = []

  function visit(value: unknown, outerName?: string): void {
    if (typeof value !== 'object' || value === null) return
    const node: Syntax = value
    const name = outerName ?? (node.id ?? node.identifier)?.value
    if (outerName === undefined && name !== undefined) declarations.set(name, node)
    if (node.type === 'TsUnionType') unions.push({ name: name ?? 'module', union: node })
    for (const child of Object.values(node)) visit(child, name)
  }
  visit(parseSync(source, { syntax: 'typescript', target: 'es2022' }))

  return unions
    .map(({ name, union }) => ({ name, tags: tagsOf(union, declarations) }))
    .filter(({ tags }) => tags.length > 0)
}

function tagsOf({ types = [] }: Syntax, declarations: Declarations): string[] {
  const literals = types
    .flatMap((member) => propertiesOf(member, declarations))
    .filter((property) => isLiteral(property.typeAnnotation?.typeAnnotation))
  return [...groupedBy(literals, ({ key }) => key?.value ?? '')]
    .filter(([, properties]) => properties.length > 1)
    .map(([tag]) => tag)
}

function propertiesOf(node: Syntax | undefined, declarations: Declarations): readonly Syntax[] {
  switch (node?.type) {
    case 'TsTypeLiteral':
      return node.members ?? []
    case 'TsInterfaceDeclaration':
      return node.body?.body ?? []
    case 'TsTypeReference':
      return propertiesOf(declarations.get(node.typeName?.value), declarations)
    case 'TsTypeAliasDeclaration':
    case 'TsParenthesizedType':
      return propertiesOf(node.typeAnnotation, declarations)
    case 'TsIntersectionType':
      return (node.types ?? []).flatMap((part) => propertiesOf(part, declarations))
    default:
      return []
  }
}

const isLiteral = (node: Syntax | undefined): boolean =>
  node?.types?.every(isLiteral) ?? node?.type === 'TsLiteralType'
