/**
 * Gates and hooks of a RolloutPolicy: conditions outside of Drover that must be met before a
 * rollout continues. Durations are in milliseconds.
 */
import { type JsonPath, parseJsonPath } from '../kube/objects/json-path.ts'
import { validateLabelKey } from '../kube/objects/label-validation.ts'
import * as f from './fields.ts'

const COMPARISONS = ['eq', 'ne', 'gt', 'ge', 'lt', 'le'] as const
const comparison = f.choice(COMPARISONS)
const operator = f.choice([...COMPARISONS, 'in', 'notIn', 'exists', 'absent'])
export type Operator = f.TypeOf<typeof operator>

const short = f.notEmpty(f.textWithin({ maxLength: 253 }))
const no = (error: string) => ({ ok: false, error }) as const

const path = f.parsed(f.textWithin({ maxLength: 512 }), parseJsonPath, 'path')

const condition = f.object({
  type: short('Its type, such as Ready.', { required: true }),
  status: short('Its status. True by default.', { default: 'True' }),
})

const expectation = f.object(
  {
    condition: condition(
      'A condition of the object: that of its status with this type has this status, and speaks of its present generation.',
    ),
    path: path(
      'A field, such as .status.phase. No filters; [*] stands for all elements of a list, which all must be as expected.',
    ),
    operator: operator(
      'How the field compares: eq and ne as texts; gt, ge, lt and le as numbers or quantities; in and notIn with values; exists and absent by themselves.',
    ),
    value: f.textOrNumber('What eq, ne, gt, ge, lt and le compare with.'),
    values: f.list(f.textOrNumber, { minItems: 1, maxItems: 50, ...f.ATOMIC })(
      'What in and notIn compare with.',
    ),
  },
  { cel: 'has(self.condition) != has(self.path)', message: 'needs either a condition or a path' },
  {
    cel: 'has(self.path) == has(self.operator)',
    message: 'a path needs an operator, and a condition has none',
  },
  {
    cel: "has(self.values) == (has(self.operator) && self.operator in ['in', 'notIn'])",
    message: 'values go with operators in and notIn, which need them',
  },
  {
    cel: "has(self.value) == (has(self.operator) && self.operator in ['eq', 'ne', 'gt', 'ge', 'lt', 'le'])",
    message: 'value goes with operators that compare, which need it',
  },
)

export type Expectation =
  | ({ readonly kind: 'condition' } & f.TypeOf<typeof condition>)
  | {
      readonly kind: 'path'
      readonly path: JsonPath
      readonly operator: Operator
      /**
       * One for the operators that compare, any number for `in` and `notIn`, none for `exists` and
       * `absent`.
       */
      readonly values: readonly string[]
    }

function toExpectation(fields: f.TypeOf<typeof expectation>): f.Result<Expectation> {
  const { condition: wanted, path: field, operator: compare, value, values } = fields
  if ((wanted === undefined) === (field === undefined))
    return no('needs either a condition or a path')
  if ((field === undefined) !== (compare === undefined))
    return no('a path needs an operator, and a condition has none')
  const many = compare === 'in' || compare === 'notIn'
  if ((values !== undefined) !== many)
    return no(many ? `operator ${compare} needs values` : 'values go with operators in and notIn')
  const one = COMPARISONS.some((known) => known === compare)
  if ((value !== undefined) !== one)
    return no(one ? `operator ${compare} needs a value` : 'value goes with operators that compare')
  const found =
    wanted === undefined
      ? {
          kind: 'path',
          path: field,
          operator: compare,
          values: values ?? (value === undefined ? [] : [value]),
        }
      : { kind: 'condition', ...wanted }
  // The first two checks have left a condition, or a path with an operator.
  return { ok: true, value: found as Expectation }
}

const matching = (pattern: RegExp, maxLength: number, error: string) =>
  f.checked(f.textWithin({ maxLength }), (value) => pattern.test(value), error)
const apiVersion = matching(
  /^([a-z0-9]([-a-z0-9.]*[a-z0-9])?\/)?v[a-z0-9]+$/,
  253,
  'must be a group and version such as apps/v1',
)
const objectKind = matching(/^[A-Z][A-Za-z0-9]{0,62}$/, 253, 'must be a kind such as Deployment')
const pem = matching(
  /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/,
  65_536,
  'must hold certificates in PEM',
)

