/** Turns settings such as `kubelet-arg` into the flags that RKE2 and K3s give to a component. */
import { readServiceArguments, valuesOfFlag } from '../../base/service-arguments.ts'
import { isSwitchOn } from '../find/service-config.ts'
import type { StaticPod } from '../find/static-pods.ts'
import type { StartCheck } from './start-check.ts'

export interface ConfiguredComponent {
  readonly program: 'kubelet' | Exclude<StaticPod, 'etcd'>
  readonly setting: string
  readonly disabledBy: string
}

/** The agent parses kube-proxy's flags even if that is disabled (K3s, pkg/agent/run.go). */
const ON_EVERY_NODE: readonly ConfiguredComponent[] = [
  { program: 'kubelet', setting: 'kubelet-arg', disabledBy: 'disable-agent' },
  { program: 'kube-proxy', setting: 'kube-proxy-arg', disabledBy: 'disable-agent' },
]

/** Without etcd: `etcd-arg` goes into a file whose unknown keys are ignored. */
const ON_SERVERS: readonly ConfiguredComponent[] = [
  { program: 'kube-apiserver', setting: 'kube-apiserver-arg', disabledBy: 'disable-apiserver' },
  { program: 'kube-scheduler', setting: 'kube-scheduler-arg', disabledBy: 'disable-scheduler' },
  {
    program: 'kube-controller-manager',
    setting: 'kube-controller-manager-arg',
    disabledBy: 'disable-controller-manager',
  },
  {
    program: 'cloud-controller-manager',
    setting: 'kube-cloud-controller-manager-arg',
    disabledBy: 'disable-cloud-controller',
  },
]

export interface ComponentFlag {
  /** Without the leading `--`, and with `-` for `_`. */
  readonly name: string
  readonly value: string
}

/** klog's own flags. */
export const LOG_FLAG =
  /^(?:add-dir-header|(?:also)?logtostderr|log-(?:backtrace-at|dir|file|file-max-size)|one-output|skip-(?:log-)?headers|[a-z-]*stderr-?threshold[a-z-]*)$/

/** These never reach the component (RKE2, pkg/logging and pkg/executor/staticpod). */
const TAKEN_BY_RKE2: Partial<Record<ConfiguredComponent['program'], RegExp>> = {
  kubelet: LOG_FLAG,
  'kube-apiserver': /^(?:advertise-port|basic-auth-file)$/,
}

export function enabledComponents({ service }: StartCheck): readonly ConfiguredComponent[] {
  if (service.role === 'agent') return ON_EVERY_NODE
  return [...ON_EVERY_NODE, ...ON_SERVERS].filter(
    ({ disabledBy }) =>
      !isSwitchOn(service.configuration.sources, service.distribution, disabledBy),
  )
}

export function flagsOf(
  { service, args }: StartCheck,
  { program, setting }: ConfiguredComponent,
): ComponentFlag[] {
  const { config, strayWords } = service.configuration.sources
  const { flags } = readServiceArguments(args, strayWords)
  const inFiles = [config[setting]].flat().map(textOfEntry)
  const entries = [...inFiles, ...valuesOfFlag(flags, setting)].filter((entry) => entry !== '')
  const taken = service.distribution === 'rke2' ? TAKEN_BY_RKE2[program] : undefined
  return (program === 'kubelet' ? withoutSwallowed(entries) : entries)
    .map(flagOf)
    .filter(({ name }) => taken?.test(name) !== true)
}

/** `- max-pods: 250` is a map, and the component gets it as Go prints it. */
function textOfEntry(entry: unknown): string {
  if (entry === undefined || entry === null) return ''
  if (typeof entry === 'string') return entry.trim()
  return typeof entry === 'object' ? `[{${Object.keys(entry)[0]}}]` : JSON.stringify(entry)
}

/** The entry after one without `=` is dropped (`extractConfigArgs` in K3s' pkg/daemons/agent). */
function withoutSwallowed(entries: readonly string[]): readonly string[] {
  const [first, ...rest] = entries
  if (first === undefined) return []
  return [first, ...withoutSwallowed(first.includes('=') ? rest : rest.slice(1))]
}

/** `+=` and `-=` add to the default value (`GetArgs` in K3s' pkg/util/args.go). */
function flagOf(entry: string): ComponentFlag {
  const [key = '', ...value] = entry.replace(/^(?:--){1,2}/, '').split('=')
  return {
    name: key.replace(/[-+]+$/, '').replaceAll('_', '-'),
    value: value.length === 0 ? 'true' : value.join('='),
  }
}
