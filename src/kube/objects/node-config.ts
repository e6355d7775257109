/**
 * Reads the configuration that RKE2 and K3s publish in annotations of the Node at every start (k3s,
 * pkg/nodeconfig).
 */
import {
  isServiceSwitch,
  readServiceArguments,
  type ServiceFlag,
  strayWordRule,
  type StrayWordRule,
  valuesOfFlag,
} from '../../base/service-arguments.ts'
import { isGoTrue } from '../../base/text.ts'
import type { Node } from './types.ts'

export interface NodeArgs {
  readonly role: 'server' | 'agent' | undefined
  /** The command line with the configuration file. */
  readonly words: readonly string[]
  /** Those that take effect in the node's release. */
  readonly flags: readonly ServiceFlag[]
}

export function nodeArgs(node: Node): NodeArgs {
  const args = published(node, 'node-args')
  const words = Array.isArray(args) ? rejoined(args.filter((word) => typeof word === 'string')) : []
  const role = words.find(isRole)
  const { flags } = readServiceArguments(words, strayWordRuleOf(node, role))
  return { role, words, flags }
}

const isRole = (word: string): word is 'server' | 'agent' => word === 'server' || word === 'agent'

/**
 * The annotation splits every `--name=value` in two. That would leave a stray word after a switch,
 * and in `--kubelet-arg --name=value`.
 */
function rejoined(split: readonly string[]): string[] {
  const words: string[] = []
  for (const word of split) {
    const last = words.at(-1) ?? ''
    const isComponentFlag = /^-[^=]+-arg$/.test(words.at(-2) ?? '')
    const lacksValue = /^--[^=]+$/.test(last) && (isServiceSwitch(last) || isComponentFlag)
    if (lacksValue && !word.startsWith('-') && !isRole(word)) words.splice(-1, 1, `${last}=${word}`)
    else words.push(word)
  }
  return words
}

function strayWordRuleOf({ status }: Node, role: NodeArgs['role'] = 'server'): StrayWordRule {
  const version = status?.nodeInfo?.kubeletVersion ?? ''
  const [, minor, patch] = /^v1\.(\d+)\.(\d+)/.exec(version)?.map(Number) ?? []
  if (minor === undefined || patch === undefined) return strayWordRule(undefined, role)
  const distribution = version.includes('k3s') ? 'k3s' : 'rke2'
  return strayWordRule({ distribution, minor, patch }, role)
}

/** As Go's strconv.ParseBool reads the last value. */
export const endsWithTrue = (values: readonly string[]): boolean => isGoTrue(values.at(-1) ?? '')

export const isFlagSet = ({ flags }: NodeArgs, name: string): boolean =>
  endsWithTrue(valuesOfFlag(flags, name))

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
  etcd: 'disable-etcd',
  'kube-apiserver': 'disable-apiserver',
  'kube-controller-manager': 'disable-controller-manager',
  'kube-scheduler': 'disable-scheduler',
  'cloud-controller-manager': 'disable-cloud-controller',
  'kube-proxy': 'disable-kube-proxy',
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
  const setting = (name: string): unknown =>
    valuesOfFlag(args.flags, name).at(-1) ?? env[`RKE2_${name.toUpperCase().replaceAll('-', '_')}`]
  const disabled = COMPONENTS.filter(
    (component) =>
      isFlagSet(args, DISABLED_BY[component]) ||
      (component === 'cloud-controller-manager' &&
        BUNDLED_PROVIDERS.includes(setting('cloud-provider-name'))),
  )
  const pinned = COMPONENTS.filter((component) => (setting(`${component}-image`) ?? '') !== '')
  return disabled.length + pinned.length === 0 ? undefined : { disabled, pinned }
}