const objectFields = f.object(
  {
    apiVersion: apiVersion('Group and version, such as apps/v1.', { required: true }),
    kind: objectKind('Kind, such as Deployment. Secrets are refused.', {
      required: true,
      as: 'of',
    }),
    namespace: short('Its namespace. Missing: it has none, or the selector means all.'),
    name: short('Its name.'),
    selector: f.labelSelector('Objects by label.'),
    expect: f.list(f.parsed(expectation, toExpectation), {
      minItems: 1,
      maxItems: 20,
      ...f.ATOMIC,
    })('What all must hold of each object.', {
      required: true,
    }),
  },
  {
    message: 'needs either a name or a selector',
    cel: 'has(self.name) != has(self.selector)',
    holds: ({ name, selector }) => (name === undefined) !== (selector === undefined),
  },
  {
    // Messages in the status of Plans quote the object's values, and more users may read Plans than
    // Secrets.
    message: 'cannot be of kind Secret',
    cel: "self.apiVersion != 'v1' || self.kind != 'Secret'",
    holds: (check) => check.apiVersion !== 'v1' || check.of !== 'Secret',
  },
)

const secretKey = f.object({
  name: short('Name of the Secret.', { required: true }),
  key: short('Key in it.', { required: true }),
})

function readURL(value: string): f.Result<string> {
  if (!URL.canParse(value))
    return no(`${JSON.stringify(value)} is no URL such as https://prometheus.monitoring:9090`)
  const { protocol, username, password, search, hash } = new URL(value)
  if (protocol !== 'http:' && protocol !== 'https:')
    return no('must begin with http:// or https://')
  if (username !== '' || password !== '')
    return no('must not carry credentials: put a token into a Secret and name it in tokenSecretRef')
  if (search !== '' || hash !== '')
    return no('must end with its path: the query has a field of its own')
  return { ok: true, value: value.replace(/\/+$/, '') }
}
const url = f.parsed(f.textWithin({ pattern: '^https?://', maxLength: 2048 }), readURL, 'URL')

const sample = f.object({
  operator: comparison('The comparison.', { required: true }),
  value: f.number('What it is compared with.', { required: true }),
})

const prometheusFields = f.object(
  {
    url: url(
      'Where its API begins, without /api/v1/query, such as https://prometheus.monitoring:9090.',
      { required: true },
    ),
    query: f.notEmpty(f.textWithin({ minLength: 1, maxLength: 4096 }))('The query.', {
      required: true,
    }),
    expect: sample('How each sample compares.', { required: true }),
    emptyIs: f.choice(['Pass', 'Hold'])(
      'What an answer without samples means: Hold (the default), or Pass.',
      { default: 'Hold' },
    ),
    caBundle: pem('Certificates in PEM, believed beside those of the controller.'),
    caSecretRef: secretKey("The same from a Secret of the policy's namespace."),
    tokenSecretRef: secretKey("A bearer token from a Secret of the policy's namespace."),
  },
  {
    cel: '!(has(self.caBundle) && has(self.caSecretRef))',
    message: 'takes its authority from caBundle or from caSecretRef',
  },
  {
    message: 'takes its authority from caBundle or from caSecretRef, not from both',
    holds: ({ caBundle, caSecretRef }) => caBundle === undefined || caSecretRef === undefined,
  },
)

const podsAbsentFields = f.object(
  {
    namespace: short('Where. Missing: in all namespaces.'),
    selector: f.labelSelector('The pods by label.', { required: true }),
    onNode: f.flag('Only those on the node in question. Off by default.', { default: false }),
  },
  {
    message: 'selects every pod of the cluster, and there always are some',
    holds: ({ namespace, selector: { matchLabels = {}, matchExpressions = [] } }) =>
      namespace !== undefined || Object.keys(matchLabels).length > 0 || matchExpressions.length > 0,
  },
)

/** The field `kind` distinguishes the checks. */
const tagged = <const K extends string, T>(kind: K, fields: f.Kind<T>) =>
  f.mapped(fields, (value) => ({ kind, ...value }))
const objectCheck = tagged('object', objectFields)
const prometheusCheck = tagged('prometheus', prometheusFields)
const podsAbsentCheck = tagged('podsAbsent', podsAbsentFields)

const position = f.choice(['PlanStart', 'NodeStart', 'NodeEnd', 'WaveEnd'])
const positions = f.checked(
  f.list(position, { minItems: 1, maxItems: 4, ...f.ATOMIC }),
  f.differ,
  'names a position twice',
)

