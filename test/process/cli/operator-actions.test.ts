/** What the commands that control a rollout print, and whether it is true when it is printed. */
import { expect, test } from '@jest/globals'
import { parse } from 'yaml'
import { COMMANDS } from '../../support/cli/commands.ts'
import { lineOf } from '../../support/cli/line.ts'
import { NAMESPACE, staticCluster, TIMEOUT_MS } from '../../support/cli/static-cluster.ts'

const cluster = staticCluster({
  allow: (user, { verb, name, resource }) =>
    user !== 'kubectl' || !(resource === 'namespaces' || (verb === 'patch' && name === 'locked')),
})
const { drover, annotations } = cluster
const DROVER = 'drover --kubeconfig FILE'
const [PAUSED, HOLD] = ['drover.io/paused', 'drover.io/hold']

test(
  'a change is reported as done only after it has been made',
  async () => {
    await cluster.addPlan('a')
    const annotate = `  kubectl --kubeconfig FILE -n system-upgrade annotate plan a --overwrite ${PAUSED}`
    expect(await drover('pause', 'a')).toMatchObject({
      code: 0,
      out: `Plan a is paused. Upgrade Jobs that are already running will finish. Undo with: ${DROVER} resume a\n${annotate}=true\n`,
    })

    const preview = `Plan a is paused and will be resumed.\n${annotate}-\n`
    expect(await drover('resume', 'a')).toEqual({
      code: 2,
      out: preview,
      err: 'error: cannot ask for confirmation without a terminal (Usage). Nothing was changed. Add --yes to confirm\n',
    })
    expect(await cluster.answering('n', 'resume', 'a')).toEqual({
      code: 1,
      out: preview,
      err: 'Continue? [y/N] Canceled. Nothing was changed.\n',
    })
    expect(annotations('plans', 'a')).toEqual({ [PAUSED]: 'true' })

    expect(await cluster.answering('y', 'resume', 'a')).toMatchObject({
      code: 0,
      out: `${preview}Plan a is resumed.\n`,
    })
    expect(annotations('plans', 'a')).toEqual({})
  },
  TIMEOUT_MS,
)

test(
  'start asks first, and --cancel takes the request back without asking',
  async () => {
    await cluster.addPlan('a')
    expect(await drover('start', '--yes')).toMatchObject({
      code: 2,
      err: expect.stringMatching(/^error: no release is waiting to start \(Usage\)/),
    })
    const window = { days: ['sunday'], startTime: '01:00', endTime: '02:00' }
    await cluster.patch(`/apis/upgrade.cattle.io/v1/namespaces/${NAMESPACE}/plans/a`, {
      spec: { window },
    })
    expect((await drover('start', '--version', '', '--yes')).code).toBe(2)
    expect(await cluster.answering('n', 'start')).toMatchObject({
      code: 1,
      out: expect.stringMatching(/^Plan a will start v1 now.*\n.* drover.io\/start=v1\n/),
    })
    expect(annotations('plans', 'a')).toEqual({})

    const { out, err } = await drover('start', 'plan/a', '--in-window', '--yes', '-o', 'json')
    expect(JSON.parse(out)).toMatchObject({
      changes: [{ name: 'a', outcome: 'Changed' }],
      notes: expect.arrayContaining([expect.stringContaining('spec.concurrency is unset')]),
    })
    expect(err).toContain(`Undo with: ${DROVER} start --cancel a\n`)
    expect(annotations('plans', 'a')).toEqual({ 'drover.io/start': 'v1/window' })

    expect((await drover('start', '--cancel')).out).toMatch('to start v1 is canceled')
    expect(annotations('plans', 'a')).toEqual({})
  },
  TIMEOUT_MS,
)

test.each([
  ['pause', 'plans', PAUSED, 'Plan a is not paused.'],
  ['hold', 'nodes', HOLD, 'Node a is not on hold.'],
] as const)(
  '%s --reason false sets that value, and warns that it stops nothing',
  async (verb, resource, annotation, result) => {
    await cluster.addPlan('a')
    await cluster.addNode('a')

    const { code, out, err } = await drover(verb, 'a', '--reason', 'false')

    expect([code, out.split('\n')[0]]).toEqual([0, result])
    expect(err).toMatch(`warning: --reason false does not ${verb}`)
    expect(annotations(resource, 'a')).toEqual({ [annotation]: 'false' })
  },
  TIMEOUT_MS,
)

test(
  'retry with nothing to retry succeeds and writes nothing',
  async () => {
    await cluster.addPlan('b')
    expect(await drover('retry', 'b', '--yes')).toMatchObject({
      code: 0,
      out: 'Plan b has no failed nodes or gates. Nothing to retry.\n',
    })
    expect(annotations('plans', 'b')).toEqual({})
  },
  TIMEOUT_MS,
)

