/**
 * The values of the Helm chart: one JSON schema with descriptions and defaults, of which
 * values.yaml and the table in the README are made.
 */
import { stringify } from 'yaml'

const group = (properties) => ({ type: 'object', additionalProperties: false, properties })
const flag = (description, value = false) => ({ type: 'boolean', default: value, description })
const text = (description, value = '', more = {}) => ({
  type: 'string',
  default: value,
  description,
  ...more,
})
const list = (description, items, value = []) => ({
  type: 'array',
  default: value,
  description,
  items,
})

/** Set by the Deployment, or of use only outside a cluster. */
const NOT_FOR_USERS = ['name', 'namespace', 'nodeName', 'kubeConfig', 'masterURL', 'metricsAddress']

/**
 * What a setting may be, by its kind in src/controller/setup/setting-kinds.ts. Texts are allowed
 * everywhere, as in the ConfigMap.
 */
const KINDS = {
  text: { type: 'string' },
  'true or false': { enum: [true, false, 'true', 'false'] },
  number: { type: ['integer', 'string'], pattern: '^-?[0-9]+$' },
  duration: { type: 'string', pattern: '^(0|([0-9]+(\\.[0-9]+)?(ms|s|m|h))+)$' },
  'number or percentage': { type: ['integer', 'string'], pattern: '^([0-9]+%?)?$' },
  namespaces: { type: 'string', pattern: '^[-a-z0-9, ]*$' },
  'namespace/name': { type: 'string', pattern: '^[-a-z0-9]+/[-.a-z0-9]+$' },
}

/**
 * @param settings the table in src/controller/setup/settings-table.ts
 * @param config the data of manifests/config.yaml
 */
export function chartValues(settings, config) {
  const rows = Object.entries(settings).filter(([key]) => !NOT_FOR_USERS.includes(key))
  const properties = Object.fromEntries(
    rows.map(([, { env, kind, about }]) => [env, { ...KINDS[kind.name], description: about }]),
  )
  return group({
    image: group({
      repository: text(
        "The controller's image with its registry, such as `registry.example.com/drover`.",
        'drover',
        { minLength: 1 },
      ),
      tag: text("Tag of the image. Without it: the chart's `appVersion`."),
      digest: text('Digest of the image, `sha256:…`. It takes precedence over the tag.', '', {
        pattern: '^(sha256:[0-9a-f]{64})?$',
      }),
    }),
    imagePullSecrets: list('Names of Secrets in the namespace, with passwords for the registry.', {
      type: 'string',
      minLength: 1,
    }),
    replicas: {
      type: 'integer',
      minimum: 0,
      default: 2,
      description: 'Pods of the controller. One leads, the others wait.',
    },
    resources: {
      type: 'object',
      default: { requests: { cpu: '50m', memory: '128Mi' }, limits: { memory: '384Mi' } },
      description: 'Requests and limits of each pod.',
    },
    priorityClassName: text('Priority class of the pods.', 'system-cluster-critical'),
    tolerations: list('More tolerations, for servers with a taint of your own.', {
      type: 'object',
    }),
    anyNode: flag(
      'Run on any Linux node. Only for clusters without nodes that have the label `node-role.kubernetes.io/control-plane`. Keep other workloads away from the node: whoever is root there is root on every node.',
    ),
    hostNetwork: flag(
      'Use the network of the node. Port 8080 must be free there, and each replica needs a node of its own.',
    ),
    env: list('More variables of the controller, such as `HTTPS_PROXY` and `NO_PROXY`.', {
      type: 'object',
      required: ['name'],
    }),
    settings: {
      ...group(properties),
      default: config,
      description: 'Settings of the controller, under the names in `docs/settings.md`.',
    },
    uninstall: group({
      enabled: flag(
        'Run `drover uninstall` before `helm uninstall` deletes anything. It stops the controller, waits for upgrades that run, and gives back all nodes.',
        true,
      ),
    }),
    admission: group({
      enabled: flag(
        'Add admission policies for what RBAC cannot express. Needs Kubernetes 1.30 or newer.',
      ),
      images: list(
        'Upgrade images that Plans may run, without tag and digest.',
        { type: 'string', pattern: '^[\\w./:-]+$' },
        ['rancher/rke2-upgrade', 'rancher/k3s-upgrade'],
      ),
      exceptions: list('Names of Plans that may run any program as root.', {
        type: 'string',
        pattern: '^[a-z0-9.-]+$',
      }),
    }),
    kured: group({
      enabled: flag(
        "Allow the controller to hold kured's lock, for RolloutPolicies with `coordinate.kured`.",
      ),
    }),
    monitoring: group({
      enabled: flag(
        'Add a PodMonitor, alerts and a dashboard. Needs the Prometheus Operator, for example from Rancher Monitoring.',
      ),
    }),
    networkPolicy: group({
      enabled: flag(
        'Limit the connections of the controller to the API server, DNS, HTTPS and Prometheus.',
      ),
    }),
    global: {
      type: 'object',
      default: {},
      description:
        'Set by Rancher and RKE2. The registry in `cattle.systemDefaultRegistry` or `systemDefaultRegistry` is used for an image that names none.',
    },
  })
}

/** The default values as YAML, each below its description. */
export function yamlOf({ properties }, indent = '') {
  const entries = Object.entries(properties).map(([name, value]) => {
    if (value.default === undefined) return `${name}:\n${yamlOf(value, '  ')}`
    const comment = value.description.replaceAll(/(.{1,118})(?: |$)/g, '# $1\n')
    return comment + stringify({ [name]: value.default }, { lineWidth: 0 })
  })
  return entries.join('').replaceAll(/^(?=.)/gm, indent)
}

const TYPES = {
  string: 'text',
  boolean: 'true or false',
  integer: 'number',
  array: 'list',
  object: 'object',
}

/** A table in Markdown. */
export function tableOf(values) {
  const rows = rowsOf(values).map((cells) => `| ${cells.join(' | ')} |\n`)
  return `| value | type | default | meaning |\n| --- | --- | --- | --- |\n${rows.join('')}`
}

function rowsOf({ properties }, above = '') {
  return Object.entries(properties).flatMap(([name, value]) => {
    if (value.default === undefined) return rowsOf(value, `${above}${name}.`)
    const bounds = value.minimum === undefined ? '' : `, ${value.minimum} or more`
    const fallback =
      name === 'settings'
        ? 'see `values.yaml`'
        : value.default === ''
          ? ''
          : `\`${JSON.stringify(value.default).replaceAll('"', '')}\``
    return [[`\`${above}${name}\``, TYPES[value.type] + bounds, fallback, value.description]]
  })
}
