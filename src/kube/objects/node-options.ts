/** Reads the options that a node's configuration passes to the Kubernetes programs. */
import { isGoTrue } from '../../base/text.ts'
import { nodeArgs } from './node-config.ts'
import type { Node } from './types.ts'

export type KubernetesProgram =
  | 'etcd'
  | 'kube-apiserver'
  | 'kube-controller-manager'
  | 'kube-scheduler'
  | 'kube-proxy'
  | 'kubelet'

export interface NodeOption {
  readonly program: KubernetesProgram
  /** Such as `--flag`, `feature gate NAME`, `feature gate NAME=false` or `admission plugin NAME`. */
  readonly name: string
}

/** Source: k3s, pkg/cli/cmds. */
const PROGRAM_OF: ReadonlyMap<string, KubernetesProgram> = new Map([
  ['etcd-arg', 'etcd'],
  ['kube-apiserver-arg', 'kube-apiserver'],
  ['kube-controller-manager-arg', 'kube-controller-manager'],
  ['kube-controller-arg', 'kube-controller-manager'],
  ['kube-scheduler-arg', 'kube-scheduler'],
  ['kube-proxy-arg', 'kube-proxy'],
  ['kubelet-arg', 'kubelet'],
])

/** A flag belongs to one program. Feature gates and admission plugins are the same in all. */
export const optionKey = ({ program, name }: NodeOption): string =>
  /^(feature gate|admission plugin) /.test(name) ? name : `${program} ${name}`

export const optionText = ({ program, name }: NodeOption): string => `${name} for ${program}`

export function nodeOptions(node: Node): NodeOption[] {
  const { role, flags } = nodeArgs(node)
  const options = new Map<string, NodeOption>()
  for (const flag of flags) {
    const program = PROGRAM_OF.get(flag.name)
    if (program === undefined) continue
    if (role === 'agent' && program !== 'kubelet' && program !== 'kube-proxy') continue
    for (const name of namesIn(program, flag.value)) {
      // The last value of a feature gate applies.
      const [gate, value] = name.split('=')
      options.set(`${program} ${gate} ${value === undefined ? '' : 'value'}`, { program, name })
    }
  }
  return [...options.values()]
}

/** `flag+=value` and `flag-=value` extend the default (k3s, `GetArgs` in pkg/util). */
function namesIn(program: KubernetesProgram, argument: string): string[] {
  const [, spelled = '', value = ''] = /^(?:--)?([^=]*)=?(.*)/s.exec(argument) ?? []
  const flag = spelled.replace(/[-+]$/, '').replaceAll('_', '-')
  const items = value.split(',').map((item) => item.replaceAll(' ', ''))
  if (program === 'etcd') return flag.startsWith('experimental-') ? ['--experimental-*'] : []
  if (flag === 'feature-gates') return items.flatMap(gateNames)
  if (/^(en|dis)able-admission-plugins$/.test(flag))
    return items.map((plugin) => `admission plugin ${plugin}`)
  return [`--${flag}`]
}

/** The name can have the prefix `kube:`, and the value is read by Go's strconv.ParseBool. */
function gateNames(item: string): string[] {
  const [name = '', value = ''] = item.replace(/^kube:/, '').split('=')
  return [`feature gate ${name}`, `feature gate ${name}=${isGoTrue(value)}`]
}
