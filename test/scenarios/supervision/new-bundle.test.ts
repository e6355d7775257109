/** `drover install` replaces the bundle, but not the image, while a check Job runs. */
import { expect } from '@jest/globals'
import { bundleIn, withBundle } from '../../../src/api/pods/bundle.ts'
import type { Pod, PodSpec } from '../../../src/kube/objects/types.ts'
import {
  controllerDeployment,
  OWN_IMAGE_ENV,
  troubledPayload,
} from '../../simulation/supervision.ts'
import { agents, story } from '../../support/controller/story.ts'

function deploymentWith(checksum: string) {
  const deployment = controllerDeployment('server-1')
  const { metadata, spec } = deployment as unknown as {
    metadata: { name: string }
    spec: { template: { spec: PodSpec } }
  }
  metadata.name = `drover-${checksum}`
  spec.template.spec = withBundle(spec.template.spec, { checksum, configMaps: [checksum] }, {})
  return deployment
}

for (const [broken, phase, fallsBack] of [
  ['old', 'Failed', false],
  ['new', 'Running', true],
] as const)
  story(`only the new bundle's checks count, if the ${broken} one cannot run`, {}, async (s) => {
    const podNamed = (prefix: string) =>
      (s.sandbox.server.peekAll('pods') as Pod[]).find((pod) =>
        pod.metadata?.name?.startsWith(prefix),
      )
    s.sandbox.programs.set('drover', async (pod, machine, io) => {
      if (io.container.name === 'unpack-bundle') return 0
      const isBroken = io.args.includes('payload') && bundleIn(pod.spec)?.checksum === broken
      return isBroken ? 1 : troubledPayload(pod, machine, io)
    })
    await s.apply(deploymentWith('old'))
    await s.begin(undefined, OWN_IMAGE_ENV)
    await s.apply(agents())
    await s.until('the check', () => podNamed('check')?.status?.phase === phase)

    s.crash()
    await s.apply(deploymentWith('new'))
    await s.wait(30_000)
    await s.begin('two', { ...OWN_IMAGE_ENV, HOSTNAME: podNamed('drover-new')!.metadata!.name! })
    await s.until('complete', () => s.complete('agents'))

    expect(s.events('Unsupervised').length > 0).toBe(fallsBack)
  })
