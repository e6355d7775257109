/**
 * Files for `-f`. parse-manifests.test.ts checks what Drover makes of them, test/e2e/kubectl/ compares
 * that with kubectl, and test/e2e/kubernetes/ with `kubectl apply` on a real API server.
 */
import type { JsonObject } from '../../../src/base/json.ts'

const HEAD = 'apiVersion: upgrade.cattle.io/v1\nkind: Plan\n'

/** The lines of `spec` start on line 6. */
export const plan = (spec = '', name = 'a'): string =>
  `${HEAD}metadata: {name: ${name}}\nspec:\n  upgrade: {image: up}\n${indent(spec)}`

/** The lines of `spec` start on line 6. */
export const policy = (spec = ''): string =>
  `apiVersion: drover.io/v1alpha1\nkind: RolloutPolicy\nmetadata: {name: p}\nspec:\n  planNames: [a]\n${indent(spec)}`

/** `rest` starts on line 4. */
export const secret = (rest: string): string =>
  `apiVersion: v1\nkind: Secret\nmetadata: {name: s}\n${rest}\n`

const indent = (lines: string): string => (lines === '' ? '' : `${lines.replace(/^/gm, '  ')}\n`)
const item = (document: string): string => `-${indent(document.trimEnd()).slice(1)}`
export const list = (...items: readonly string[]): string =>
  `apiVersion: v1\nkind: List\nitems:\n${items.map(item).join('')}`
const withMetadata = (fields: string): string => plan().replace('{name: a}', `{name: a, ${fields}}`)

export const planObject = (spec: JsonObject = {}, name = 'a', metadata: JsonObject = {}) => ({
  apiVersion: 'upgrade.cattle.io/v1',
  kind: 'Plan',
  metadata: { name, ...metadata },
  spec: { upgrade: { image: 'up' }, ...spec },
})
const [A, B, C] = [planObject(), planObject({}, 'b'), planObject({}, 'c')]
const json = (...values: readonly unknown[]): string =>
  values.map((value) => JSON.stringify(value)).join('')
const args = (...values: string[]) => planObject({ prepare: { image: 'p', args: values } })
const withArgs = (text: string): string => plan(`prepare:\n  image: p\n  args:${text}`)
const utf16 = (text: string): Buffer => Buffer.from(`\uFEFF${text}`, 'utf16le')
const TWO = `${plan()}---\n${plan('', 'b')}`

type Content = string | Buffer
type Accepted = readonly [name: string, file: Content, objects: JsonObject[], warning?: RegExp]

