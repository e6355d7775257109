/** The other commands, typed into a shell while a restart exists. */
import { expect } from '@jest/globals'
import { type Story, story } from '../../support/controller/story.ts'
import { AUTO } from '../../support/controller/supervision-kit.ts'
import { rolloutPolicy } from '../../support/policy.ts'
import { HOUR } from '../../support/time.ts'
import { inShell } from './shell.ts'

async function type(s: Story, command: string): Promise<string> {
  const { code, out, err } = await inShell(s, command, 'OnlyInRequests')
  if (code !== 0) throw new Error(`${command}: ${out}${err}`)
  return out
}

const stopsOf = ({ sandbox }: Story): number[] =>
  [...sandbox.machines.values()].map(
    ({ timeline }) => timeline.filter(({ what }) => what === 'serviceDown').length,
  )

story(
  '"drover start" begins a restart outside its window, and another controller finishes it',
  // The commands compare the controller's Lease with the real time, which does not stop.
  { cluster: { servers: 1, agents: 1 }, sandbox: { startWallMs: Date.now() + HOUR / 6 } },
  async (s) => {
    await s.begin('drover-1', AUTO)
    const hour = (new Date(s.sandbox.clock.wall()).getUTCHours() + 6) % 24
    await s.apply(rolloutPolicy({ windows: [{ start: `0 ${hour} * * *`, duration: '2h' }] }))
    await type(s, 'drover restart --yes --no-wait')
    await s.wait(120_000)
    expect(stopsOf(s)).toEqual([0, 0])

    await type(s, 'drover start drover-restart --yes')
    await s.until('the server restarts', () => stopsOf(s).includes(1), HOUR)
    s.crash()
    await s.begin('drover-2', AUTO)
    await s.until('the restart is complete', () => s.complete('drover-restart'), HOUR)
    await s.wait(5000)

    expect(stopsOf(s)).toEqual([1, 1])
    expect(await type(s, 'drover history')).toMatch(/Restart +restart-\w+ +Complete/)
  },
)
