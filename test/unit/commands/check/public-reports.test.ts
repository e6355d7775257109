/** Clusters from public reports of failed upgrades and drains, reduced to what caused the failure. */
import { expect, test } from '@jest/globals'
import {
  agentPlan,
  apart,
  budget,
  checkOf,
  claiming,
  helmRelease,
  node,
  owner,
  pod,
  server,
  volume,
} from './fixed-cluster.ts'

const v = (minor: number): string => `v1.${minor}.5+rke2r1`
const configured = (minor: number, ...args: string[]) => ({
  '/nodes': [server('s1', { version: v(minor), args })],
})
const onBoth = (app: string) => ['a1', 'a2'].map((name) => pod(app, name, apart(app)))
const instanceManager = owner('longhorn.io/v1beta2', 'InstanceManager', 'im')

test.each<[string, string, number, Parameters<typeof checkOf>[0]]>([
  [
    'siderolabs/talos#13480',
    'error OptionRejected',
    35,
    configured(34, '--kube-apiserver-arg', 'feature-gates=UserNamespacesPodSecurityStandards=true'),
  ],
  [
    'aws/eks-anywhere#8984',
    'error OptionRejected',
    28,
    configured(27, '--kubelet-arg', 'feature-gates=KubeletCredentialProviders=true'),
  ],
  [
    'vexxhost/capo-image-elements#47',
    'error OptionRejected',
    33,
    configured(32, '--kube-apiserver-arg', 'cloud-provider=external'),
  ],
  [
    'rancher/rancher#43092',
    'warning ChartExcludesVersion',
    33,
    {
      ...configured(32),
      '/secrets': [helmRelease('cattle-system', 'rancher', { kubeVersion: '< 1.33.0-0' })],
    },
  ],
  [
    'rancher/rancher#26400',
    'error BudgetNeverAllows',
    34,
    { '/pods': [pod('istio', 'a1')], '/poddisruptionbudgets': [budget('istio', 1, 1)] },
  ],
  [
    'DataDog/datadog-operator#401',
    'warning BudgetOfOperator',
    34,
    {
      '/pods': [pod('agent', 'a1')],
      '/poddisruptionbudgets': [
        budget('agent', 1, 1, {
          ownerReferences: owner('datadoghq.com/v1alpha1', 'DatadogAgent', 'dd'),
        }),
      ],
    },
  ],
  [
    'mysticaltech/terraform-hcloud-kube-hetzner#1507',
    'warning BudgetCannotRecover',
    34,
    {
      '/plans': [agentPlan({ concurrency: 2, tolerations: [{ operator: 'Exists' }] })],
      '/pods': [...onBoth('master'), ...onBoth('data')],
      '/poddisruptionbudgets': [budget('master', 2, 1), budget('data', 2, 1)],
    },
  ],
  [
    'SREGym/SREGym#835',
    'warning WorkloadCannotMove',
    34,
    {
      '/pods': [pod('mongodb', 'a1', claiming('data'))],
      '/persistentvolumes': [volume('data', 'kubernetes.io/hostname', 'a1')],
    },
  ],
  [
    'gavinmcfall/home-ops#1968',
    'warning WorkloadCannotMove',
    34,
    {
      '/nodes': [server('s1'), node('a1', { labels: { backup: 'yes' } }), node('a2')],
      '/pods': [pod('pgbackrest', 'a1', { nodeSelector: { backup: 'yes' } })],
    },
  ],
  // Only Longhorn knows that this node has the last replica of a volume.
  [
    'longhorn/longhorn#5910',
    'info BudgetOfOperator',
    34,
    {
      '/pods': [pod('im', 'a1', {}, instanceManager)],
      '/poddisruptionbudgets': [budget('im', 1, 1)],
    },
  ],
])('%s: %s', async (_report, expected, minor, cluster) => {
  const { findings } = await checkOf(cluster, { to: v(minor) })
  expect(findings.map(({ severity, code }) => `${severity} ${code}`)).toContain(expected)
})
