/** Faults that need no special build of a release. */
import { existsSync } from 'node:fs'
import { stringify } from 'yaml'
import type { RealMachine } from './machine.ts'
import type { RealRelease } from './releases.ts'

export const REJECTED_FLAG = 'no-such-flag'
export const REJECTED_VALUE = 'no-such-network'
const SCRIPT = '/root/fault.sh'

/**
 * Imitates a release that has dropped a flag: whenever that release starts, the component gets a
 * flag that it does not know. Returns a function that ends the fault.
 */
export const rejectFlagIn = (
  machine: RealMachine,
  release: RealRelease,
  component: string,
): Promise<() => void> =>
  configureOnly(machine, release, `${component}-arg: [${REJECTED_FLAG}=true]`)

/** Like `rejectFlagIn`, but RKE2 or K3s itself rejects a setting, and exits at once. */
export const rejectSettingIn = (machine: RealMachine, release: RealRelease): Promise<() => void> =>
  configureOnly(machine, release, `cluster-cidr: ${REJECTED_VALUE}`)

/** The release exits at once on a server or an agent. */
export const crashIn = (machine: RealMachine, release: RealRelease): Promise<() => void> =>
  configureOnly(machine, release, `lb-server-port: ${REJECTED_VALUE}`)

/** With that release, new pods get no network. Running pods keep theirs. */
export function breakNewPodsIn(machine: RealMachine, release: RealRelease): Promise<() => void> {
  const file = '/root/broken.conflist'
  const plugins = [{ type: 'bridge', bridge: 'broken0', mtu: 1 }]
  machine.write(file, JSON.stringify({ name: 'broken', cniVersion: '1.0.0', plugins }))
  const folders = { k3s: `${machine.dataDir}/agent/etc/cni/net.d`, rke2: '/etc/cni/net.d' }
  // containerd uses the first file in its folder.
  const active = `${folders[machine.distribution]}/00-broken.conflist`
  return runAtStart(machine, release, { cause: `cp ${file} ${active}`, clear: `rm -f ${active}` })
}

/** With that release, the machine forwards nothing. The kubelet still reaches its pods. */
export const dropPodTrafficIn = (machine: RealMachine, release: RealRelease): Promise<() => void> =>
  runAtStart(machine, release, {
    cause: 'iptables --table mangle --policy FORWARD DROP',
    clear: 'iptables --table mangle --policy FORWARD ACCEPT',
  })

/** With that release, the API server rejects the chart's Deployments, as a user's webhook might. */
export function rejectChartIn(
  server: RealMachine,
  release: RealRelease,
  chart: string,
): Promise<() => void> {
  const isOtherUser = `request.userInfo.username != 'system:serviceaccount:kube-system:helm-${chart}'`
  server.write('/root/rejects.yaml', admissionPolicy(isOtherUser))
  server.write('/root/admits.yaml', admissionPolicy('true'))
  // Manifests are applied in the order of their names.
  const active = `${server.dataDir}/server/manifests/admission.yaml`
  return runAtStart(server, release, {
    cause: `cp /root/rejects.yaml ${active}`,
    clear: `cp /root/admits.yaml ${active}`,
  })
}

function admissionPolicy(expression: string): string {
  const common = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: 'fault' } }
  const rule = {
    apiGroups: ['apps'],
    apiVersions: ['v1'],
    resources: ['deployments'],
    operations: ['UPDATE'],
  }
  const policy = { matchConstraints: { resourceRules: [rule] }, validations: [{ expression }] }
  const binding = { policyName: 'fault', validationActions: ['Deny'] }
  return [
    stringify({ ...common, kind: 'ValidatingAdmissionPolicy', spec: policy }),
    stringify({ ...common, kind: 'ValidatingAdmissionPolicyBinding', spec: binding }),
  ].join('---\n')
}

function configureOnly(
  machine: RealMachine,
  release: RealRelease,
  setting: string,
): Promise<() => void> {
  const folder = `/etc/rancher/${machine.distribution}/config.yaml.d`
  return runAtStart(machine, release, {
    cause: `echo '${setting}' >${folder}/fault.yaml`,
    clear: `mkdir -p ${folder} && rm -f ${folder}/fault.yaml`,
  })
}

/** Each start of the service runs the command `clear`, and a start of that release also `cause`. */
export async function runAtStart(
  machine: RealMachine,
  release: RealRelease,
  { cause, clear }: Readonly<Record<'cause' | 'clear', string>>,
): Promise<() => void> {
  const script = [
    clear,
    `if ${machine.binary} --version | grep -qF '${release.version} '; then`,
    `  ${cause}`,
    'fi',
  ]
  await prepareForFaults(machine)
  machine.write(SCRIPT, script.join('\n'))
  return () => machine.write(SCRIPT, clear)
}

/** Call this before the first start if Drover must not report the unit as changed. */
export async function prepareForFaults(machine: RealMachine): Promise<void> {
  if (existsSync(machine.path(SCRIPT))) return
  machine.write(SCRIPT, '')
  machine.write(
    `/etc/systemd/system/${machine.unit}.service.d/fault.conf`,
    `[Service]\nExecStartPre=/bin/sh ${SCRIPT}\n`,
  )
  await machine.on('systemctl', 'daemon-reload')
}