test(
  'resume --all undoes pause --all, and leaves an earlier pause alone',
  async () => {
    await cluster.addPlan('a')
    await cluster.addPlan('b', { [PAUSED]: 'freeze' })
    await cluster.addPlan('c')

    expect((await drover('pause', '--all', '--reason', 'INC-1')).out.split('\n')).toEqual([
      'Plan a is paused.',
      'Plan b is already paused (reason: freeze).',
      'Plan c is paused.',
      `  kubectl --kubeconfig FILE -n system-upgrade annotate plan a c --overwrite ${PAUSED}='pause --all: INC-1'`,
      `Upgrade Jobs that are already running will finish. Undo with: ${DROVER} resume --all`,
      '',
    ])
    const { code, out } = await drover('resume', '--all', '--yes', '-o', 'yaml')

    expect([code, parse(out).changes]).toMatchObject([
      0,
      [
        { kind: 'Plan', name: 'a', outcome: 'Changed', annotations: { [PAUSED]: null } },
        { name: 'b', outcome: 'Unchanged', message: expect.stringContaining('stays paused') },
        { name: 'c', outcome: 'Changed' },
      ],
    ])
    expect(['a', 'b'].map((name) => annotations('plans', name))).toEqual([
      {},
      { [PAUSED]: 'freeze' },
    ])
    expect(await drover('resume', '--all', '--yes')).toMatchObject({
      code: 2,
      err: 'error: nothing to resume (Usage)\n',
    })
  },
  TIMEOUT_MS,
)

test(
  'hold and release by label say what happened to each node, also after a failure',
  async () => {
    await cluster.addNode('a', { zone: 'x' }, { [HOLD]: 'disk\u001b[2J swap' })
    for (const name of ['locked', 'z']) await cluster.addNode(name, { zone: 'x' })
    await cluster.addNode('other', { zone: 'y' })
    await cluster.addPlan('p', { [PAUSED]: 'true' })

    const held = await drover('hold', '-l', 'zone=x', '--reason', 'power')
    expect(held.out).toMatch(
      /^Node a is already on hold .*\nNode z is on hold\.\n.*\n.* release z\n$/,
    )
    expect(held.err).toMatch(
      /^Node locked was not changed: .*403.*\nerror: 1 of 3 nodes .* \(NotApplied\)\. Ask an administrator/,
    )
    expect(held.code).toBe(1)
    expect(await drover('holds')).toEqual({
      code: 0,
      out: [
        'NAME     STATE     REASON',
        'plan/p   Paused    <none>',
        'node/a   Held      disk [2J swap',
        'node/z   Held      power\n',
      ].join('\n'),
      err: `Warning: A hold on namespace ${NAMESPACE} would not be shown: you cannot list namespaces.\n`,
    })

    expect(await drover('release', '-l', 'zone=q')).toEqual({
      code: 1,
      out: '',
      err: 'error: no node matches the selector "zone=q" (NotFound)\n',
    })
    const { out } = await drover('release', '-l', 'zone', '--yes', '-o', 'json')
    expect(JSON.parse(out).changes).toMatchObject(
      ['Changed', 'Unchanged', 'Unchanged', 'Changed'].map((outcome) => ({ outcome })),
    )
    expect([annotations('nodes', 'a'), annotations('nodes', 'z')]).toEqual([{}, {}])
  },
  TIMEOUT_MS,
)

test(
  'report and uninstall print only data with -o json',
  async () => {
    expect(await drover('report', '-o', 'markdown')).toMatchObject({
      code: 1,
      err: `error: no Plans found in namespace ${NAMESPACE} (NotFound)\n`,
    })
    await cluster.addPlan('p', { 'drover.io/rollout': '{"v":1}' })
    expect(JSON.parse((await drover('report', '-o', 'json')).out)).toMatchObject({
      outcome: 'Unknown',
      notes: expect.arrayContaining([expect.stringContaining('controller is not running')]),
    })
    const { code, out } = await drover('uninstall', '--now', '-o', 'json')
    expect([code, JSON.parse(out)]).toEqual([
      0,
      { complete: true, done: [expect.stringMatching(/Plan/)], left: [] },
    ])
  },
  TIMEOUT_MS,
)

test.each([
  ['hold', ['-l', ' '], 'must not be empty'],
  ['hold', ['-l', ','], 'must not be empty'],
  ['hold', ['a', '-l', 'x=y'], 'cannot be used with names'],
  ['hold', ['-l', 'x=y', '-l', 'z'], 'only once'],
  ['hold', ['-l', 'x=y', '--reason', 'false'], 'invalid value "false" for --reason'],
  ['pause', ['a', '--all'], 'cannot be used with names'],
] as const)('%s %j is refused', async (name, argv, message) => {
  const command = await COMMANDS.get(name)!.load()
  const running = command.run(lineOf(name, argv), new AbortController().signal)
  await expect(running).rejects.toThrow(message)
})
