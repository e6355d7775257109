import { expect, test } from '@jest/globals'
import { noOutsideAccess } from '../../../../src/base/no-outside-access.ts'
import {
  isSimulatedCluster,
  SIMULATED_CHANNELS_PATH,
  withSimulatedChannels,
} from '../../../../src/cli/simulated-channels.ts'
import { defaultChannel } from '../../../../src/operate/planning/target.ts'
import { createSandbox } from '../../../../src/sandbox/cluster.ts'

test.each([
  ['sandbox', 'http://127.0.0.1:4000', true],
  ['sandbox', 'https://127.0.0.1:6443', false],
  ['sandbox', 'http://example.com:4000', false],
  ['prod', 'http://127.0.0.1:4000', false],
])('the context %s at %s is simulated: %s', (context, server, expected) => {
  expect(isSimulatedCluster(context, server)).toBe(expected)
})

test('only public channels are replaced, and only if the cluster lists its own', async () => {
  const sandbox = createSandbox()
  const passedOn = { status: 302, statusLine: '', headers: { location: 'outside' }, body: '' }
  const network = { ...noOutsideAccess, get: async () => passedOn }
  const outside = withSimulatedChannels(network, sandbox.as('admin'))
  async function locationOf(url: string): Promise<string | undefined> {
    const response = await sandbox.finish(outside.get(url, {}, 1000, new AbortController().signal))
    return response.headers['location']
  }
  const stable = defaultChannel('stable', 'rke2')

  expect(await locationOf(stable)).toBe('outside')
  sandbox.server.serve(SIMULATED_CHANNELS_PATH, () => ({ stable: 'v1.37.9+rke2r1' }))
  expect(await locationOf(stable)).toContain('/v1.37.9+rke2r1')
  expect(await locationOf('https://example.com/v1-release/channels/stable')).toBe('outside')
  await sandbox.stop()
})
