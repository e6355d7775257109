/** The warnings that depend on the Plan's upgrade image. */
import { expect, test } from '@jest/globals'
import type { PlanSpec } from '../../../../src/api/plan/plan.ts'
import { checkSqliteBackup, hasDatastoreEndpoint } from '../../../../src/commands/check/sqlite.ts'
import { parseTarget } from '../../../../src/operate/planning/parse-target.ts'
import {
  plannedUpgrade,
  type CheckedUpgrade,
} from '../../../../src/operate/planning/checked-upgrade.ts'
import { checkVersionPath } from '../../../../src/commands/check/versions.ts'
import { aPlan, aPolicy, aServer, aWorld } from '../../../support/rollout/build.ts'

const FROM = 'v1.33.4+k3s2'
const LOWER = 'v1.33.3+k3s1'
const HIGHER = 'v1.33.5+k3s1'
const STOCK = { image: 'mirror.example/rancher/k3s-upgrade' }
const OWN = { image: 'mirror.example/drover-k3s-upgrade' }
const ALLOWING = { ...OWN, envs: [{ name: 'DROVER_PAYLOAD_ALLOW_DOWNGRADE', value: 'true' }] }

const server = (name: string, etcd = false) => aServer(name, { kubeletVersion: FROM, etcd })

function upgradeTo(
  version: string,
  spec?: Partial<PlanSpec>,
  nodes = [server('s1')],
): CheckedUpgrade {
  const plans = spec === undefined ? [] : [aPlan('p', { ...spec, version })]
  const policies = [aPolicy({ versionPath: { allow: [`${FROM}>${version}`] } })]
  return plannedUpgrade(aWorld({ plans, policies, nodes }), { to: parseTarget(version) })
}

test.each<[string, Partial<PlanSpec> | undefined, boolean]>([
  [LOWER, undefined, true],
  [LOWER, { upgrade: STOCK }, true],
  [HIGHER, { upgrade: STOCK }, false],
  ['v1.33.4+k3s1', { upgrade: STOCK }, false],
  [LOWER, { upgrade: OWN }, true],
  [LOWER, { upgrade: ALLOWING, prepare: OWN }, true],
  [LOWER, { upgrade: ALLOWING, prepare: ALLOWING }, false],
  [LOWER, { upgrade: { ...OWN, args: ['upgrade', '--allow-downgrade'] } }, false],
])('the allowed step to %s with %j is refused by the image: %s', (version, spec, refused) => {
  const codes = checkVersionPath(upgradeTo(version, spec), []).problems?.map(({ code }) => code)
  expect(codes).toEqual(refused ? ['ImageRefusesDowngrade'] : [])
})

test("only Drover's image backs up SQLite", () => {
  const check = (upgrade: PlanSpec['upgrade']) =>
    checkSqliteBackup(upgradeTo(HIGHER, { upgrade }), new Set())
  expect(check(STOCK)?.problems).toMatchObject([{ code: 'NoSQLiteBackup', severity: 'warning' }])
  const envs = [{ name: 'DROVER_PAYLOAD_SNAPSHOT', value: 'off' }]
  expect(check({ ...OWN, envs })?.problems).toHaveLength(1)
  expect(check({ ...OWN, args: ['upgrade', '--snapshot=off'] })?.problems).toHaveLength(1)
  expect(check(OWN)).toEqual({
    passed: 'Drover backs up the SQLite database on s1',
  })
})

test.each([
  ['etcd', [server('s1', true)], []],
  ['a second server', [server('s1'), server('s2')], []],
  ['an endpoint', [server('s1')], ['s1']],
])('a cluster with %s does not use SQLite', (_name, nodes, withEndpoint) => {
  expect(
    checkSqliteBackup(upgradeTo(HIGHER, undefined, nodes), new Set(withEndpoint)),
  ).toBeUndefined()
})

test.each([
  ['k3s.io/node-args', '["server","--datastore-endpoint","********"]', true],
  ['k3s.io/node-env', '{"K3S_DATASTORE_ENDPOINT":"********"}', true],
  ['k3s.io/node-args', '["server"]', false],
])('%s: %s names an endpoint: %s', (key, value, expected) => {
  expect(hasDatastoreEndpoint({ metadata: { annotations: { [key]: value } } })).toBe(expected)
})
