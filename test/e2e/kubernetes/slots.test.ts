import { expect, test } from '@jest/globals'
import type { AuditEntry } from './audit.ts'
import { between, timelinesOf } from './slots.ts'

const write = (second: number, resource: string, response: object, status = 200): AuditEntry => ({
  received: 0,
  answered: second * 1e6,
  user: '',
  verb: 'patch',
  resource,
  uri: '',
  status,
  response,
})
const applying = (second: number, ...names: string[]) =>
  write(second, 'plans/status', { status: { applying: names } })
const done = (second: number, name: string) =>
  write(second, 'nodes', { metadata: { name, labels: { 'plan.upgrade.cattle.io/p': 'h' } } })
const job = (second: number, parallelism: number) =>
  write(second, 'jobs', {
    metadata: { labels: { 'upgrade.cattle.io/node': 'a' } },
    spec: { parallelism },
  })

test('a timeline has the first write that shows each moment', async () => {
  const log = [
    applying(1, 'a'),
    write(2, 'nodes', { metadata: { name: 'a' }, spec: { unschedulable: true } }),
    job(3, 0),
    job(4, 1),
    write(5, 'nodes/status', {
      metadata: { name: 'a' },
      spec: { unschedulable: true },
      status: { nodeInfo: { kubeletVersion: 'new' } },
    }),
    job(6, 1),
    done(7, 'a'),
    write(8, 'plans/status', { kind: 'Status' }, 409),
    applying(9),
  ]
  expect(
    (await timelinesOf(log, 'p', 'new')).map((timeline) => Object.fromEntries(timeline)),
  ).toEqual([
    {
      claimed: 1,
      cordoned: 2,
      'Job created': 3,
      'Job started': 4,
      'new version': 5,
      done: 7,
      released: 9,
    },
  ])
})

test('the time in a slot lasts until the node is done and has left status.applying', async () => {
  const log = [
    applying(0, 'a', 'b', 'c', 'd'),
    done(1, 'a'),
    done(1, 'b'),
    applying(1, 'b', 'd'),
    applying(2, 'c', 'd'),
    done(8, 'c'),
    applying(9, 'd'),
  ]
  expect(between(await timelinesOf(log, 'p', 'new'), 'claimed', 'released')).toEqual({
    median: 2,
    mean: 4,
  })
})
