/**
 * Reads the configuration that RKE2 and K3s publish in annotations of the Node at every start (k3s,
 * pkg/nodeconfig).
 */
import type { Node } from './types.ts'

/** The command line with the configuration file. `--flag=value` is split in two. */
export function nodeArgs(node: Node): readonly unknown[] {
  const args = published(node, 'node-args')
  return Array.isArray(args) ? args : []
}

export function isFlagSet(args: readonly unknown[], flag: string): boolean {
  const index = args.lastIndexOf(flag)
  const value = args[index + 1]
  return index >= 0 && !(typeof value === 'string' && /^(?:false|f|0)$/i.test(value))
}

/** The environment variable that stands for a flag. */
export function nodeEnv(node: Node, flag: string): unknown {
  const env = Object(published(node, 'node-env')) as Readonly<Record<string, unknown>>
  const name = flag.toUpperCase().replaceAll('-', '_')
  return env[`RKE2_${name}`] ?? env[`K3S_${name}`]
}

function published({ metadata }: Node, name: 'node-args' | 'node-env'): unknown {
  const text =
    metadata?.annotations?.[`rke2.io/${name}`] ?? metadata?.annotations?.[`k3s.io/${name}`]
  try {
    return text === undefined ? undefined : JSON.parse(text)
  } catch {
    return undefined
  }
}

/** RKE2's static pods, with the flag that disables each (k3s, pkg/cli/cmds/server.go). */
const DISABLED_BY = {
  etcd: '--disable-etcd',
  'kube-apiserver': '--disable-apiserver',
  'kube-controller-manager': '--disable-controller-manager',
  'kube-scheduler': '--disable-scheduler',
  'cloud-controller-manager': '--disable-cloud-controller',
  'kube-proxy': '--disable-kube-proxy',
} as const

export type ControlPlaneComponent = keyof typeof DISABLED_BY

export const COMPONENTS = Object.keys(DISABLED_BY) as readonly ControlPlaneComponent[]

/** These bring their own cloud controller (rke2, pkg/cli/cmds/root.go). */
const BUNDLED_PROVIDERS: readonly unknown[] = ['rancher-vsphere', 'harvester']

export interface StaticPodConfig {
  readonly disabled: readonly ControlPlaneComponent[]
  /** Components whose image the configuration sets, so that a release does not change it. */
  readonly pinned: readonly ControlPlaneComponent[]
}

/** Undefined if the node has the defaults, as most of a large cluster's nodes do. */
export function staticPodConfig(node: Node): StaticPodConfig | undefined {
  const args = nodeArgs(node)
  const env = Object(published(node, 'node-env')) as Readonly<Record<string, unknown>>
  const setting = (name: string): unknown => {
    const index = args.lastIndexOf(`--${name}`)
    return index >= 0 ? args[index + 1] : env[`RKE2_${name.toUpperCase().replaceAll('-', '_')}`]
  }
  const disabled = COMPONENTS.filter(
    (component) =>
      isFlagSet(args, DISABLED_BY[component]) ||
      (component === 'cloud-controller-manager' &&
        BUNDLED_PROVIDERS.includes(setting('cloud-provider-name'))),
  )
  const pinned = COMPONENTS.filter((component) => (setting(`${component}-image`) ?? '') !== '')
  return disabled.length + pinned.length === 0 ? undefined : { disabled, pinned }
}
