/**
 * Gates and hooks of a RolloutPolicy: conditions outside of Drover that must be met before a
 * rollout continues. Durations are in milliseconds.
 */
import * as f from './policy-fields.ts'
import { type JsonPath, parseJsonPath } from '../../kube/objects/json-path.ts'
import { validateLabelKey } from '../../kube/objects/label-validation.ts'

const COMPARISONS = ['eq', 'ne', 'gt', 'ge', 'lt', 'le'] as const
const comparison = f.choice(COMPARISONS)
const operator = f.choice([...COMPARISONS, 'in', 'notIn', 'exists', 'absent'])
export type GateOperator = f.TypeOf<typeof operator>

const shortText = f.notEmpty(f.textWithin({ maxLength: 253 }))
const invalid = (error: string) => ({ is: 'Failed', error }) as const

const path = f.parsed(f.textWithin({ maxLength: 512 }), parseJsonPath, 'JSONPath')

const condition = f.object({
  type: shortText('Type of the status condition to check, such as Ready.', { required: true }),
  status: shortText('Status that the condition must have. Defaults to True.', { default: 'True' }),
})

const CONDITION_OR_PATH = 'must specify exactly one of condition or path'
const OPERATOR_WITH_PATH = 'operator is required with path, and not allowed with condition'

const expectation = f.object(
  {
    condition: condition(
      'Status condition that the object must have. A condition whose observedGeneration is ' +
        "older than the object's generation does not count. Cannot be combined with path.",
    ),
    path: path(
      'JSONPath of the field to check, such as .status.phase. If the path contains [*], ' +
        'every item of the list must pass the check. JSONPath filters are not supported. The ' +
        'operator field must also be set.',
    ),
    operator: operator(
      'Operator used to check the field that "path" selects. eq and ne compare the field ' +
        'with "value" as a string. gt, ge, lt and le compare the field with "value" as a ' +
        'number or quantity. in and notIn check whether the field is one of "values". exists ' +
        'and absent check only whether the field is present.',
    ),
    value: f.textOrNumber(
      'Value to compare with the field that "path" selects. Required for the operators eq, ' +
        'ne, gt, ge, lt and le.',
    ),
    values: f.list(f.textOrNumber, { minItems: 1, maxItems: 50, ...f.ATOMIC })(
      'Values to compare with the field that "path" selects. Required for the operators in ' +
        'and notIn. Between 1 and 50 items.',
    ),
  },
  { cel: 'has(self.condition) != has(self.path)', message: CONDITION_OR_PATH },
  { cel: 'has(self.path) == has(self.operator)', message: OPERATOR_WITH_PATH },
  {
    cel: "has(self.values) == (has(self.operator) && self.operator in ['in', 'notIn'])",
    message: 'values is required with the operators in and notIn, and not allowed otherwise',
  },
  {
    cel: "has(self.value) == (has(self.operator) && self.operator in ['eq', 'ne', 'gt', 'ge', 'lt', 'le'])",
    message:
      'value is required with the operators eq, ne, gt, ge, lt and le, and not allowed otherwise',
  },
)

export type Expectation =
  | ({ readonly is: 'condition' } & f.TypeOf<typeof condition>)
  | {
      readonly is: 'path'
      readonly path: JsonPath
      readonly operator: GateOperator
      /**
       * One for the operators that compare, any number for `in` and `notIn`, none for `exists` and
       * `absent`.
       */
      readonly values: readonly string[]
    }

function toExpectation(fields: f.TypeOf<typeof expectation>): f.DecodeResult<Expectation> {
  const { condition: wanted, path: field, operator: compare, value, values } = fields
  if ((wanted === undefined) === (field === undefined)) return invalid(CONDITION_OR_PATH)
  if ((field === undefined) !== (compare === undefined)) return invalid(OPERATOR_WITH_PATH)
  const takesValues = compare === 'in' || compare === 'notIn'
  if ((values !== undefined) !== takesValues)
    return invalid(
      takesValues
        ? `values is required with operator ${compare}`
        : 'values is only allowed with the operators in and notIn',
    )
  const takesValue = COMPARISONS.some((known) => known === compare)
  if ((value !== undefined) !== takesValue)
    return invalid(
      takesValue
        ? `value is required with operator ${compare}`
        : 'value is only allowed with the operators eq, ne, gt, ge, lt and le',
    )
  const found =
    wanted === undefined
      ? {
          is: 'path',
          path: field,
          operator: compare,
          values: values ?? (value === undefined ? [] : [value]),
        }
      : { is: 'condition', ...wanted }
  // The first two checks guarantee either a condition, or a path with an operator.
  return { is: 'Ok', value: found as Expectation }
}

