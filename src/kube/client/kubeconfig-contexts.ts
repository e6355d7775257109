/**
 * Lists the contexts of several kubeconfigs. kubectl merges their entries by name, but RKE2 and K3s
 * call every cluster, user and context `default`, so the first file would hide all the others. Such
 * a context is read from its own file instead.
 */
import { existsSync } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { DroverError } from '../../base/errors.ts'
import { entriesIn } from './kubeconfig-file.ts'
import { isFolder, kubeconfigsIn } from './kubeconfig-folder.ts'
import { type Clash, clashOf, type FileEntries } from './kubeconfig-overrides.ts'

export interface KnownContext {
  /** Unique. It is the context's name, unless that is taken, or is `default` in a folder. */
  readonly name: string
  readonly context: string
  /** The files to read. Undefined if merging all of them gives this context. */
  readonly files: readonly string[] | undefined
  /** Rancher has written this context for a server of the cluster that has that name. */
  readonly endpointOf: string | undefined
  /** An entry of an earlier file that applies as in kubectl, but may not be meant to. */
  readonly override: Clash | undefined
}

interface Source extends FileEntries {
  /** The name for its cluster `default`. */
  readonly label: string
  readonly isInFolder: boolean
}

/** @param paths files, of which those that do not exist are left out, and folders */
export function knownContexts(paths: readonly string[]): readonly KnownContext[] {
  const sources = [...new Set(paths)].filter((path) => existsSync(path)).flatMap(sourcesAt)
  const merged = sources.filter(({ isInFolder }) => !isInFolder)
  const ownNames = new Set(sources.flatMap(({ contexts }) => [...contexts.keys()]))
  const known = new Map<string, KnownContext>()
  for (const source of sources) {
    const earlier = source.isInFolder ? [] : merged.slice(0, merged.indexOf(source))
    const names = new Map<string, string>()
    for (const context of source.contexts.keys()) {
      const clash = clashOf(context, source, earlier)
      const namesake = earlier.find(({ contexts }) => contexts.has(context))?.contexts.get(context)
      const isSame = isDeepStrictEqual(namesake, source.contexts.get(context))
      if (isSame && clash === undefined) continue
      // kubectl cannot reach a context whose name is taken, so its second name changes no command.
      const isApart = source.isInFolder || namesake !== undefined || clash?.is === 'Collision'
      const isFree = (text: string): boolean =>
        !known.has(text) && (text === context || !ownNames.has(text))
      const name = namesFor(context, source).find(isFree) ?? `${context}@${source.file}`
      names.set(context, name)
      const files = isApart ? filesFor(context, source, merged) : undefined
      const endpointOf = names.get(proxiedContextOf(context, source) ?? '')
      known.set(name, { name, context, files, endpointOf, override: isApart ? undefined : clash })
    }
  }
  return [...known.values()]
}

function sourcesAt(path: string): readonly Source[] {
  if (!isFolder(path))
    return [{ ...entriesIn(path), file: path, label: labelOf(path), isInFolder: false }]
  return kubeconfigsIn(path).map((file) => {
    const entries = entriesIn(file)
    if (entries.contexts.size === 0)
      throw new DroverError('Kubeconfig', `${file}: the file has no context`, {
        retry: 'never',
        hint: 'Copy it again, or move it out of the folder',
      })
    const isNested = resolve(dirname(file)) !== resolve(path)
    return { ...entries, file, label: isNested ? labelOf(file) : stemOf(file), isInFolder: true }
  })
}

const stemOf = (file: string): string =>
  basename(file).replace(/(?<=.)(?:\.(?:ya?ml|json|conf|config|kubeconfig|txt))+$/i, '')

/** `shop/k3s.yaml` is named after its folder. */
const labelOf = (file: string): string =>
  /^(?:k3s|rke2|config|kubeconfig)$/i.test(stemOf(file))
    ? basename(dirname(resolve(file)))
    : stemOf(file)

/** In order of preference. Outside a folder, the first context keeps the name that kubectl has. */
function namesFor(context: string, { label, isInFolder }: Source): readonly string[] {
  const qualified = `${context}@${label}`
  if (context !== 'default') return [context, qualified]
  return isInFolder ? [label, qualified] : [context, label, qualified]
}

function filesFor(context: string, source: Source, merged: readonly Source[]): readonly string[] {
  const { cluster = '', user } = source.contexts.get(context) ?? {}
  const isWhole = source.clusters.has(cluster) && (user === undefined || source.users.has(user))
  const others = isWhole || source.isInFolder ? [] : merged.filter((other) => other !== source)
  return [source, ...others].map(({ file }) => file)
}

/**
 * For a cluster with an authorized endpoint, Rancher writes the context NAME, which leads through
 * its proxy, and then NAME-fqdn or NAME-SERVER, all with the user NAME (pkg/kubeconfig).
 */
function proxiedContextOf(context: string, { contexts, clusters }: Source): string | undefined {
  const isProxied = (name: string): boolean => {
    const { server } = Object(clusters.get(contexts.get(name)?.cluster ?? '')) as {
      server?: unknown
    }
    return typeof server === 'string' && /\/k8s\/clusters\/[^/]+\/?$/.test(server)
  }
  const { user } = contexts.get(context) ?? {}
  if (user === undefined || !context.startsWith(`${user}-`)) return undefined
  return contexts.get(user)?.user === user && isProxied(user) && !isProxied(context)
    ? user
    : undefined
}
