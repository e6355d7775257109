/**
 * Tags and versions that are not spelled like an official release, and that
 * system-upgrade-controller accepts.
 */
import { expect } from '@jest/globals'
import { agents, story } from '../../support/controller/story.ts'
import { MINUTE } from '../../support/time.ts'

const [K3S, COMMIT] = ['v1.33.4+k3s1', 'v1.33.4+k3s-1a2b3c4d']

const CASES = [
  { what: 'a tag with an architecture', tag: ':v1.33.4-k3s1-arm64' },
  { what: 'a version with an architecture', version: 'v1.33.4-k3s1-linux-amd64' },
  { what: 'an agent with a commit build', agent: 'v1.33.3+k3s-0a0a0a0a-dirty' },
  { what: 'an agent with a commit build of the same release', agent: COMMIT },
  { what: "an agent with a vendor's build of the same release", agent: `${K3S}-acme.1` },
  { what: 'a server with a commit build', server: COMMIT },
  { what: "a server with a vendor's kubelet", server: 'v1.33.4+k3s1+acme' },
  { what: 'a Plan for a commit build', agent: K3S, version: COMMIT, expected: COMMIT },
]

for (const {
  what,
  server = K3S,
  agent = 'v1.33.3+k3s1',
  version = K3S,
  tag = '',
  expected = K3S,
} of CASES)
  story(
    `the agent is upgraded and verified with ${what}`,
    {
      cluster: {
        servers: 1,
        agents: 1,
        machine: (spec) => ({ ...spec, version: spec.role === 'server' ? server : agent }),
      },
    },
    async (s) => {
      await s.begin()
      await s.apply(agents({ version, upgrade: { image: `rancher/k3s-upgrade${tag}` } }))
      await s.until(
        'the upgrade starts',
        () => s.record('agent-1').work?.startedAt !== undefined,
        10 * MINUTE,
      )
      expect(s.record('agent-1').work).toMatchObject({ kubernetes: true })
      await s.until('complete', () => s.complete('agents'), 15 * MINUTE)
      expect(s.sandbox.machines.get('agent-1')?.running).toBe(expected)
    },
  )