export const ACCEPTED: readonly Accepted[] = [
  ['two documents', TWO, [A, B]],
  ['empty documents', `---\n# a\n--- # b\n\n---\nnull\n---\n${TWO}...\n---\n---`, [A, B]],
  ['CRLF and a BOM', `\uFEFF${TWO.replaceAll('\n', '\r\n')}`, [A, B]],
  ['a BOM after a separator', TWO.replace('---\n', '---\n\uFEFF'), [A, B]],
  ['CR', plan().replaceAll('\n', '\r'), [A]],
  ['"..." as a separator', TWO.replace('---', '...'), [A], /^7: kubectl ignores .* with "---"/],
  ['an indented first object', indent(plan().trimEnd()) + plan('', 'b'), [A], /^6: kubectl ign/],
  ['UTF-16 LE', utf16(plan('version: é😀')), [planObject({ version: 'é😀' })]],
  ['UTF-16 BE', utf16(TWO).swap16(), [A, B]],
  ['Latin-1 in a comment', Buffer.from(`# é\n${plan()}`, 'latin1'), [A]],
  ['a JSON stream', `${json(A, B)}\nnull ${json(C)}`, [A, B, C]],
  ['JSON with tabs', JSON.stringify(A, undefined, '\t'), [A]],
  ['JSON, then YAML', `${json(A)}\n---\n${plan('', 'b')}`, [A, B]],
  ['JSON with a final comma', json(A).replace(/\}$/, ',}'), [A]],
  ['JSON escapes', json(args('X')).replace('X', '\\/\\ud83d\\ude00'), [args('/😀')]],
  ['a List', `${list(plan(), plan('', 'b'))}metadata:\n`, [A, B]],
  ['an empty List', `apiVersion: v1\nkind: List\nitems: []\n---\n${plan()}`, [A]],
  ['a PlanList', json({ ...A, kind: 'PlanList', metadata: {}, spec: undefined, items: [B] }), [B]],
  [
    'a PlanList whose items have no kind',
    json({
      apiVersion: A.apiVersion,
      kind: 'PlanList',
      items: [{ metadata: A.metadata, spec: A.spec }],
    }),
    [A],
  ],
  [
    'yes and off',
    plan('cordon: yes\nexclusive: Off'),
    [planObject({ cordon: true, exclusive: false })],
  ],
  ['y and N', plan('cordon: y\nexclusive: N'), [planObject({ cordon: true, exclusive: false })]],
  [
    'numbers',
    plan(
      'concurrency: 010\njobActiveDeadlineSecs: 1_000\ndrain: {gracePeriod: 1e3, timeout: 0x10}',
    ),
    [
      planObject({
        concurrency: 8,
        jobActiveDeadlineSecs: 1000,
        drain: { gracePeriod: 1000, timeout: 16 },
      }),
    ],
  ],
  [
    'times, dates and other strings',
    withArgs(
      ' [22:00, 2026-12-18, 2026-12-18T10:00:00Z, 1.2.3, yEs, 0x, =, !!str 1, !!binary aGk=]',
    ),
    [args('22:00', '2026-12-18', '2026-12-18T10:00:00Z', '1.2.3', 'yEs', '0x', '=', '1', 'hi')],
  ],
  [
    'keys that are not strings',
    withMetadata('labels: {on: a, 010: b, 1.10: c}'),
    [planObject({}, 'a', { labels: { true: 'a', 8: 'b', 1.1: 'c' } })],
  ],
  ['null fields', plan('drain:\nversion: ~\ncordon: null'), [A], /^6: .*not drained\. Use \{\}/],
  [
    'a null label',
    withMetadata('labels: {a: , b: c}'),
    [planObject({}, 'a', { labels: { b: 'c' } })],
  ],
  [
    'a null annotation',
    withMetadata('annotations: {a: , b: c}'),
    [planObject({}, 'a', { annotations: { a: '', b: 'c' } })],
  ],
  ['a null unknown field', plan('drian:'), [A], /^6: .*unknown field spec.drian/],
  [
    'a null in a selector',
    plan('nodeSelector: {matchLabels: {a: }}'),
    [planObject({ nodeSelector: { matchLabels: {} } })],
  ],
  [
    'merge keys',
    plan('<<: [{concurrency: 1, version: a}, {concurrency: 2, cordon: true}]\nversion: b'),
    [planObject({ concurrency: 1, cordon: true, version: 'b' })],
  ],
  [
    'a merge key below the key that it overrides',
    plan('concurrency: 1\n<<: {concurrency: 9}'),
    [planObject({ concurrency: 9 })],
    /^7: "<<" overrides the key "concurrency" on line 6/,
  ],
  [
    'an alias across items',
    list(plan().replace('spec:', 'spec: &s'), `${HEAD}metadata: {name: b}\nspec: *s`),
    [A, B],
  ],
  [
    'a duplicate key',
    plan('concurrency: 1\nconcurrency: 5'),
    [planObject({ concurrency: 5 })],
    /^7: duplicate key "concurrency".* line 6/,
  ],
  [
    'a duplicate key in JSON',
    json(withLabels({ a: 'x', b: 'y' })).replace('"b"', '"a"'),
    [withLabels({ a: 'y' })],
    /^1: duplicate key "a"/,
  ],
  ['brackets without indentation', withArgs(' [\na, "b\nc",\n]'), [args('a', 'b c')]],
  ['what only go-yaml accepts', withArgs('\t[-,\t"\\\'"]#c'), [args('-', "'")]],
  ['a block scalar without a final line feed', withArgs('\n  - |\n    a').trimEnd(), [args('a\n')]],
  [
    'a tab on the line after a word',
    `${plan('version: a')}    \t\n`,
    [planObject({ version: 'a' })],
  ],
  ['a tag', withArgs(' [!a b]'), [args('b')], /^8: the word after "!" is a YAML tag/],
]

function withLabels(labels: JsonObject) {
  return planObject({}, 'a', { labels })
}

type Refused = readonly [name: string, file: Content, error: RegExp]

