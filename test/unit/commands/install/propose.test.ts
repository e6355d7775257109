/** What `drover install` writes, keeps and refuses. */
import { readdirSync } from 'node:fs'
import { expect, test } from '@jest/globals'
import { buildAnnotation, buildOf, isOlderBuild } from '../../../../src/commands/install/build.ts'
import { installConsequences } from '../../../../src/commands/install/describe.ts'
import { type InstallObject, kindAndName } from '../../../../src/commands/install/manifest.ts'
import { proposeInstallation } from '../../../../src/commands/install/propose.ts'
import {
  requireNoDowngrade,
  requireNoOtherOwner,
} from '../../../../src/commands/install/refusals.ts'
import { proposeRemoval } from '../../../../src/commands/uninstall/remove.ts'
import { PARTS } from '../../../../src/commands/install/shipped.ts'
import type { Controller } from '../../../../src/commands/install/controllers.ts'
import type { Deployment } from '../../../../src/kube/objects/types.ts'
import { channelNodeFlags } from '../../../support/fleet/channel-process.ts'
import { manifestsOf } from '../../../support/manifests/objects.ts'
import { settings } from '../../../support/rollout/build.ts'
import { exported, find, requestOf, shipped, surveyOf } from './kit.ts'

const HELM = { tool: 'Helm', where: 'in the values of release x' }

const podIn = (objects: readonly InstallObject[], name?: string) =>
  find<Deployment>(objects, 'Deployment', name).spec!.template.spec!

function update(live: readonly InstallObject[], flags = '') {
  const installation = proposeInstallation(shipped, surveyOf(live), requestOf(flags))
  const text = installConsequences(installation, surveyOf(live), requestOf(flags)).join(' ')
  return { ...installation, text, objects: installation.changes.map(({ object }) => object) }
}

const changing = (
  objects: readonly InstallObject[],
  name: string,
  change: (object: InstallObject) => object,
) =>
  objects.map((object) =>
    kindAndName(object) === name ? (change(object) as InstallObject) : object,
  )

const setBy = (object: InstallObject, fieldsV1: object, changes: object) => ({
  ...object,
  ...changes,
  metadata: { ...object.metadata, managedFields: [{ manager: 'kubectl-edit', fieldsV1 }] },
})

test('with an image, the objects are those of manifests/, and supervision and protection are on', () => {
  const expected = ['crds', 'manifests'].flatMap(manifestsOf) as unknown as InstallObject[]
  const objects = exported('--image drover:0.1.0')

  expect(objects.map(kindAndName).toSorted()).toEqual(expected.map(kindAndName).toSorted())
  expect(podIn(objects)).toEqual(podIn(expected))
  expect(find(objects, 'ConfigMap', 'default-controller-env')['data']).toMatchObject({
    DROVER_SUPERVISE: 'Auto',
    DROVER_WORKLOADS: 'Protect',
  })
  expect(PARTS).toEqual(readdirSync('manifests/components'))
})

test('another namespace replaces the default one everywhere, and no other name', () => {
  const text = JSON.stringify(exported(`--with ${PARTS.join()}`, 'ops'))

  expect(text).not.toMatch(/(namespace|metadata\.name)(":"|=)system-upgrade/)
  expect(text).toContain('"kind":"Namespace","metadata":{"name":"ops"')
  expect(text).toContain('"name":"system-upgrade","namespace":"ops"')
})

test('an update keeps the mirror, the pull secret and the parts', () => {
  const live = exported(
    '--base-image m.test:5000/node --image-pull-secret s --with channel,any-node',
  )

  const { objects } = update(live)

  expect(objects).toEqual(live)
  expect(podIn(objects, 'drover-channel')).toMatchObject({
    imagePullSecrets: [{ name: 's' }],
    containers: [{ image: `m.test:5000/${shipped.baseImage}` }],
  })
  expect(JSON.stringify(podIn(objects).affinity)).not.toContain('control-plane')
})

test('with a bundle, the channel keeps its own flags for Node.js', () => {
  const objects = exported('--with channel')

  expect(podIn(objects, 'drover-channel').containers[0]?.command).toEqual([
    'node',
    ...channelNodeFlags(),
    '/drover/dist/main.js',
  ])
  expect(podIn(objects).containers[0]?.command).toContain('--no-opt')
})

test('an update does not turn on the protection of workloads', () => {
  const data = { DROVER_SUPERVISE: 'Auto' }
  const live = changing(exported(''), 'ConfigMap default-controller-env', (object) => ({
    ...object,
    data,
  }))

  expect(find(update(live).objects, 'ConfigMap', 'default-controller-env')['data']).toEqual(data)
})

test('an update keeps an image that was chosen with --image, and says so', () => {
  const { objects, text } = update(exported('--image mine:1'))

  expect(podIn(objects).containers[0]?.image).toBe('mine:1')
  expect(text).toContain('keeps its image, mine:1')
})

test('--without deletes the objects of a part', () => {
  const { changes } = update(exported('--with network-policy'), '--without network-policy')

  expect(changes.filter(({ object }) => object.kind === 'NetworkPolicy')).toMatchObject([
    { action: 'delete' },
  ])
})

