/** The current command updates and removes what a release's `drover install` has written. */
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals'
import { planCRD } from '../../src/api/plan/crd.ts'
import { policyCRD } from '../../src/api/policy/crd-policy.ts'
import { runController } from '../../src/controller/run.ts'
import type { Deployment } from '../../src/kube/objects/types.ts'
import { settingsFor } from '../support/controller/harness.ts'
import { NEW, type Story, storyOf } from '../support/controller/story.ts'
import { createdJobs } from '../support/controller/supervision-kit.ts'
import { root } from '../support/root.ts'
import { MIRROR, NAMESPACE, runCommand, runInstalledPods } from './installation/cluster.ts'
import { hasLifecycle, recordedReleases } from './recordings.ts'
import { untilAllRun } from './stored/lifecycle.ts'
import { expectInService } from './stored/outcome.ts'
import { restore } from './stored/restore.ts'
import { INSTALLED_RESOURCES, isInstalled, readSnapshot } from './stored/snapshot.ts'
import type { Observed } from './stored/surroundings.ts'
import { DEADLINE_MS } from './surface/cli.ts'

const installedObjects = ({ sandbox }: Story): string[] =>
  Object.values(INSTALLED_RESOURCES)
    .flatMap((resource) => sandbox.server.peekAll(resource))
    .filter(isInstalled)
    .map(({ kind, metadata }) => `${kind} ${metadata.name}`)

const deploymentOf = ({ sandbox }: Story) =>
  sandbox.server.peek('deployments', 'drover', NAMESPACE) as unknown as Deployment

const bundlePartsIn = (value: unknown): string[] =>
  [...new Set(JSON.stringify(value).match(/drover-bundle-[\w-]+/g))].toSorted()

/** What the operator has chosen, with flags or afterwards. */
function choicesOf(s: Story) {
  const { replicas, template } = deploymentOf(s).spec ?? {}
  return {
    replicas,
    repository: template?.spec?.containers[0]?.image?.split(':')[0],
    pullSecrets: template?.spec?.imagePullSecrets,
    nodeAffinity: template?.spec?.affinity?.nodeAffinity,
    settings: s.sandbox.server.peek('configmaps', 'default-controller-env', NAMESPACE)?.['data'],
  }
}

const releases = recordedReleases().filter(({ commit }) => hasLifecycle(commit))

describe.each(releases)('an installation by $commit', ({ folder }) => {
  let s: Story
  let observed: Observed

  beforeEach(async () => {
    const snapshot = readSnapshot(join(folder, 'installation.jsonl'))
    observed = snapshot.observed
    s = storyOf(await restore(snapshot, observed))
    runInstalledPods(s, { runController, settingsFor }, observed)
  })

  afterEach(() => s.stop())

  test(
    'is updated during an upgrade, keeps its choices, and finishes the rollout',
    async () => {
      const [choices, objects] = [choicesOf(s), installedObjects(s)]
      expect(choices).toMatchObject({ replicas: 3, repository: MIRROR })

      await runCommand(s, root, ['install'])

      expect(choicesOf(s)).toEqual(choices)
      // These include the release's bundle, because a Job still runs it.
      expect(installedObjects(s)).toEqual(expect.arrayContaining(objects))
      for (const { metadata, spec } of [planCRD, policyCRD])
        expect(s.sandbox.server.peek('customresourcedefinitions', metadata.name)).toMatchObject({
          spec,
        })
      const bundle = bundlePartsIn(deploymentOf(s))
      expect(bundle).not.toEqual(bundlePartsIn(objects))

      await untilAllRun(s, NEW)

      expectInService(s, observed, NEW, { 'server-1': 0, 'agent-1': 1, 'agent-2': 1 })
      expect(bundlePartsIn(createdJobs(s))).toEqual(bundle)

      await runCommand(s, root, ['install'])

      expect(bundlePartsIn(installedObjects(s))).toEqual(bundle)
    },
    DEADLINE_MS,
  )

  test(
    'is deleted with its cordon, and the Plan stays',
    async () => {
      await s.until('the upgrade has ended', () =>
        s.jobs().every(({ status }) => status?.conditions?.some(({ type }) => type === 'Complete')),
      )
      const cordoned = () => s.nodes().filter(({ spec }) => spec.unschedulable)
      expect(cordoned()).toHaveLength(1)

      await runCommand(s, root, ['uninstall', '--delete', '--now'])

      expect(installedObjects(s).toSorted()).toEqual([
        'CustomResourceDefinition plans.upgrade.cattle.io',
        'CustomResourceDefinition rolloutpolicies.drover.io',
        'Namespace system-upgrade',
      ])
      expect(cordoned()).toEqual([])
      expect(s.plan('agents')).toBeDefined()
    },
    DEADLINE_MS,
  )
})