/** kubectl refuses these without asking a server. */
export const UNREADABLE: readonly Refused[] = [
  ['text after a separator', `${plan()}--- a\n`, /^6: invalid document separator/],
  ['CR after a first separator', `---\n${plan()}`.replaceAll('\n', '\r'), /^1: .*carriage return/],
  ['a directive', `%YAML 1.1\n---\n${plan()}`, /^\d: invalid YAML: .*directives/],
  ['UTF-16 without a BOM', Buffer.from(plan(), 'utf16le'), /^1: .*Save it as UTF-8/],
  ['a BOM before a separator', TWO.replace('---', '\uFEFF---'), /^6: .*byte order mark/],
  ['a Markdown fence', `\`\`\`yaml\n${plan()}\`\`\``, /^1: .*Markdown code fence/],
  ['a no-break space', plan('cordon:\u00A0true\nversion: a'), /^6: .*no-break space/],
  ['a control character', `${plan()}# \u001b[0m\n`, /^6: .*control character/],
  ['a tab as indentation', `${plan()}\tcordon: true\n`, /^6: .*tab/],
  ['a tab on an empty line', `${plan()}\t\n`, /^6: .*tab/],
  ['a tab after a dash', withArgs('\n  -\ta'), /^9: .*tab/],
  ['an open quote', plan('version: "a\ncordon: true'), /^7: .*not closed/],
  ['a question mark in brackets', withArgs(' [http://a?b]'), /^8: .*needs quotes/],
  ['an escaped slash in YAML', plan('version: "\\/"'), /^6: .*only in JSON/],
  ['an escaped hash', plan('version: "\\#"'), /^6: .*unknown escape sequence/],
  ['a condition of a template', `{{- if .Values.on }}\n${plan()}{{- end }}`, /^1: .*render it/],
  ['a template in a spec', plan('{{- with .Values.a }}\ncordon: true'), /^6: .*render it/],
  ['a Jinja template', plan('{% if a %}\ncordon: true\n{% endif %}'), /^6: .*render it/],
  ['a variable in brackets', withArgs(` [\${A}]`), /^8: .*a variable needs quotes/],
  ['a merge conflict', `${plan()}<<<<<<< HEAD\n  cordon: true\n`, /^6: .*merge conflict/],
  ['a here-document', `cat <<EOF | kubectl apply -f -\n${plan()}EOF\n`, /^1: .*shell command/],
  ['no space after a colon', plan('concurrency:1\ncordon: true'), /^6: .*space is missing/],
  ['a schedule without quotes', policy('windows:\n- start: * 2 * * *'), /^7: .*needs quotes/],
  ['a template', plan('version: {{ .Values.version }}'), /^6: .*render it first/],
  [
    'an alias of another document',
    `${plan('version: &v a')}---\n${plan('version: *v')}`,
    /^13: an alias has no anchor/,
  ],
  ['an alias inside its anchor', plan('drain: &d {podSelector: *d}'), /^6: an alias refers to/],
  ['a dot in an anchor', plan('version: &a.b c'), /^6: .*name of an anchor/],
  ['a merge of a string', plan('<<: a'), /^6: "<<" needs a mapping/],
  ['a null key', plan('~: a'), /^6: a key cannot be null/],
  ['infinity', plan('concurrency: .inf'), /^6: \.inf and \.nan/],
  ['a wrong tag', plan('concurrency: !!int a'), /^6: the value is not a valid !!int/],
  ['YAML after two JSON objects', `${json(A, B)}\n---\n${plan()}`, /^2: invalid JSON/],
  ['JSON objects with a comma', `${json(A)},\n${json(B)}`, /^1: invalid YAML: unexpected text/],
  ['a JSON array', json([A]), /^1: expected an object .* found a list/],
  ['a capital in kind', plan().replace('kind', 'Kind'), /^1: .*Change "Kind" to kind/],
  ['no kind', plan().replace('kind: Plan\n', ''), /^1: the object has no kind/],
  ['a List in a List', list(list(plan())), /^6: a List cannot contain another List/],
]