test("a user's value stays unless it is forced, but not in the controller's permissions", () => {
  const budget = changing(exported(), 'PodDisruptionBudget drover', (object) =>
    setBy(object, { 'f:spec': { 'f:maxUnavailable': {} } }, { spec: { maxUnavailable: 2 } }),
  )
  const live = changing(budget, 'ClusterRole drover', (object) =>
    setBy(object, { 'f:rules': {} }, { rules: [] }),
  )
  const [kept, forced] = [update(live), update(live, '--force-conflicts')]

  expect(kept.keptFields).toEqual(['PodDisruptionBudget drover .spec.maxUnavailable'])
  expect(find(kept.objects, 'PodDisruptionBudget')['spec']).not.toHaveProperty('maxUnavailable')
  expect(find(kept.objects, 'ClusterRole')).toEqual(find(exported(), 'ClusterRole'))
  expect([forced.objects, forced.keptFields]).toEqual([exported(), []])
})

test('a controller that uninstall has stopped starts again', () => {
  const live = changing(exported(), 'Deployment drover', (object) =>
    setBy(
      object,
      { 'f:spec': { 'f:replicas': {} } },
      { spec: { ...(object['spec'] as object), replicas: 0 } },
    ),
  )

  const { objects, keptFields } = update(live)

  expect([find<Deployment>(objects, 'Deployment').spec?.replicas, keptFields]).toEqual([2, []])
})

test('an object of a GitOps tool is left alone', () => {
  const labels = {
    'kustomize.toolkit.fluxcd.io/name': 'base',
    'kustomize.toolkit.fluxcd.io/namespace': 'flux',
  }
  const namespace = {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: 'system-upgrade', labels },
  }

  const { objects, text } = update([namespace])

  expect(objects.map(kindAndName)).not.toContain('Namespace system-upgrade')
  expect(text).toContain('Change it in the source of Kustomization flux/base')
})

test('an existing namespace that will admit privileged pods is pointed out', () => {
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'system-upgrade' } }

  expect(update([namespace]).text).toContain('will admit privileged pods')
  expect(update(exported()).text).not.toContain('privileged')
})

test("a removal leaves an object that only has the name of one of Drover's", () => {
  const live = changing(exported(), 'ConfigMap default-controller-env', (object) => ({
    ...object,
    metadata: { ...object.metadata, labels: {} },
  }))

  const names = proposeRemoval(shipped, surveyOf(live), settings).objects.map(kindAndName)

  expect(names[0]).toBe('Deployment drover')
  expect(names.filter((name) => /^(ConfigMap|Namespace|Custom)/.test(name))).toEqual([])
})

test.each<[Partial<Controller>, string | undefined]>([
  [{}, undefined],
  [{ owner: HELM }, 'managed by Helm'],
  [{ owner: HELM, replicas: 0 }, undefined],
  [{ owner: HELM, namespace: 'other' }, undefined],
  [{ owner: HELM, namespace: 'cattle-system' }, 'Rancher runs'],
  [{ program: 'Drover', owner: HELM }, 'managed by Helm'],
  [{ program: 'Drover', namespace: 'other' }, 'already installed in namespace other'],
])('beside %j, the refusal is: %s', (controller, refusal) => {
  const attempt = () => requireNoOtherOwner(surveyOf([], [controller]))

  if (refusal === undefined) expect(attempt).not.toThrow()
  else expect(attempt).toThrow(refusal)
})

test.each([
  ['1.2.0 bbbbbbbb 2026-06-02T00:00:00Z', true],
  ['1.2.0 bbbbbbbb 2026-05-31T00:00:00Z', false],
  [buildAnnotation(shipped.build), false],
  ['1.10.0 bbbbbbbb 2020-01-01T00:00:00Z', true],
  ['1.2.0', false],
  ['1.1.0 bbbbbbbb 2030-01-01T00:00:00Z', false],
])('this build is older than %s: %s', (annotation, isOlder) => {
  const installed = buildOf({ metadata: { annotations: { 'drover.io/build': annotation } } })

  expect(isOlderBuild(shipped.build, installed!)).toBe(isOlder)
})

test("without a recorded build, the image's tag counts", () => {
  const text = JSON.stringify(manifestsOf('manifests')).replace(
    'drover:0.1.0',
    'r.test/drover:2.0.0',
  )

  expect(() => requireNoDowngrade(shipped.build, surveyOf(JSON.parse(text)))).toThrow(
    'has Drover 2.0.0',
  )
})

test.each([
  ['--image drover', 'with a tag or digest'],
  ['--image a:1 --base-image b', 'cannot be used with'],
  ['--base-image Node', 'must be an image'],
  ['--with monitor', 'an optional part'],
  ['--with kured --without kured', 'both --with and --without'],
  ['--image-pull-secret a/b', 'the name of a Secret'],
  ['-n a/b', 'the name of a namespace'],
  ['--name other', 'system-upgrade-controller'],
])('%s is refused', (flags, message) => {
  expect(() => requestOf(flags)).toThrow(message)
})

test.each(['', '--with network-policy', '--without network-policy'])(
  "an administrator's own NetworkPolicy called drover is left alone by: install %s",
  (flags) => {
    const metadata = { name: 'drover', namespace: 'system-upgrade' }
    const own = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata }

    const { objects, text } = update([own], flags)

    expect(objects.map(kindAndName)).not.toContain('NetworkPolicy drover')
    expect(text.includes('NetworkPolicy drover is left alone')).toBe(flags !== '')
  },
)
