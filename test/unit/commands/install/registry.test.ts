import { expect, test } from '@jest/globals'
import { installConsequences } from '../../../../src/commands/install/describe.ts'
import type { InstallObject } from '../../../../src/commands/install/manifest.ts'
import { proposeInstallation } from '../../../../src/commands/install/propose.ts'
import type { ClusterRegistry } from '../../../../src/operate/planning/cluster-registry.ts'
import { exported, requestOf, shipped, surveyOf } from './kit.ts'

const OWN: ClusterRegistry = { is: 'Own', name: 'registry.example.com' }

function install(registry: ClusterRegistry, flags = '', live: readonly InstallObject[] = []) {
  const survey = { ...surveyOf(live), registry }
  const proposal = proposeInstallation(shipped, survey, requestOf(flags))
  const text = installConsequences(proposal, survey, requestOf(flags)).join(' ')
  return { image: proposal.runtime.image, text }
}

test("a first installation pulls Node.js from the cluster's registry, and says so", () => {
  const { image, text } = install(OWN)

  expect(image).toBe(`registry.example.com/library/${shipped.baseImage}`)
  expect(text).toContain("registry.example.com is the cluster's own registry")
})

test.each([
  ['--base-image node', [], shipped.baseImage],
  ['--image own.example/drover:1', [], 'own.example/drover:1'],
  ['', exported(), shipped.baseImage],
  ['', exported('--base-image other.example/node:26'), 'other.example/node:26'],
])('a flag or an earlier choice wins: %#', (flags, live, expected) => {
  const { image, text } = install(OWN, flags, live)

  expect(image).toBe(expected)
  expect(text).not.toContain('registry.example.com')
})

test.each<[ClusterRegistry, string]>([
  [{ is: 'Own', name: 'registry.rancher.com' }, "not from the cluster's registry.rancher.com"],
  [{ is: 'Own', name: 'registry.cn-hangzhou.aliyuncs.com' }, "not from the cluster's registry.cn"],
  [{ is: 'Unclear', why: 'the servers disagree' }, 'because the servers disagree'],
])('with %j, Node.js comes from Docker Hub', (registry, why) => {
  expect(install(registry)).toEqual({
    image: shipped.baseImage,
    text: expect.stringContaining(why),
  })
})
