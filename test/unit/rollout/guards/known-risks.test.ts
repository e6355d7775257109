/** The known risks that depend on the settings that a node publishes. */
import { expect, test } from '@jest/globals'
import { SETTING_RISKS } from '../../../../src/api/releases/known-settings.ts'
import { parseTarget } from '../../../../src/operate/planning/parse-target.ts'
import { nodeView } from '../../../../src/controller/watch/views.ts'
import {
  optionRisks,
  riskWarnings,
  warnAboutRisks,
} from '../../../../src/rollout/guards/known-risks.ts'
import { refusalOf } from '../../../../src/rollout/guards/refusal.ts'
import { readPlans } from '../../../../src/rollout/plans/read.ts'
import { allBlockers } from '../../../../src/rollout/recheck.ts'
import { createReconcile } from '../../../../src/rollout/reconcile/reconcile.ts'
import { aNode, aPlan, aWorld } from '../../../support/rollout/build.ts'
import { inReconcile } from '../one-reconcile.ts'

type Step = readonly [from: string, to: string]

const rke2 = (minor: number): Step => [`v1.${minor - 1}.3+rke2r1`, `v1.${minor}.3+rke2r1`]
const k3s = (minor: number): Step => [`v1.${minor - 1}.3+k3s1`, `v1.${minor}.3+k3s1`]

/** @param line the arguments, and variables such as `RKE2_SELINUX=true` */
function nodeWith(line: string, kubeletVersion: string, name = 'a') {
  const words = line.split(' ')
  const variables = words.filter((word) => /^(RKE2|K3S)_/.test(word))
  const annotations = {
    'rke2.io/node-args': JSON.stringify(words.filter((word) => !variables.includes(word))),
    'rke2.io/node-env': JSON.stringify(
      Object.fromEntries(variables.map((word) => word.split('='))),
    ),
  }
  const status = { nodeInfo: { kubeletVersion } }
  const settings = nodeView({ metadata: { name, uid: name, annotations }, status })?.settings
  return aNode(name, { kubeletVersion, settings })
}

const NO_NGINX = 'server --disable rke2-ingress-nginx'
const NGINX = 'server --ingress-controller ingress-nginx'
const S3 = 'server --etcd-s3 true --etcd-snapshot-retention'
const AUTHENTICATION = 'server --kube-apiserver-arg authentication-config=/a'
const CLOUD = 'agent --cloud-provider-name'

test.each<[string, Step, 'Blocks' | 'Warns' | '']>([
  ['server --flannel-backend wireguard', k3s(26), 'Blocks'],
  ['server -flannel-backend=wireguard', k3s(26), 'Blocks'],
  ['server --flannel-backend wireguard --flannel-backend wireguard-native', k3s(26), ''],
  ['server --flannel-backend wireguard', rke2(26), ''],
  ['server K3S_FLANNEL_BACKEND=wireguard', k3s(26), ''],
  ['--debug agent --flannel-backend wireguard', k3s(26), ''],
  ['server --flannel-backend ipsec', k3s(26), ''],
  ['server --flannel-backend ipsec', k3s(27), 'Blocks'],
  ['server --flannel-backend wireguard-native=Mode=ipv4', k3s(27), 'Blocks'],
  ['agent --disable-selinux --token ********', k3s(26), 'Blocks'],
  ['agent --disable-selinux true', k3s(26), 'Warns'],
  ['server --multi-cluster-cidr', rke2(29), 'Blocks'],
  ['server --multi-cluster-cidr true', k3s(29), 'Warns'],
  [`${CLOUD} openstack`, rke2(26), 'Blocks'],
  ['agent RKE2_CLOUD_PROVIDER_NAME=aws', rke2(27), 'Blocks'],
  [`${CLOUD} aws`, rke2(33), ''],
  [`${CLOUD} azure`, rke2(29), 'Blocks'],
  [`${CLOUD} azure --kubelet-arg --feature-gates=DisableCloudProviders=false`, rke2(29), ''],
  [`${CLOUD} azure`, rke2(30), 'Blocks'],
  [`${CLOUD} vsphere`, rke2(30), 'Blocks'],
  [`${CLOUD} rancher-vsphere`, rke2(30), ''],
  [`${CLOUD} gce`, rke2(31), 'Blocks'],
  ['server', k3s(28), 'Warns'],
  ['server --tls-san api.example', k3s(28), ''],
  ['server --tls-san-security false', k3s(28), ''],
  ['server --profile cis-1.23', rke2(29), ''],
  ['server --profile cis-1.23', rke2(30), 'Blocks'],
  ['server --profile cis-1.23', ['unknown', rke2(30)[1]], ''],
  ['agent RKE2_CIS_PROFILE=cis-1.23', rke2(30), 'Blocks'],
  ['agent RKE2_CIS_PROFILE=cis-1.23 --profile cis', rke2(30), ''],
  ['server', ['v1.31.5+k3s1', 'v1.32.3+k3s1'], 'Warns'],
  ['server --disable servicelb,traefik', ['v1.31.5+k3s1', 'v1.32.3+k3s1'], ''],
  ['server --disable traefik', k3s(32), 'Warns'],
  ['server --ingress-controller traefik', rke2(32), 'Warns'],
  [`${S3} 6`, ['v1.32.7+k3s1', 'v1.32.8+k3s1'], 'Warns'],
  [`${S3} 6`, ['v1.32.8+k3s1', 'v1.33.4+k3s1'], ''],
  [`${S3} 6`, rke2(34), 'Warns'],
  [`${S3} 5`, rke2(34), ''],
  [`${S3} 6 --etcd-s3-retention 6`, rke2(34), ''],
  [NO_NGINX, rke2(36), 'Blocks'],
  [`${NO_NGINX},rke2-coredns --disable rke2-canal`, rke2(36), 'Blocks'],
  [`${NO_NGINX} --disable rke2-traefik`, rke2(36), 'Warns'],
  [`${NO_NGINX},rke2-traefik,rke2-traefik-crd`, rke2(36), ''],
  ['server --disable traefik', k3s(37), 'Warns'],
  ['server --disable traefik,gateway-api-crd', k3s(37), ''],
  [AUTHENTICATION, rke2(33), 'Warns'],
  [`${AUTHENTICATION} --kube-apiserver-arg anonymous-auth=false`, rke2(33), ''],
  [`${CLOUD} aws --kubelet-arg cloud-provider=external`, rke2(27), ''],
  [`${NO_NGINX} --disable-apiserver true`, rke2(36), ''],
  [`${NO_NGINX} RKE2_INGRESS_CONTROLLER=none`, rke2(36), ''],
  [`${NO_NGINX} stray --ingress-controller none`, rke2(36), 'Blocks'],
  [`${NO_NGINX} --kubelet-arg --max-pods 200 --ingress-controller none`, rke2(36), ''],
  ['server stray --profile cis-1.23', rke2(30), 'Blocks'],
  [NO_NGINX, rke2(37), ''],
  [`${NGINX},traefik`, rke2(36), 'Blocks'],
  [`${NGINX} --ingress-controller traefik`, rke2(36), ''],
  [NGINX, rke2(37), 'Blocks'],
  [`${NGINX},traefik`, rke2(37), ''],
  ['agent RKE2_SELINUX=true', rke2(37), 'Warns'],
  ['agent RKE2_SELINUX=true --selinux false', rke2(37), ''],
])('%s on %j: "%s"', (line, [from, to], expected) => {
  const reconcile = createReconcile(aWorld({}))
  const severities = (['Blocks', 'Warns', 'RejectedAlready'] as const).flatMap((severity) =>
    optionRisks(nodeWith(line, from), parseTarget(to), severity, reconcile).map(() => severity),
  )
  expect(severities.join()).toBe(expected)
})

