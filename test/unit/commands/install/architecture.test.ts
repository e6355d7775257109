import { expect, test } from '@jest/globals'
import { requireSupportedArchitecture } from '../../../../src/commands/install/architecture.ts'
import { proposeInstallation } from '../../../../src/commands/install/propose.ts'
import type { LabeledNode } from '../../../../src/kube/objects/placement.ts'
import { requestOf, shipped, surveyOf } from './kit.ts'

const node = (name: string, arch: string, labels = {}): LabeledNode => ({
  name,
  labels: { 'kubernetes.io/os': 'linux', 'kubernetes.io/arch': arch, ...labels },
})
const server = (arch: string) =>
  node('s1', arch, { 'node-role.kubernetes.io/control-plane': 'true' })

const installing = (flags: string, nodes: readonly LabeledNode[]) => () =>
  requireSupportedArchitecture(
    shipped,
    proposeInstallation(shipped, surveyOf([]), requestOf(flags)),
    nodes,
  )

test.each(['', '--base-image mirror.test/node'])(
  '32-bit servers are refused with "%s"',
  (flags) => {
    expect(installing(flags, [server('arm'), node('a1', 'amd64')])).toThrow('controller: s1 (arm)')
  },
)

test.each<[string, string, LabeledNode[]]>([
  ['32-bit agents', '', [server('arm64'), node('a1', 'arm')]],
  ['nodes that cannot be read', '', []],
  ['a 64-bit agent that may run it', '--with any-node', [server('arm'), node('a1', 'amd64')]],
  ['another Node.js', '--base-image node:22', [server('arm')]],
  ["the user's own image", '--image drover:arm', [server('arm')]],
])('nothing is refused with %s', (_name, flags, nodes) => {
  expect(installing(flags, nodes)).not.toThrow()
})