const matching = (pattern: RegExp, maxLength: number, error: string) =>
  f.checked(f.textWithin({ maxLength }), (value) => pattern.test(value), error)
const apiVersion = matching(
  /^([a-z0-9]([-a-z0-9.]*[a-z0-9])?\/)?v[a-z0-9]+$/,
  253,
  'must be an API version such as v1 or apps/v1',
)
const objectKind = matching(/^[A-Z][A-Za-z0-9]{0,62}$/, 253, 'must be a kind such as Deployment')
const pem = matching(
  /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/,
  65_536,
  'must contain PEM-encoded certificates',
)

const objectFields = f.object(
  {
    apiVersion: apiVersion('API version of the objects to check, such as apps/v1.', {
      required: true,
    }),
    kind: objectKind('Kind of the objects to check, such as Deployment. Secret is not allowed.', {
      required: true,
      as: 'of',
    }),
    namespace: shortText(
      'Namespace of the objects to check. Leave unset for cluster-scoped objects, or to apply ' +
        'the selector to all namespaces.',
    ),
    name: shortText('Name of the object to check. Specify either name or selector.'),
    selector: f.labelSelector(
      'Selects the objects to check by label. At least one object must match. ' +
        'Specify either name or selector.',
    ),
    expect: f.list(f.parsed(expectation, toExpectation), {
      minItems: 1,
      maxItems: 20,
      ...f.ATOMIC,
    })(
      'Requirements that each checked object must meet before the rollout can continue. ' +
        'Between 1 and 20 items.',
      {
        required: true,
      },
    ),
  },
  {
    message: 'must specify exactly one of name or selector',
    cel: 'has(self.name) != has(self.selector)',
    isValid: ({ name, selector }) => (name === undefined) !== (selector === undefined),
  },
  {
    // Messages in the status of Plans quote the object's values, and more users may read Plans than
    // Secrets.
    message: 'kind must not be Secret',
    cel: "self.apiVersion != 'v1' || self.kind != 'Secret'",
    isValid: (check) => check.apiVersion !== 'v1' || check.of !== 'Secret',
  },
)

const secretKey = f.object({
  name: shortText("Name of the Secret, in the policy's namespace.", { required: true }),
  key: shortText("Key of the entry to read from the Secret's data.", { required: true }),
})

function readURL(value: string): f.DecodeResult<string> {
  if (!URL.canParse(value))
    return invalid(
      `must be a URL such as https://prometheus.monitoring:9090, got ${JSON.stringify(value)}`,
    )
  const { protocol, username, password, search, hash } = new URL(value)
  if (protocol !== 'http:' && protocol !== 'https:')
    return invalid('must start with http:// or https://')
  if (username !== '' || password !== '')
    return invalid('must not contain credentials; store a token in a Secret and set tokenSecretRef')
  if (search !== '' || hash !== '')
    return invalid(
      'must not contain a query string or fragment; put the PromQL expression in the query field',
    )
  return { is: 'Ok', value: value.replace(/\/+$/, '') }
}
const url = f.parsed(f.textWithin({ pattern: '^https?://', maxLength: 2048 }), readURL, 'URL')

const sample = f.object({
  operator: comparison(
    'Operator that compares each sample of the query result with the number in "value": ' +
      'eq, ne, gt, ge, lt or le.',
    { required: true },
  ),
  value: f.number('Number that each sample of the query result is compared with.', {
    required: true,
  }),
})

