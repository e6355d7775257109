/**
 * From Kubernetes 1.35 on, the kubelet exits on cgroup v1 unless `failCgroupV1` is false
 * (Kubernetes, pkg/kubelet/apis/config/validation/validation_linux.go). RKE2 and K3s keep that
 * default. By then, a server may have touched its datastore, which rules out a rollback.
 */
import { CGROUP_V1, crosses } from '../../api/releases/known-risks.ts'
import type { Version } from '../../api/releases/version.ts'
import type { Service } from '../find/find-service.ts'
import type { MachineFiles } from '../machine/host.ts'
import { readYamlEntries } from '../machine/yaml-file.ts'
import { Refusal } from '../refusal.ts'
import { KUBELET_HEADER, kubeletDropInFolder, kubeletDropIns } from './kubelet-drop-ins.ts'

/** The values that Go's strconv.ParseBool reads as false. */
const FALSE = /^(?:0|f|F|false|False|FALSE)$/

/** What the kubelet will make of `failCgroupV1` after the restart. */
type Verdict =
  | { readonly is: 'Starts' }
  | { readonly is: 'Fails'; readonly cause?: string }
  | { readonly is: 'Unknown'; readonly cause: string }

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
  const { kubelet } = service.configuration
  if (!crosses(CGROUP_V1, from, to) || kubelet.disabled) return
  if (!usesCgroupV1(machine, service.main.pid)) return
  const folder = kubeletDropInFolder(service)
  const verdict = fromFlag(kubelet.args) ?? fromDropIns(machine, service)
  if (verdict.is === 'Starts') return
  const problem = `the machine uses cgroup v1, on which the kubelet of ${to.text} does not start unless failCgroupV1 is false`
  const unknown = verdict.is === 'Unknown' ? verdict.cause : kubelet.unknown
  if (unknown !== undefined)
    return say(`warning: ${problem}; cannot check that setting because ${unknown}`)
  const file = `${folder}/99-cgroup-v1.conf`
  const remedy =
    verdict.cause === undefined
      ? `allow cgroup v1 by creating ${file} with the lines 'apiVersion: ${KUBELET_HEADER.apiVersion}', 'kind: ${KUBELET_HEADER.kind}' and 'failCgroupV1: false'`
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
    ? { is: 'Starts' }
    : { is: 'Fails', cause: 'kubelet-arg does not set fail-cgroupv1 to false' }
}

/**
 * The last drop-in with the field wins (`mergeKubeletConfigurations` in the same file). The merged
 * keys are then sorted and decoded regardless of case, so of several spellings the last one
 * counts: `failCgroupv1` overrides the default, but `FailCgroupV1` does not.
 */
function fromDropIns(machine: MachineFiles, service: Service): Verdict {
  let spelling = 'failCgroupV1'
  let verdict: Verdict = { is: 'Fails' }
  for (const path of kubeletDropIns(machine, service)) {
    const entries = readYamlEntries(machine, path)
    if (entries === undefined) return { is: 'Unknown', cause: `${path} cannot be parsed` }
    const { apiVersion, kind } = Object.fromEntries(entries)
    for (const [key, value] of entries) {
      if (key.toLowerCase() !== 'failcgroupv1' || key < spelling) continue
      if (apiVersion !== KUBELET_HEADER.apiVersion || kind !== KUBELET_HEADER.kind) {
        const cause = `${path} needs 'apiVersion: ${KUBELET_HEADER.apiVersion}' and 'kind: ${KUBELET_HEADER.kind}'`
        return { is: 'Fails', cause }
      }
      const cause = `${path} sets it to ${JSON.stringify(value).slice(0, 20)}`
      spelling = key
      verdict = value === false ? { is: 'Starts' } : { is: 'Fails', cause }
    }
  }
  return verdict
}
