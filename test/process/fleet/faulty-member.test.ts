/** The built channel, with the heap of its pod, while one member sends more than it should. */
import type { ServerResponse } from 'node:http'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { CONTROLLER_COMMAND } from '../../../src/commands/install/runtime.ts'
import { folderWith } from '../../support/cli/folder.ts'
import { serve } from '../../support/kube/servers.ts'
import { channelNodeFlags, startChannel } from '../../support/fleet/channel-process.ts'
import { inCluster, planWith, v } from '../../support/fleet/kit.ts'

const page = (items: readonly object[], metadata = {}) => {
  const text = JSON.stringify({ metadata, items })
  return (response: ServerResponse) => void response.end(text)
}

function endless(response: ServerResponse): void {
  const more = () => response.write(Buffer.alloc(1 << 20, ' '))
  response.on('drain', more)
  more()
}

const dense = planWith({ state: { padding: Array.from({ length: 500_000 }, () => ({})) } })

// The Deployments of earlier releases have no command.
describe.each([
  ['manifest', channelNodeFlags()],
  ['image', CONTROLLER_COMMAND.filter((word) => word.startsWith('--'))],
])('with the flags of the %s', (_source, nodeFlags) => {
  test.each([
    ['an endless body', endless],
    ['endless small pages', page([], { continue: 'more' })],
    ['endless dense pages', page([dense], { continue: 'more' })],
    [
      '500 large Plans',
      page(Array(500).fill(planWith({ state: { padding: 'x'.repeat(250_000) } }))),
    ],
  ])("with %s, the channel survives and publishes another's withdrawal", async (_, misbehave) => {
    const honest = page(inCluster('a', [planWith({ qualified: ['33.3', '33.4!'] })]))
    const server = await serve(
      ({ url = '' }, response) => {
        response.setHeader('content-type', 'application/json')
        return url.startsWith('/a/') ? honest(response) : misbehave(response)
      },
      { secure: false },
    )
    const names = ['a', 'b']
    const config = JSON.stringify({
      clusters: names.map((name) => ({ name, cluster: { server: `${server.url}/${name}` } })),
      contexts: names.map((name) => ({ name, context: { cluster: name } })),
    })
    const flags = ['--kubeconfig', join(folderWith({ config }), 'config'), '--context', '*']
    // With this timeout, only the limits can end the read.
    const channel = await startChannel(
      [...flags, '-n', 'system-upgrade', '--timeout', '1h'],
      [...nodeFlags, 'dist/main.js'],
    )
    try {
      const response = await fetch(`${channel.url}/v1-release/channels/stable`)
      expect([response.status, response.headers.get('x-drover-withdrawn')]).toEqual([
        503,
        v('33.4'),
      ])
      expect(await response.text()).toContain('1 of 2 clusters cannot be read')
    } finally {
      await channel.stop()
      await server.close()
    }
  })
})