const prometheusFields = f.object(
  {
    url: url(
      'Base URL of the Prometheus server, without /api/v1/query, such as ' +
        'https://prometheus.monitoring:9090.',
      { required: true },
    ),
    query: f.notEmpty(f.textWithin({ minLength: 1, maxLength: 4096 }))(
      'PromQL expression to evaluate. It must return an instant vector or a scalar.',
      {
        required: true,
      },
    ),
    expect: sample(
      'Comparison that every sample of the query result must satisfy before the rollout can ' +
        'continue.',
      { required: true },
    ),
    emptyIs: f.choice(['Pass', 'Hold'])(
      'What to do if the Prometheus query returns no samples. Pass: treat the check as ' +
        'passed. Hold: block the rollout. Defaults to Hold.',
      { default: 'Hold' },
    ),
    caBundle: pem(
      'PEM-encoded CA certificates to trust for the Prometheus server, in addition to the ' +
        "system's CA certificates. Cannot be combined with caSecretRef.",
    ),
    caSecretRef: secretKey(
      'Reference to a key in a Secret that contains PEM-encoded CA certificates to trust ' +
        'for the Prometheus server. The Secret must have the label drover.io/readable=true. ' +
        'Cannot be combined with caBundle.',
    ),
    tokenSecretRef: secretKey(
      'Reference to a key in a Secret that contains a bearer token for the Prometheus ' +
        'server. The Secret must have the label drover.io/readable=true.',
    ),
  },
  {
    message: 'must not specify both caBundle and caSecretRef',
    cel: '!(has(self.caBundle) && has(self.caSecretRef))',
    isValid: ({ caBundle, caSecretRef }) => caBundle === undefined || caSecretRef === undefined,
  },
)

const podsAbsentFields = f.object(
  {
    namespace: shortText('Namespace in which to look for the pods. Defaults to all namespaces.'),
    selector: f.labelSelector(
      'Label selector for the pods that must be gone before the rollout can continue.',
      { required: true },
    ),
    onNode: f.flag(
      "If true, only pods on the node being upgraded are checked. Only valid if the gate's " +
        '"at" field lists nothing other than NodeStart and NodeEnd. Defaults to false.',
      { default: false },
    ),
  },
  {
    message:
      'must specify a namespace or a non-empty selector; otherwise the check matches every ' +
      'pod in the cluster and never passes',
    isValid: ({ namespace, selector: { matchLabels = {}, matchExpressions = [] } }) =>
      namespace !== undefined || Object.keys(matchLabels).length > 0 || matchExpressions.length > 0,
  },
)

/** The field `is` distinguishes the checks. */
const tagged = <const K extends string, T>(kind: K, fields: f.FieldKind<T>) =>
  f.mapped(fields, (value) => ({ is: kind, ...value }))
const objectCheck = tagged('object', objectFields)
const prometheusCheck = tagged('prometheus', prometheusFields)
const podsAbsentCheck = tagged('podsAbsent', podsAbsentFields)

const position = f.choice(['PlanStart', 'NodeStart', 'NodeEnd', 'WaveEnd', 'PlanEnd'])
const positions = f.checked(
  f.list(position, { minItems: 1, maxItems: 5, ...f.ATOMIC }),
  f.areUnique,
  'must not contain duplicates',
)

