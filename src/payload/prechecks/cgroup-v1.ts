/**
 * From Kubernetes 1.35 on, the kubelet exits on cgroup v1 unless `failCgroupV1` is false
 * (Kubernetes, pkg/kubelet/apis/config/validation/validation_linux.go). RKE2 and K3s keep that
 * default. By then, a server may have touched its datastore, which rules out a rollback.
 */
import { CGROUP_V1, crosses } from '../../api/known-risks.ts'
import type { Version } from '../../api/version.ts'
import type { Service } from '../find/find-service.ts'
import type { MachineFiles } from '../machine/host.ts'
import { Refusal } from '../refusal.ts'
import { flagValues } from '../find/service-config.ts'
import { readYamlEntries } from '../machine/yaml-file.ts'

const HEADER = { apiVersion: 'kubelet.config.k8s.io/v1beta1', kind: 'KubeletConfiguration' }
/** The values that Go's strconv.ParseBool reads as false. */
const FALSE = /^(?:0|f|F|false|False|FALSE)$/

/** What the kubelet will make of `failCgroupV1` after the restart. */
type Verdict =
  | { readonly starts: true }
  | { readonly starts: false; readonly cause?: string }
  | { readonly starts: undefined; readonly cause: string }

/**
 * Reads the settings from disk, so they need not be in effect yet. Only warns when they cannot all
 * be read.
 * @throws Refusal `CgroupV1`
 */
export function requireSupportedCgroups(
  machine: MachineFiles,
  service: Service,
  from: Version,
  to: Version,
  say: (text: string) => void,
): void {
  const { kubelet, dataDir } = service.configuration
  if (!crosses(CGROUP_V1, from, to) || kubelet.disabled) return
  if (!usesCgroupV1(machine, service.main.pid)) return
  const folder = `${dataDir}/agent/etc/kubelet.conf.d`
  const verdict = fromFlag(kubelet.args) ?? fromDropIns(machine, service, folder)
  if (verdict.starts === true) return
  const problem = `the machine uses cgroup v1, on which the kubelet of ${to.text} does not start unless failCgroupV1 is false`
  const unknown = verdict.starts === undefined ? verdict.cause : kubelet.unknown
  if (unknown !== undefined)
    return say(`warning: ${problem}; cannot check that setting because ${unknown}`)
  const file = `${folder}/99-cgroup-v1.conf`
  const remedy =
    verdict.cause === undefined
      ? `allow cgroup v1 by creating ${file} with the lines 'apiVersion: ${HEADER.apiVersion}', 'kind: ${HEADER.kind}' and 'failCgroupV1: false'`
      : 'correct that setting'
  throw new Refusal(
    'CgroupV1',
    `${problem}${verdict.cause === undefined ? '' : `, but ${verdict.cause}`}; boot the machine with cgroup v2 (kernel argument systemd.unified_cgroup_hierarchy=1), or ${remedy}`,
  )
}

/**
 * The kubelet checks only the type of /sys/fs/cgroup, so a hybrid hierarchy counts as v1
 * (`IsCgroup2UnifiedMode` in opencontainers/cgroups). Of stacked mounts, the last one is visible.
 */
function usesCgroupV1(machine: MachineFiles, pid: number): boolean {
  const mount = (machine.text(`/proc/${pid}/mountinfo`) ?? '')
    .split('\n')
    .findLast((line) => line.split(' ')[4] === '/sys/fs/cgroup')
  return mount !== undefined && !mount.includes(' - cgroup2 ')
}

/** The flag overrides all files (`kubeletConfigFlagPrecedence` in cmd/kubelet/app/server.go). */
function fromFlag(args: readonly string[]): Verdict | undefined {
  const arg = args.findLast((candidate) => /^fail[-_]cgroupv1(?:=|$)/.test(candidate))
  if (arg === undefined) return undefined
  return FALSE.test(arg.slice(arg.indexOf('=') + 1))
    ? { starts: true }
    : { starts: false, cause: 'kubelet-arg does not set fail-cgroupv1 to false' }
}

/**
 * The last drop-in with the field wins (`mergeKubeletConfigurations` in the same file). The merged
 * keys are then sorted and decoded regardless of case, so of several spellings the last one
 * counts: `failCgroupv1` overrides the default, but `FailCgroupV1` does not.
 */
function fromDropIns(machine: MachineFiles, service: Service, folder: string): Verdict {
  let spelling = 'failCgroupV1'
  let verdict: Verdict = { starts: false }
  for (const path of dropIns(machine, service, folder)) {
    const entries = readYamlEntries(machine, path)
    if (entries === undefined) return { starts: undefined, cause: `${path} cannot be parsed` }
    const { apiVersion, kind } = Object.fromEntries(entries)
    for (const [key, value] of entries) {
      if (key.toLowerCase() !== 'failcgroupv1' || key < spelling) continue
      if (apiVersion !== HEADER.apiVersion || kind !== HEADER.kind) {
        const cause = `${path} needs 'apiVersion: ${HEADER.apiVersion}' and 'kind: ${HEADER.kind}'`
        return { starts: false, cause }
      }
      const cause = `${path} sets it to ${JSON.stringify(value).slice(0, 20)}`
      spelling = key
      verdict = value === false ? { starts: true } : { starts: false, cause }
    }
  }
  return verdict
}

/**
 * Returns the files in the order in which the kubelet will read them. At each start, RKE2 and K3s
 * overwrite their defaults in the folder, and copy `config` and `config-dir` of `kubelet-arg` into
 * it (K3s, pkg/daemons/agent/agent.go).
 */
function dropIns(
  machine: MachineFiles,
  { distribution, configuration }: Service,
  folder: string,
): readonly string[] {
  const copied = (name: string): string | undefined => {
    const path = flagValues(configuration.kubelet.args, name).at(-1)
    return path === undefined || path.startsWith(folder) ? undefined : path
  }
  const [file, directory] = [copied('config'), copied('config-dir')]
  const sources = new Map(filesBelow(machine, folder).map((name) => [name, `${folder}/${name}`]))
  sources.delete(`00-${distribution}-defaults.conf`)
  if (file !== undefined) sources.set('10-cli-config.conf', file)
  for (const name of directory === undefined ? [] : filesBelow(machine, directory))
    sources.set(`20-cli-config-dir/${name}`, `${directory}/${name}`)
  // A folder's files come before any sibling whose name only begins with the folder's.
  const order = (name: string): string => name.replaceAll('/', '\0')
  return [...sources]
    .filter(([name]) => name.endsWith('.conf'))
    .toSorted(([a], [b]) => (order(a) < order(b) ? -1 : 1))
    .map(([, path]) => path)
}

/** Returns relative paths. Like the kubelet, it does not follow links to subfolders. */
function filesBelow(machine: MachineFiles, folder: string): readonly string[] {
  return (machine.list(folder) ?? []).flatMap((name) => {
    const path = `${folder}/${name}`
    return machine.link(path) === undefined && machine.stat(path)?.kind === 'directory'
      ? filesBelow(machine, path).map((inner) => `${name}/${inner}`)
      : name
  })
}
