import { describe, expect, test } from '@jest/globals'
import { chartChanges } from '../../../../src/api/releases/bundled-crds.ts'
import {
  crdHazardOf,
  type InstalledChart,
  type InstalledCrd,
} from '../../../../src/api/releases/crd-hazard.ts'
import { crdReport } from '../../../../src/api/releases/crd-report.ts'
import {
  type ClusterFacts,
  reasonsAgainst,
  reversibilityOf,
} from '../../../../src/api/releases/reversibility.ts'
import { parseVersion } from '../../../../src/api/releases/version.ts'

const SNAPSHOTS = 'rke2-snapshot-controller-crd'
const release = (text: string) => parseVersion(text.includes('+') ? text : `${text}+rke2r1`)!

test.each<[string, string, ClusterFacts, string[]]>([
  ['v1.34.4', 'v1.34.5', {}, []],
  ['v1.34.5', 'v1.35.2', {}, ['KubernetesMinor']],
  ['v1.33.10', 'v1.33.11', {}, ['EtcdMinor']],
  ['v1.33.10', 'v1.33.11', { hasEmbeddedEtcd: false }, []],
  ['v1.33.10', 'v1.33.11', { hasMemberWithOldEtcd: true }, []],
  ['v1.34.5', 'v1.34.6', {}, [`Reinstalls ${SNAPSHOTS}.yaml`]],
  ['v1.34.5', 'v1.34.6', { charts: ['rke2-canal'] }, []],
  ['v1.32.13', 'v1.32.13+rke2r2', {}, [`Reinstalls ${SNAPSHOTS}.yaml`]],
  ['v1.25.6', 'v1.25.7', {}, []],
  ['v1.34.5+k3s1', 'v1.34.6+k3s1', {}, []],
  ['v1.32.1+k3s1', 'v1.32.2+k3s1', {}, ['Removes traefik.yaml']],
  ['v1.34.2+k3s1', 'v1.34.7+k3s1', {}, []],
])('the upgrade from %s to %s with %j is one-way for %j', (from, to, facts, expected) => {
  const reasons = reasonsAgainst(reversibilityOf({ from: release(from), to: release(to) }, facts))

  expect(
    reasons.map((reason) =>
      reason.kind === 'BundledCrd' ? `${reason.effect} ${reason.manifest}` : reason.kind,
    ),
  ).toEqual(expected)
})

const EXIST = { is: 'Exist', example: 'shop/one' } as const

const aCrd = (name: string, stored: string[], more: Partial<InstalledCrd> = {}): InstalledCrd => ({
  name,
  kind: 'Thing',
  storage: stored.at(-1)!,
  storedVersions: stored,
  isKept: false,
  objects: { is: 'None' },
  ...more,
})

function reportOf(name: string, from: string, to: string, installed: Partial<InstalledChart>) {
  const change = chartChanges(release(from), release(to)).find(({ chart }) => chart.name === name)!
  return crdReport(change, crdHazardOf(change, { state: 'Installed', crds: [], ...installed }))
}

const refusedWith = (command: RegExp) => ({
  blocks: true,
  commands: [expect.stringMatching(command)],
})

describe('a chart that lacks a stored version', () => {
  const snapshots = aCrd('volumesnapshots.snapshot.storage.k8s.io', ['v1'], { objects: EXIST })
  const storing = (stored: string[], more: Partial<InstalledCrd> = {}) => ({
    crds: [snapshots, aCrd('volumegroupsnapshots.groupsnapshot.storage.k8s.io', stored, more)],
  })
  const back = (installed: Partial<InstalledChart>) =>
    reportOf(SNAPSHOTS, 'v1.34.6', 'v1.34.5', installed)

  test('is harmless if the newer chart was never applied, unless its Job still runs', () => {
    expect(back(storing(['v1beta1']))).toBeUndefined()
    expect(back({ ...storing(['v1beta1']), state: 'Installing' })).toMatchObject({ blocks: true })
  })

  test('is not made harmless by the keep annotation', () => {
    const crds = storing(['v1beta2']).crds.map((crd) => ({ ...crd, isKept: true }))
    expect(back({ crds })).toMatchObject(refusedWith(/unmanaged=true/))
  })

  test("only fails under another failure policy, and a HelmChartConfig overrides the release's", () => {
    const forward = (failurePolicy?: string) =>
      reportOf(SNAPSHOTS, 'v1.34.5', 'v1.34.10', {
        ...storing(['v1alpha1', 'v1beta1']),
        failurePolicy,
      })
    expect(forward()).toMatchObject({ code: 'ChartWillFail', blocks: false })
    expect(forward('reinstall')).toMatchObject(refusedWith(/^kubectl patch crd/))
  })

  test('needs existing objects to be rewritten before their version is forgotten', () => {
    const installed = storing(['v1alpha1', 'v1beta1'], { objects: EXIST })
    expect(reportOf(SNAPSHOTS, 'v1.34.5', 'v1.34.6', installed)).toMatchObject(
      refusedWith(/replace -f - && kubectl patch/),
    )
  })

  test.each([
    [{ is: 'None' }, /delete crd/],
    [EXIST, /unmanaged=true/],
    [{ is: 'Unreadable', why: 'forbidden' }, /unmanaged=true/],
  ] as const)('has a CRD deleted only if it is empty: %j', (objects, command) => {
    expect(
      reportOf(SNAPSHOTS, 'v1.31.4', 'v1.31.5', storing(['v1alpha1'], { objects })),
    ).toMatchObject(refusedWith(command))
  })
})

test.each([
  ['rke2-canal', 'v1.34.7', 'v1.34.8', 'adminnetworkpolicies.policy.networking.k8s.io'],
  ['traefik-crd', 'v1.31.5+k3s1', 'v1.32.2+k3s1', 'ingressroutes.traefik.containo.us'],
  ['traefik-crd', 'v1.32.2+k3s1', 'v1.32.1+k3s1', 'httproutes.gateway.networking.k8s.io'],
])('%s from %s to %s is refused while %s has objects and is not kept', (chart, from, to, name) => {
  const report = (more: Partial<InstalledCrd>) =>
    reportOf(chart, from, to, { crds: [aCrd(name, ['v1'], more)] })

  expect(report({ objects: EXIST })).toMatchObject(refusedWith(/resource-policy=keep/))
  expect(report({ objects: EXIST, isKept: true })).toBeUndefined()
  expect(report({})).toBeUndefined()
})
