/** What scripts get from `status`, `rehearse` and `explain`, on real rollouts. */
import { expect } from '@jest/globals'
import { parse } from 'yaml'
import { agents, agentsOnly, story, type Story } from '../../support/controller/story.ts'
import { HOUR } from '../../support/time.ts'
import { inShell } from './shell.ts'

/** The commands compare the controller's Lease with the real time. */
const now = () => ({ cluster: agentsOnly, sandbox: { startWallMs: Date.now() } })
const codeOf = async (s: Story, command: string) => (await inShell(s, `drover ${command}`)).code

story('a failed node is exit code 3 with --exit-code, and 0 without', now(), async (s) => {
  await s.begin()
  s.sandbox.machines.get('agent-1')!.trouble.programFailures = 4
  await s.apply(agents({}, {}, 'p'))
  await s.until('it has failed', () => s.condition('p', 'Stalled').startsWith('True'), HOUR)
  expect([await codeOf(s, 'status'), await codeOf(s, 'rehearse')]).toEqual([0, 0])
  expect(await codeOf(s, 'status --exit-code -o json')).toBe(3)
  expect(await codeOf(s, 'rehearse --exit-code')).toBe(3)
  const { code, out } = await inShell(s, 'drover status -w --exit-code --context sandbox')
  expect([code, out]).toEqual([3, expect.stringContaining('drover --context sandbox retry p')])
})

story('a watch with --exit-code ends with 0 when the rollout is complete', now(), async (s) => {
  await s.begin()
  await s.apply(agents({ concurrency: 3 }, {}, 'p'))
  const { code, out } = await inShell(s, 'drover status --watch --exit-code')
  expect([code, out]).toEqual([0, expect.stringContaining('All nodes are done')])
  expect(await inShell(s, 'drover rehearse --exit-code')).toMatchObject({
    code: 0,
    out: expect.stringContaining('Nothing to do'),
  })
})

story('a pause is no trouble, but an interrupted watch is no success', now(), async (s) => {
  await s.begin()
  await s.apply(agents({}, { 'drover.io/paused': 'true' }, 'p'))
  await s.until('it is paused', () => s.condition('p', 'Stalled').startsWith('True'))
  expect(await codeOf(s, 'status --exit-code')).toBe(0)
  const interrupted =
    'drover status -w --exit-code > "$KUBECONFIG.out" & ' +
    'until [ -s "$KUBECONFIG.out" ]; do sleep 0.1; done; kill $!; wait $!'
  expect(await inShell(s, interrupted)).toMatchObject({
    code: 1,
    err: 'error: stopped watching before the rollouts ended (Aborted)\n',
  })
})

story('explain prints JSON and YAML', now(), async (s) => {
  await s.begin()
  await s.apply(agents({}, { 'drover.io/paused': 'true' }, 'p'))
  const data = async (words: string) => (await inShell(s, `drover explain ${words}`)).out
  const blockers = [{ reason: 'Paused', endedBy: 'person' }]
  expect(JSON.parse(await data('node/agent-1 -o json'))).toMatchObject({
    node: 'agent-1',
    ready: 'True',
    plans: [{ plan: 'system-upgrade/p', phase: 'Pending', blockers }],
  })
  expect(parse(await data('plans p -o yaml'))).toMatchObject({ applying: [], blockers })
  expect(JSON.parse(await data('controller -o json'))).toEqual({
    leader: expect.any(String),
    plans: 1,
    nodes: s.nodes().length,
  })
})