const gate = f.object(
  {
    name: f.name({ maxLength: 63 })('Name of the gate, by which holds name it.', {
      required: true,
    }),
    at: positions(
      'Where it stands. PlanStart: before the first node of a hash. NodeStart: before each node. NodeEnd: before a proven node is uncordoned and done. WaveEnd: before the next wave begins.',
      { required: true },
    ),
    object: objectCheck(
      'Objects of any kind are as expected: the one named, or all that the selector matches, which must be one at least.',
    ),
    prometheus: prometheusCheck(
      "The answer to a query is as expected, by Prometheus' HTTP API. Each sample of an instant vector counts, or the scalar.",
    ),
    podsAbsent: podsAbsentCheck(
      'No pod that the selector matches is there, but those that have ended.',
    ),
    stableFor: f.duration('How long it must have been met without a break. 0 by default.', {
      default: '0s',
      as: 'stableForMs',
    }),
    timeout: f.duration('How long it may hold, from when it first does. Missing: for ever.', {
      as: 'timeoutMs',
    }),
    onTimeout: f.choice(['Pause', 'Fail', 'Continue'])(
      'Pause (the default): it goes on holding, as something that a person should see to. Fail: at NodeEnd the node fails, elsewhere the Plan stops until drover.io/retry. Continue: it is passed over.',
      { default: 'Pause' },
    ),
  },
  {
    message: 'needs exactly one of object, prometheus and podsAbsent',
    cel: '(has(self.object) ? 1 : 0) + (has(self.prometheus) ? 1 : 0) + (has(self.podsAbsent) ? 1 : 0) == 1',
    holds: ({ object, prometheus, podsAbsent }) =>
      [object, prometheus, podsAbsent].filter((check) => check !== undefined).length === 1,
  },
  {
    message: 'podsAbsent.onNode needs a node: only NodeStart and NodeEnd have one',
    cel: "!has(self.podsAbsent) || !has(self.podsAbsent.onNode) || !self.podsAbsent.onNode || self.at.all(where, where in ['NodeStart', 'NodeEnd'])",
    holds: ({ at, podsAbsent }) =>
      podsAbsent?.onNode !== true ||
      at.every((where) => where === 'NodeStart' || where === 'NodeEnd'),
  },
)

type GateFields = f.TypeOf<typeof gate>
export type GatePosition = f.TypeOf<typeof position>
export type SecretKey = f.TypeOf<typeof secretKey>
export type ObjectCheck = f.TypeOf<typeof objectCheck>
export type PrometheusCheck = f.TypeOf<typeof prometheusCheck>
export type PodsAbsentCheck = f.TypeOf<typeof podsAbsentCheck>
export type GateCheck = ObjectCheck | PrometheusCheck | PodsAbsentCheck
export type GateSpec = Omit<GateFields, GateCheck['kind']> & { readonly check: GateCheck }

const toGate = ({ object, prometheus, podsAbsent, ...rest }: GateFields): GateSpec => ({
  ...rest,
  // The rules of a gate ensure that there is exactly one.
  check: (object ?? prometheus ?? podsAbsent) as GateCheck,
})
export const gates = f.listByName('gates', f.mapped(gate, toGate), { maxItems: 20 })

function readAnnotation(value: string): f.Result<string> {
  const faults = validateLabelKey(value)
  const prefix = value.includes('/') ? value.slice(0, value.indexOf('/')) : ''
  if (faults.length > 0)
    return no(`${JSON.stringify(value)} is no annotation: ${faults.join('; ')}`)
  if (prefix === '') return no(`${JSON.stringify(value)} needs a prefix, such as example.com/ready`)
  if (/(^|\.)(drover\.io|cattle\.io|kubernetes\.io|k8s\.io)$/.test(prefix))
    return no(`${JSON.stringify(value)}: annotations under ${prefix} are not for hooks`)
  return { ok: true, value }
}

const annotation = f.parsed(f.textWithin({ maxLength: 317 }), readAnnotation, 'annotation')

const hook = f.object({
  name: f.name({ maxLength: 63 })('Name of the hook.', { required: true }),
  ackAnnotation: annotation(
    'The annotation of the node that is to get the value of drover.io/hook-request.',
    { required: true },
  ),
  timeout: f.duration('From then on a person is asked for. Missing: never.', { as: 'timeoutMs' }),
})
export type HookSpec = f.TypeOf<typeof hook>

const hookList = f.checked(
  f.listByName('hooks', hook, { maxItems: 10 }),
  // One annotation cannot acknowledge two hooks separately.
  (all) => f.differ(all.map(({ ackAnnotation }) => ackAnnotation)),
  'two hooks have the same ackAnnotation',
)

export const hooks = f.group({
  before: hookList('Before a claimed node is prepared or cordoned.', { default: [] }),
  after: hookList('Before a proven node is uncordoned and done.', { default: [] }),
})
