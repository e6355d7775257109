/** What the scenarios about the cluster's health have in common. */
import { agentPlan, serverPlan } from '../../support/controller/harness.ts'
import { PLAN_NAMES, type Releases } from '../../support/controller/release-kit.ts'
import type { Story } from '../../support/controller/story.ts'

export const STOP = { health: { onDegraded: 'Stop' } }

export const deploymentPath = (name: string, namespace = 'kube-system') =>
  `/apis/apps/v1/namespaces/${namespace}/deployments/${name}`

const NOWHERE = { none: 'such' }

export const setBroken = (s: Story, path: string, isBroken = true) =>
  s.patch(path, { spec: { template: { spec: { nodeSelector: isBroken ? NOWHERE : null } } } })

export const unfinishedChart = (name: string) => ({
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata: {
    name: `helm-install-${name}`,
    namespace: 'kube-system',
    labels: { 'helmcharts.helm.cattle.io/chart': name },
  },
  spec: {
    template: {
      spec: {
        nodeSelector: NOWHERE,
        restartPolicy: 'OnFailure',
        containers: [{ name: 'helm', image: 'rancher/klipper-helm:v1' }],
      },
    },
  },
})

/** Starts a controller, and applies the policy and Plans for the servers and the agents. */
export async function upgradeWith(s: Story, r: Releases, policy: object, spec: object = {}) {
  await r.begin()
  await r.setPolicy(policy)
  await s.apply(serverPlan(spec))
  await s.apply(agentPlan({ concurrency: 1, ...spec }))
}

export const healthOfPlans = (r: Releases) => PLAN_NAMES.map((plan) => r.status(plan).health?.state)

export const untilQualified = (s: Story, r: Releases, version: string) =>
  s.until(`${version} is qualified`, () =>
    PLAN_NAMES.every((plan) =>
      r.status(plan)?.qualified?.some((entry) => entry.version === version),
    ),
  )
