/** Reads the cluster and the user of the current context from kubeconfig files. */
import { existsSync, statSync } from 'node:fs'
import { dirname, isAbsolute, join } from 'node:path'
import * as z from 'zod'
import { getOrSet } from '../../base/cached.ts'
import { DroverError, messageOf } from '../../base/errors.ts'
import { describeValidationError } from '../../base/validation-error.ts'
import { isObject, type JsonObject } from '../../base/json.ts'
import { readKubeconfigYaml } from './kubeconfig-yaml.ts'
import { isProxyURL, PROXY_URL_RULE } from './proxy.ts'

/** Empty text and null count as not set. */
const text = z
  .string({ error: 'the value must be a string; if it is a number, put it in quotes' })
  .nullish()
  .transform((value) => value || undefined)
const flag = z.boolean({ error: 'must be true or false' }).nullish()

const texts = z
  .array(z.string({ error: 'the value must be a string; if it is a number, put it in quotes' }), {
    error: 'must be a list',
  })
  .nullish()

const clusterShape = z.object({
  server: z.url({ protocol: /^https?$/, error: 'must be the URL of an API server' }),
  'certificate-authority': text,
  'certificate-authority-data': text,
  'insecure-skip-tls-verify': flag,
  'tls-server-name': text,
  'proxy-url': text.refine((url) => url === undefined || isProxyURL(url), {
    error: PROXY_URL_RULE,
  }),
  // Only passed on to plugins: Drover never asks for compression.
  'disable-compression': flag,
  extensions: z
    .array(z.object({ name: text, extension: z.unknown().optional() }), { error: 'must be a list' })
    .nullish(),
})
const execFields = z.object({
  command: z
    .string({ error: 'must be the name or path of an executable' })
    .min(1, { error: 'must be the name or path of an executable' }),
  args: texts,
  env: z
    .array(
      z.object({
        name: z.string({ error: 'must be the name of an environment variable' }),
        value: text,
      }),
      {
        error: 'must be a list',
      },
    )
    .nullish(),
  apiVersion: text,
  installHint: text,
  provideClusterInfo: flag,
  interactiveMode: text.pipe(
    z
      .enum(['Never', 'IfAvailable', 'Always'], { error: 'must be Never, IfAvailable or Always' })
      .optional(),
  ),
})
const userShape = z.object({
  token: text,
  tokenFile: text,
  username: text,
  password: text,
  'client-certificate': text,
  'client-certificate-data': text,
  'client-key': text,
  'client-key-data': text,
  as: text,
  'as-uid': text,
  'as-groups': texts,
  'as-user-extra': z
    .record(z.string(), texts, { error: 'must be a map whose values are lists of strings' })
    .nullish(),
  exec: execFields.nullish(),
  'auth-provider': z
    .looseObject({ name: z.string({ error: 'must be the name of an authentication provider' }) })
    .nullish(),
})

// kubectl refuses these combinations too. Accepting them would silently drop one of the fields.
const clusterFields = clusterShape.refine(
  (cluster) =>
    !(
      cluster['insecure-skip-tls-verify'] &&
      (cluster['certificate-authority'] || cluster['certificate-authority-data'])
    ),
  {
    path: ['insecure-skip-tls-verify'],
    error: 'a cluster cannot have both insecure-skip-tls-verify and a certificate authority',
  },
)
const userFields = userShape
  .refine(
    (user) =>
      user.as ||
      !(
        user['as-uid'] ||
        user['as-groups']?.length ||
        Object.keys(user['as-user-extra'] ?? {}).length
      ),
    {
      path: ['as'],
      error: 'a user to impersonate is required when as-uid, as-groups or as-user-extra is set',
    },
  )
  .refine((user) => !(user.exec && user['auth-provider']), {
    path: ['exec'],
    error: 'a user cannot have both exec and auth-provider',
  })
const contextFields = z.object({ cluster: text, user: text, namespace: text })

/** Entries that no context refers to are not validated, as in kubectl. */
const entries = z
  .array(z.looseObject({ name: z.string() }), {
    error: 'must be a list in which every entry has a name',
  })
  .nullish()
const document = z.object({
  'current-context': text,
  clusters: entries,
  contexts: entries,
  users: entries,
})

export type KubeconfigCluster = z.output<typeof clusterFields>
export type KubeconfigExec = z.output<typeof execFields>
export type KubeconfigUser = z.output<typeof userFields> & { readonly name: string }

export interface CurrentContext {
  readonly name: string
  readonly cluster: KubeconfigCluster
  /** Undefined when the context names no user: requests are then anonymous. */
  readonly user: KubeconfigUser | undefined
  readonly namespace: string | undefined
}

interface Source {
  readonly file: string
  readonly config: z.output<typeof document>
}

/**
 * Merges the files and returns the named context, or else the current one. As in kubectl, the first
 * file that sets a value wins, and paths are relative to the file they are in. Throws a DroverError
 * `Kubeconfig` that names the file and the field.
 */