/** `kubectl apply` refuses these. */
export const INVALID: readonly Refused[] = [
  [
    'an unknown field',
    plan('drian: {}'),
    /^6: Plan a: unknown field spec.drian. Did you mean drain\?$/,
  ],
  [
    'an unknown field in a List',
    list(plan('Cordon: true')),
    /^9: .*spec.Cordon. Did you mean cordon/,
  ],
  [
    'an unknown field in metadata',
    withMetadata('lables: {}'),
    /^3: .*metadata.lables. Did you mean labels/,
  ],
  ['an unknown field in status', `${plan()}status: {a: b}`, /^6: .*unknown field status.a$/],
  ['an unknown field from a merge', plan('<<:\n  drian: {}'), /^7: .*unknown field spec.drian/],
  [
    'an unknown field in a policy',
    policy('windws: []'),
    /^6: RolloutPolicy p: .*Did you mean windows/,
  ],
  [
    'a field without indentation',
    `${plan()}cordon: true`,
    /^6: .*Indent it if it belongs to spec$/,
  ],
  ['a field named like a method', plan('constructor: a'), /^6: .*unknown field spec.constructor$/],
  [
    'a field named __proto__',
    plan('__proto__: {cordon: true}'),
    /^6: .*unknown field spec.__proto__$/,
  ],
  ['a quoted boolean', plan('cordon: "true"'), /^6: .*spec.cordon must be a boolean, not a string/],
  ['a number as version', plan('version: 1.30'), /^6: .*must be a string, not a number. Put the/],
  ['a boolean as label', withMetadata('labels: {a: yes}'), /^3: .*labels.a must be a string/],
  ['a quoted number', plan('concurrency: "1"'), /^6: .*not a string. Remove the quotes$/],
  ['a fraction', plan('concurrency: 1.5'), /^6: .*must be an integer, not a number/],
  ['too large a number', plan('drain: {gracePeriod: 3000000000}'), /^6: .*at most 2147483647/],
  ['a null item', withArgs('\n  - a\n  -'), /^\d+: .*args\[1\] must be a string, not null/],
  ['a missing field', plan('prepare: {args: []}'), /^6: .*spec.prepare.image is required/],
  ['a value outside an enum', plan('window: {days: [Monday]}'), /^6: .*Did you mean monday/],
  ['an empty list', plan('window: {days: []}'), /^6: .*at least 1 item/],
  ['a value outside a pattern', policy('soak: 1w'), /^6: .*spec.soak/],
  [
    'a repeated list key',
    policy('waves:\n- {name: a, size: 1}\n- {name: a, size: 2}'),
    /^8: .*same name/,
  ],
  ['no name', plan().replace('name: a', 'generateName: a'), /^3: Plan: metadata.name is required/],
  ['an uppercase name', plan('', 'Agents'), /^3: .*metadata.name can have up to 253 lowercase/],
  ['a plus in a label', withMetadata('labels: {a: v1+k3s1}'), /^3: .*labels.a can have up to 63/],
  [
    'a lowercase kind',
    plan().replace('Plan', 'plan'),
    /^2: .*unknown kind "plan". Did you mean Plan/,
  ],
  [
    'a kind in full-width letters',
    secret('').replace('Secret', 'Ｓｅｃｒｅｔ'),
    /^2: .*mean Secret/,
  ],
  ['a plural kind', policy().replace('Policy', 'Policies'), /^2: .*Did you mean RolloutPolicy/],
  [
    'another kind of the group',
    policy().replace('RolloutPolicy', 'Policy'),
    /^2: .*mean RolloutPolicy/,
  ],
  [
    'another version',
    plan().replace('/v1', '/v1beta1'),
    /^1: .*Did you mean upgrade.cattle.io\/v1/,
  ],
  ['a typo in the group', plan().replace('cattle', 'catle'), /^1: .*unknown apiVersion/],
  ['another group', plan().replace('upgrade.cattle.io', 'example.com'), /^1: .*unknown apiVersion/],
  ['no group', policy().replace('drover.io/v1alpha1', 'v1'), /^1: .*mean drover.io\/v1alpha1/],
  ['a List without items', list(plan()).replace('items', 'itmes'), /^1: the List has no items/],
  ['no apiVersion', plan().replace(/^.*\n/, ''), /^1: the object has no apiVersion/],
  ['a lowercase Secret', secret('').replace('Secret', 'secret'), /^2: .*Did you mean Secret/],
  ['a Secret without base64', secret('data: {a: hunter2}'), /^4: Secret s: data.a is not base64/],
  ['a number in a Secret', secret('stringData: {a: 1234}'), /^4: .*stringData.a must be a string/],
]

/** Each file has one Plan. */
export const TREE = Object.fromEntries(
  ['b.yaml', 'a.yml', 'Z.json', '.h.yaml', 'c.txt', 'd.YAML', 'a/e.yaml', 'x,y.yaml'].map(
    (path) => [
      path,
      plan(
        '',
        `"${path
          .replace(/\.\w+$/, '')
          .replace(/\W/, '')
          .toLowerCase()}"`,
      ),
    ],
  ),
)

/** Arguments, in which `@` stands for the folder of `TREE`, and the Plans that they name. */
export const PATHS: readonly (readonly [string, string])[] = [
  ['-f @', 'h z a b xy'],
  ['-R -f @', 'h z ae a b xy'],
  ['-f @/c.txt -f @/a', 'c ae'],
  ['-f @/b.yaml,@/a.yml', 'b a'],
  ['-f "@/x,y.yaml",@/b.yaml', 'xy b'],
  ['-f @/?.y*', 'a b'],
  ['-f @/[a-c]/*', 'ae'],
]
