import { expect, test } from '@jest/globals'
import type { HistoryWrite } from './checkers/fact.ts'
import type { Scenario } from './scenario.ts'
import type { Stage } from './stage.ts'
import { hookAgent } from './surroundings.ts'
import { ACK_BEFORE } from './policy-surroundings.ts'

test('a hook that answers an earlier attempt late answers the present one again, if it has done so before', async () => {
  for (const [order, left] of [
    [[0, 1], 'before/h/1/second'],
    [[1, 0], 'before/h/1/second'],
    [[0], 'before/h/1/first'],
  ] as const) {
    const annotations: Record<string, string> = {}
    const answers: (() => void)[] = []
    const send = ({ body }: { body: { metadata: { annotations: object } } }) => {
      Object.assign(annotations, body.metadata.annotations)
      return Promise.resolve()
    }
    const stage = {
      sandbox: { as: () => ({ send }), server: { peek: () => ({ metadata: { annotations } }) } },
      people: { last: Promise.resolve() },
      soon: (_ms: number, what: () => void) => answers.push(what),
    }
    const agent = hookAgent(
      stage as unknown as Stage,
      { seed: 1, surroundings: { hooks: true } } as Scenario,
    )
    for (const token of ['before/h/1/first', 'before/h/1/second']) {
      annotations['drover.io/hook-request'] = token
      const after = { metadata: { name: 'a', annotations: { ...annotations } } }
      agent({
        ref: { resource: 'nodes' },
        status: 200,
        dryRun: false,
        after,
      } as unknown as HistoryWrite)
    }
    for (const index of order) answers[index]?.()
    await stage.people.last
    expect([order, annotations[ACK_BEFORE]]).toEqual([order, left])
  }
})