export function readKubeconfig(files: readonly string[], contextName?: string): CurrentContext {
  const sources = files.map(sourceOf)
  const named = files.join(', ')
  const current = contextName ?? currentContextOf(sources)
  if (current === undefined)
    throw kubeconfigError(
      named,
      'current-context is not set; choose one with `kubectl config use-context`',
    )
  const context = find(sources, 'contexts', 'context', current, contextFields)
  if (context === undefined)
    throw kubeconfigError(
      named,
      `${contextName === undefined ? 'current-context' : '--context'} ${JSON.stringify(current)} does not match any context in the kubeconfig`,
    )
  const { cluster: clusterName, user: userName, namespace } = context.value
  if (clusterName === undefined)
    throw kubeconfigError(
      context.file,
      `context ${JSON.stringify(current)} does not specify a cluster`,
    )
  const cluster = find(sources, 'clusters', 'cluster', clusterName, clusterFields)
  if (cluster === undefined)
    throw kubeconfigError(
      named,
      `context ${JSON.stringify(current)} refers to cluster ` +
        `${JSON.stringify(clusterName)}, which is not defined`,
    )
  const user =
    userName === undefined ? undefined : find(sources, 'users', 'user', userName, userFields)
  if (userName !== undefined && user === undefined) {
    throw kubeconfigError(
      named,
      `context ${JSON.stringify(current)} refers to user ` +
        `${JSON.stringify(userName)}, which is not defined`,
    )
  }
  return {
    name: current,
    cluster: withPaths(cluster, ['certificate-authority']),
    user:
      user === undefined || userName === undefined
        ? undefined
        : { ...withCommand(user), name: userName },
    namespace,
  }
}

/**
 * False when there is no current context, or one that sets only a namespace. In a pod, kubectl then
 * uses the service account.
 */
export function selectsCluster(files: readonly string[]): boolean {
  const sources = files.map(sourceOf)
  const current = currentContextOf(sources)
  if (current === undefined) return false
  const context = find(sources, 'contexts', 'context', current, contextFields)
  // A missing context is a mistake, which `readKubeconfig` reports.
  return context === undefined || context.value.cluster !== undefined
}

/** A file's entries by name. Clusters and users are not validated. */
export interface Entries {
  readonly contexts: ReadonlyMap<string, Partial<z.output<typeof contextFields>>>
  readonly clusters: ReadonlyMap<string, unknown>
  readonly users: ReadonlyMap<string, unknown>
}

/** A context that is invalid has no fields here, and fails when it is used. */
export function entriesIn(file: string): Entries {
  const { config } = sourceOf(file)
  const byName = <T>(list: keyof Entries, read: (entry: Record<string, unknown>) => T) => {
    const found = new Map<string, T>()
    for (const entry of config[list] ?? []) getOrSet(found, entry.name, () => read(entry))
    return found
  }
  return {
    contexts: byName('contexts', ({ context }) => contextFields.safeParse(context).data ?? {}),
    clusters: byName('clusters', ({ cluster }) => cluster),
    users: byName('users', ({ user }) => user),
  }
}

/** The current context of those of the files that exist. */
export const currentContextIn = (files: readonly string[]): string | undefined =>
  currentContextOf(files.filter((file) => existsSync(file)).map(sourceOf))

/** A command may read hundreds of contexts from one file. */
const parsed = new Map<string, { readonly stamp: string; readonly source: Source }>()

function sourceOf(file: string): Source {
  const stats = attempt(file, () => statSync(file, { bigint: true }))
  // A pipe can be read only once, and writing to it changes its time.
  const stamp = stats.isFile() ? `${stats.ino} ${stats.size} ${stats.ctimeNs}` : `${stats.ino}`
  const known = parsed.get(file)
  if (known?.stamp === stamp) return known.source
  const source = { file, config: decoded(file, document, yamlOf(file), '') }
  parsed.set(file, { stamp, source })
  return source
}

const currentContextOf = (sources: readonly Source[]): string | undefined =>
  sources.map(({ config }) => config['current-context']).find((name) => name !== undefined)

interface Found<T> {
  readonly value: T
  readonly file: string
}

function find<T>(
  sources: readonly Source[],
  list: 'clusters' | 'contexts' | 'users',
  field: string,
  name: string,
  fields: z.ZodType<T>,
): Found<T> | undefined {
  for (const { file, config } of sources) {
    const at = config[list]?.findIndex((entry) => entry.name === name) ?? -1
    // A user without credentials is written as null.
    if (at >= 0)
      return {
        file,
        value: decoded(file, fields, config[list]?.[at]?.[field] ?? {}, `${list}[${at}].${field}`),
      }
  }
  return undefined
}

function withPaths<T extends object>({ value, file }: Found<T>, fields: readonly (keyof T)[]): T {
  const absolute = fields.flatMap((field) => {
    const path = value[field]
    return typeof path === 'string' ? [[field, relativeToFile(file, path)]] : []
  })
  return { ...value, ...Object.fromEntries(absolute) }
}

function withCommand(found: Found<z.output<typeof userFields>>): z.output<typeof userFields> {
  const user = withPaths(found, ['tokenFile', 'client-certificate', 'client-key'])
  // A command without a slash is looked up on the PATH.
  if (!user.exec?.command.includes('/')) return user
  return { ...user, exec: { ...user.exec, command: relativeToFile(found.file, user.exec.command) } }
}

const relativeToFile = (file: string, path: string): string =>
  isAbsolute(path) ? path : join(dirname(file), path)

function attempt<T>(file: string, work: () => T): T {
  try {
    return work()
  } catch (error) {
    throw kubeconfigError(file, messageOf(error))
  }
}

function yamlOf(file: string): JsonObject {
  // An empty file is valid.
  const read = attempt(file, () => readKubeconfigYaml(file)) ?? {}
  if (!isObject(read))
    throw kubeconfigError(file, 'not a kubeconfig: the top level must be a YAML mapping')
  return read
}

function decoded<T>(file: string, schema: z.ZodType<T>, value: unknown, root: string): T {
  const result = schema.safeParse(value)
  if (result.success) return result.data
  throw kubeconfigError(file, describeValidationError(result.error, root))
}

function kubeconfigError(where: string, message: string, cause?: unknown): DroverError {
  return new DroverError('Kubeconfig', `${where}: ${message}`, { retry: 'never', cause })
}