const gate = f.object(
  {
    name: f.name({ maxLength: 63 })(
      'Name of this gate (a check that the rollout waits for), shown in status messages. ' +
        'Must be unique within the policy.',
      {
        required: true,
      },
    ),
    at: positions(
      'Points in the rollout at which this check must pass. PlanStart: before the first ' +
        'node is upgraded. NodeStart: before each node is upgraded. NodeEnd: after a node is ' +
        'upgraded and verified, before it is uncordoned. WaveEnd: before the next wave of ' +
        'nodes starts. PlanEnd: throughout spec.release.soak, which must be set.',
      { required: true },
    ),
    object: objectCheck(
      'Checks the conditions or fields of Kubernetes objects. The controller ' +
        'needs RBAC permission to read them.',
    ),
    prometheus: prometheusCheck(
      'Runs a Prometheus query and compares the result with an expected value.',
    ),
    podsAbsent: podsAbsentCheck(
      'Blocks the rollout until no pods match a selector. Pods that have succeeded or ' +
        'failed are ignored.',
    ),
    stableFor: f.duration(
      'How long this check must pass without interruption before the rollout continues. ' +
        'Defaults to 0s.',
      {
        default: '0s',
        as: 'stableForMs',
      },
    ),
    timeout: f.duration(
      'How long to wait for this check to pass before taking the action set in onTimeout. ' +
        'If unset, the rollout waits indefinitely.',
      {
        as: 'timeoutMs',
      },
    ),
    onTimeout: f.choice(['Pause', 'Fail', 'Continue'])(
      'What to do if this check does not pass within its timeout. Pause: keep waiting, and ' +
        'report the Plan as stalled. Fail: stop the rollout until you run "kubectl drover ' +
        'retry" (for a check at NodeEnd, mark the node as failed instead). Continue: proceed ' +
        'as if the check had passed. Defaults to Pause.',
      { default: 'Pause' },
    ),
  },
  {
    message: 'must specify exactly one of object, prometheus or podsAbsent',
    cel: '(has(self.object) ? 1 : 0) + (has(self.prometheus) ? 1 : 0) + (has(self.podsAbsent) ? 1 : 0) == 1',
    isValid: ({ object, prometheus, podsAbsent }) =>
      [object, prometheus, podsAbsent].filter((check) => check !== undefined).length === 1,
  },
  {
    message: 'podsAbsent.onNode is only allowed for gates at NodeStart or NodeEnd',
    cel: "!has(self.podsAbsent) || !has(self.podsAbsent.onNode) || !self.podsAbsent.onNode || self.at.all(where, where in ['NodeStart', 'NodeEnd'])",
    isValid: ({ at, podsAbsent }) =>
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
export type GateSpec = Omit<GateFields, GateCheck['is']> & { readonly check: GateCheck }

const toGate = ({ object, prometheus, podsAbsent, ...rest }: GateFields): GateSpec => ({
  ...rest,
  // The rules of a gate ensure that there is exactly one.
  check: (object ?? prometheus ?? podsAbsent) as GateCheck,
})
export const gates = f.listByName('gate', f.mapped(gate, toGate), { maxItems: 20 })

function readAnnotation(value: string): f.DecodeResult<string> {
  const errors = validateLabelKey(value)
  const prefix = value.includes('/') ? value.slice(0, value.indexOf('/')) : ''
  if (errors.length > 0)
    return invalid(`${JSON.stringify(value)} is not a valid annotation key: ${errors.join('; ')}`)
  if (prefix === '')
    return invalid(`${JSON.stringify(value)} must have a prefix, as in example.com/ready`)
  if (/(^|\.)(drover\.io|cattle\.io|kubernetes\.io|k8s\.io)$/.test(prefix))
    return invalid(`${JSON.stringify(value)} must not use the reserved prefix ${prefix}`)
  return { is: 'Ok', value }
}

const annotation = f.parsed(f.textWithin({ maxLength: 317 }), readAnnotation, 'annotation key')

const hook = f.object({
  name: f.name({ maxLength: 63 })('Name of the hook, shown in status messages.', {
    required: true,
  }),
  ackAnnotation: annotation(
    'Key of the node annotation that the external program sets to let Drover continue, ' +
      "such as example.com/ready. The program must copy the value of the node's " +
      'drover.io/hook-request annotation into this annotation.',
    { required: true },
  ),
  timeout: f.duration(
    'How long to wait for the external program to set its annotation on the node before ' +
      'reporting the Plan as stalled. Drover keeps waiting even after this timeout. If ' +
      'unset, there is no timeout.',
    { as: 'timeoutMs' },
  ),
})
export type HookSpec = f.TypeOf<typeof hook>

const hookList = f.checked(
  f.listByName('hook', hook, { maxItems: 10 }),
  // One annotation cannot acknowledge two hooks separately.
  (all) => f.areUnique(all.map(({ ackAnnotation }) => ackAnnotation)),
  'each hook must have a different ackAnnotation',
)

export const hooks = f.group({
  before: hookList(
    "External programs to wait for before a node is cordoned or the Plan's prepare " +
      'container runs on it. Each program must confirm by setting an annotation on the ' +
      'node. At most 10 hooks are allowed.',
    { default: [] },
  ),
  after: hookList(
    'External programs to wait for after a node is upgraded and verified, before it is ' +
      'uncordoned. Each program must confirm by setting an annotation on the node. At most ' +
      '10 hooks are allowed.',
    { default: [] },
  ),
})
