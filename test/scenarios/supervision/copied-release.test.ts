/** What the payload finds beside the init container's copy of the binary. */
import { expect } from '@jest/globals'
import { copiedRelease } from '../../../src/commands/sandbox/copied-release.ts'
import { checksumOfData } from '../../../src/commands/sandbox/host/memory-files.ts'
import { releaseBinary } from '../../../src/commands/sandbox/node/installation.ts'
import { controllerDeployment, OWN_IMAGE_ENV } from '../../simulation/supervision.ts'
import { agents, NEW, story } from '../../support/controller/story.ts'
import { createdJobs, machine } from '../../support/controller/supervision-kit.ts'

story(
  'an upgrade gets the checksum from its check Job, or from the pod that ran ahead',
  {},
  async (s) => {
    await s.apply(controllerDeployment('server-1'))
    await s.begin(undefined, OWN_IMAGE_ENV)
    await s.apply(agents())
    await s.until('complete', () => s.complete('agents'))

    const agent = machine(s, 'agent-1')
    const copies = createdJobs(s).map(({ metadata, spec }) => {
      const files = copiedRelease(spec!.template.spec!.initContainers![0]!, agent)
      return [metadata?.name?.split('-')[0], files.has('rke2.origin'), files.get('SHA256SUMS')]
    })
    const upgrade = ['apply', true, `${checksumOfData(releaseBinary(NEW, agent))}  rke2\n`]
    expect(copies).toEqual([['check', true, undefined], upgrade, upgrade, upgrade])
  },
)