test('no two conditions have the same text', () => {
  const texts = SETTING_RISKS.map(({ condition }) => condition.text)
  expect([...new Set(texts)]).toEqual(texts)
})

test("an agent's setting blocks only that agent, and is known before the release starts", () => {
  const [from, version] = rke2(30)
  const nodes = [nodeWith('agent', from), nodeWith('agent --profile cis-1.23', from, 'b')]
  const world = aWorld({ plans: [aPlan('p', { version })], nodes })
  const refusal = expect.objectContaining({
    reason: 'OptionRejected',
    message: expect.stringMatching(/"profile: cis-1.23" on node b. Set "profile: cis"/),
  })
  expect(nodes.map(({ name }) => allBlockers(world, 'system-upgrade/p', name))).toEqual([
    [],
    [refusal],
  ])

  const reconcile = createReconcile(world)
  readPlans(reconcile)
  const rollouts = [...reconcile.rollouts.values()]
  expect(rollouts.map((rollout) => refusalOf(rollout, version, reconcile))).toEqual([refusal])
})

test.each<[number, string, string[] | undefined, string[]]>([
  [36, 'server', ['rke2-canal', 'shop'], ['your own HelmCharts']],
  [36, 'server', ['rke2-canal', 'harvester-csi-driver'], []],
  [36, 'server', undefined, []],
  [37, 'server', undefined, ['ingress-nginx']],
  [37, 'server --selinux', ['shop'], ['SELinuxMount']],
])('v1.%i with "%s" and the charts %j warns of %j', (minor, line, charts, texts) => {
  const [from, to] = rke2(minor)
  const reconcile = createReconcile(aWorld({}))
  const reports = riskWarnings([nodeWith(line, from)], parseTarget(to), charts, reconcile)
  expect(reports.map(({ message }) => message)).toEqual(
    texts.map((text) => expect.stringContaining(text)),
  )
})

test('a harmless option beside a rejected one is not reported', () => {
  const [from, to] = rke2(34)
  const options = [
    { program: 'kubelet', name: '--max-pods' },
    { program: 'kubelet', name: '--cloud-config' },
  ] as const
  const node = aNode('a', { kubeletVersion: from, options })
  const reports = optionRisks(node, parseTarget(to), 'Blocks', createReconcile(aWorld({})))
  expect(reports.map(({ message }) => message)).toEqual([
    `${to} does not start with --cloud-config for kubelet, which node a has configured`,
  ])
})

test('a warning becomes an event only once', () => {
  const [from, version] = rke2(37)
  const setup = { plan: aPlan('p', { version }), nodes: [nodeWith('server', from)] }
  expect(inReconcile(setup, warnAboutRisks).events).toEqual(['KnownRisk'])
  expect(inReconcile({ ...setup, lastedMs: 1000 }, warnAboutRisks).events).toEqual([])
})
