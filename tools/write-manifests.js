/**
 * Writes all manifests that are made from something else: `node tools/write-manifests.js [FOLDER]`.
 *
 * - crds/, from the objects in src/api, which the controller installs
 * - charts/drover, from crds/, manifests/ and tools/chart-values.js; only the templates that need
 *   values of their own are written by hand
 *
 * Tests fail if the files are not up to date.
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { parse, stringify } from 'yaml'
import { chartValues, tableOf, yamlOf } from './chart-values.js'

const root = dirname(dirname(fileURLToPath(import.meta.url)))
const read = (path) => readFileSync(join(root, path), 'utf8')

function write(path, text) {
  const file = join(process.argv[2] ?? root, path)
  mkdirSync(dirname(file), { recursive: true })
  writeFileSync(file, text)
}

const modules = [
  './api/plan/crd.ts',
  './api/policy/crd-policy.ts',
  './controller/setup/settings-table.ts',
]
const stdin = {
  contents: modules.map((path) => `export * from '${path}'`).join('\n'),
  resolveDir: join(root, 'src'),
}
const bundle = await build({ stdin, bundle: true, write: false, format: 'esm', platform: 'node' })
const { planCRD, policyCRD, SETTINGS } = await import(
  `data:text/javascript;base64,${Buffer.from(bundle.outputFiles[0].contents).toString('base64')}`
)

for (const crd of [planCRD, policyCRD]) {
  const file = `crds/${crd.spec.group}_${crd.spec.names.plural}.yaml`
  // kubectl and Helm read YAML 1.1, where Off without quotes is false.
  const options = { aliasDuplicateObjects: false, lineWidth: 0, compat: 'yaml-1.1' }
  write(file, stringify(crd, options))
  // Helm never deletes CRDs. Without the annotation Argo CD would, and all Plans with them.
  const kept = {
    ...crd,
    metadata: { ...crd.metadata, annotations: { 'helm.sh/resource-policy': 'keep' } },
  }
  write(`charts/drover/${file}`, stringify(kept, options))
}

/** Written by hand in the chart. */
const BY_HAND = ['config.yaml', 'deployment.yaml', 'namespace.yaml']

/**
 * The optional parts, each with the value that turns it on. `any-node` is in the template of the
 * pods.
 */
const PARTS = {
  admission: 'admission',
  channel: 'channel',
  kured: 'kured',
  monitoring: 'monitoring',
  'network-policy': 'networkPolicy',
}

const KURED = '.Values.settings.DROVER_KURED | default "kube-system/kured" | splitList "/"'

/** Text in the manifests of optional parts, and what takes its place. */
const REPLACED = {
  'channel.yaml': [
    [/(image: )drover:.*/, '$1{{ include "drover.image" . }}'],
    [
      /( {6}serviceAccountName: .*\n)/,
      `$1      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}\n`,
    ],
    [
      /( {18}- \{ key: node-role.kubernetes.io\/control-plane.*\n)/,
      `                  {{- if not .Values.anyNode }}\n$1                  {{- end }}\n`,
    ],
    [
      /( {8}- \{ key: node-role.kubernetes.io\/controlplane.*\n)/,
      `$1        {{- with .Values.tolerations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}\n`,
    ],
    [
      / {12}# The ring is this cluster[^]*--namespace=system-upgrade/,
      `            {{- if .Values.channel.contexts }}
            - --kubeconfig=/etc/drover-ring/kubeconfig
            - {{ printf "--context=%s" .Values.channel.contexts | quote }}
            - --tolerate={{ .Values.channel.tolerate | default 0 }}
            {{- else }}
            - --namespace={{ include "drover.namespace" . }}
            {{- end }}`,
    ],
  ],
  'plan-images.yaml': [
    [/(metadata\.name in )\[\]/, '$1{{ .Values.admission.exceptions | toJson }}'],
    [/\n {8}\[\n[^\]]*\]/, '\n        {{- .Values.admission.images | toPrettyJson | nindent 8 }}'],
  ],
  'rbac.yaml': [
    [/(namespace: )kube-system/g, `$1{{ ${KURED} | first }}`],
    [/(resourceNames: )\[kured\]/, `$1[{{ ${KURED} | last }}]`],
  ],
}

writeTemplates('manifests', 'templates')
for (const [part, value] of Object.entries(PARTS))
  writeTemplates(`manifests/components/${part}`, `templates/${part}`, value)

/** Writes the manifests in a folder as templates, which depend on `value` if it is given. */
function writeTemplates(from, to, value) {
  for (const file of readdirSync(join(root, from)).filter((name) => name.endsWith('.yaml'))) {
    if (['kustomization.yaml', ...BY_HAND].includes(file)) continue
    let text = read(`${from}/${file}`)
      // Prometheus and Grafana have templates of their own.
      .replaceAll('{{', '{{ "{{" }}')
      .replaceAll(
        /(namespace|kubernetes\.io\/metadata\.name): system-upgrade$/gm,
        '$1: {{ include "drover.namespace" . }}',
      )
    for (const [pattern, template] of REPLACED[file] ?? []) {
      if (text.search(pattern) < 0) throw new Error(`${from}/${file} does not contain ${pattern}`)
      text = text.replace(pattern, template)
    }
    if (value !== undefined) text = `{{- if (.Values.${value}).enabled }}\n${text}{{- end }}\n`
    write(
      `charts/drover/${to}/${file}`,
      `{{- /* Written by tools/write-manifests.js from ${from}/${file}. */}}\n${text}`,
    )
  }
}

const values = chartValues(SETTINGS, parse(read('manifests/config.yaml')).data)
const schema = { $schema: 'http://json-schema.org/draft-07/schema#', ...values }
write('charts/drover/values.schema.json', `${JSON.stringify(schema, null, 2)}\n`)
write(
  'charts/drover/values.yaml',
  `# Written by tools/write-manifests.js from tools/chart-values.js.\n${yamlOf(values)}`,
)
write(
  'charts/drover/README.md',
  read('charts/drover/README.md').replace(
    /(<!-- begin generated -->\n).*(?=<!-- end)/s,
    (_, begin) => begin + tableOf(values),
  ),
)
