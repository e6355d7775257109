/** Which Plans `drover upgrade` writes. */
import { readFileSync } from 'node:fs'
import { describe, expect, test } from '@jest/globals'
import { parseAllDocuments } from 'yaml'
import type { MachineSpec } from '../../../../src/sandbox/machines/model.ts'
import type { RequestAttributes } from '../../../../src/sandbox/server/core.ts'
import { agentPlan, NEW, OLD, serverPlan } from '../../../support/controller/harness.ts'
import { PLANS } from '../../../support/names.ts'
import { channels, createCluster, flat, policy, withMetadata } from './harness.ts'

const documents = (text: string) => parseAllDocuments(text).map((document) => document.toJS())
const namesIn = (text: string) => documents(text).map(({ metadata }) => metadata.name)
const byName = (text: string) =>
  Object.fromEntries(documents(text).map((plan) => [plan.metadata.name, plan]))

const splitRoles = (spec: MachineSpec): MachineSpec =>
  spec.name === 'server-2' ? { ...spec, roles: ['etcd'] } : spec

const PRINT = `--to ${NEW} --dry-run -o yaml`
const WRITE = `--to ${NEW} --yes --no-wait`

describe('new Plans', () => {
  test.each([
    ['rke2', 'rke2r1', 'version'],
    ['rke2', 'rke2r1', 'channel'],
    ['k3s', 'k3s1', 'version'],
    ['k3s', 'k3s1', 'channel'],
  ])('equal the examples before Drover is installed: %s %s by %s', async (folder, build, by) => {
    const cluster = await createCluster({
      installed: false,
      cluster: { servers: 2, version: `v1.33.3+${build}`, machine: splitRoles },
      outside: channels({ stable: `v1.33.4+${build}` }),
    })
    const target = by === 'version' ? `--to v1.33.4+${build}` : '--channel stable'

    const { code, out, err } = await cluster.run(`${target} --dry-run -o yaml`)

    expect({ code, err }).toEqual({ code: 0, err: '' })
    expect(byName(out)).toEqual(byName(readFileSync(`examples/${folder}/by-${by}.yaml`, 'utf8')))
    expect(cluster.sandbox.history.filter(({ user }) => user === 'operator')).toEqual([])
  })

  test('are created only for roles that have Linux nodes', async () => {
    const machine = (spec: MachineSpec): MachineSpec =>
      spec.role === 'agent' ? { ...spec, os: 'windows' } : spec
    const cluster = await createCluster({ installed: false, cluster: { machine } })

    const { out, err } = await cluster.run(PRINT)

    expect(namesIn(out)).toEqual(['server-plan'])
    expect(err).toBe('- Upgrade these Windows nodes manually: agent-1, agent-2.\n')
  })

  test('follow the flags', async () => {
    const cluster = await createCluster({ installed: false })
    const image = 'mirror.example:5000/rancher/rke2-upgrade'

    const { out } = await cluster.run(
      `--to ${NEW} --dry-run -o json --no-drain --agent-concurrency 3 --image ${image}`,
    )

    const { kind, items } = JSON.parse(out)
    expect(kind).toBe('List')
    expect(items).toMatchObject([
      { spec: { concurrency: 1, cordon: true, upgrade: { image } } },
      { spec: { concurrency: 3, cordon: true, upgrade: { image }, prepare: { image } } },
    ])
    expect(out).not.toContain('drain')
  })

  test("with Drover's image check every machine before its cordon", async () => {
    const cluster = await createCluster({ installed: false })
    const image = 'registry.example/drover-rke2-upgrade'

    const { out } = await cluster.run(`${PRINT} --image ${image}`)

    const securityContext = { privileged: true }
    expect(documents(out).map(({ spec }) => spec.prepare)).toEqual([
      { image, args: ['prepare'], securityContext },
      { image, args: ['prepare', 'server-plan'], securityContext },
    ])
  })

  test("take another name if an OS patch Plan has the example's", async () => {
    const cluster = await createCluster()
    const patch = { upgrade: { image: 'busybox' }, version: '1', concurrency: 0 }
    await cluster.apply(serverPlan(patch))

    await cluster.run(WRITE)
    await cluster.run(WRITE)

    expect(cluster.writes()).toEqual(['create agent-plan', 'create rke2-server-plan'])
    expect(cluster.plan('server-plan')?.spec).toMatchObject(patch)
    expect(cluster.plan('agent-plan')?.spec['prepare']).toMatchObject({
      args: ['prepare', 'rke2-server-plan'],
    })
  })

  test('complete the existing ones, with their registry and window', async () => {
    const cluster = await createCluster()
    const shared = {
      upgrade: { image: 'mirror.example:5000/rke2-upgrade' },
      imagePullSecrets: [{ name: 'mirror' }],
      window: { days: ['sat'], startTime: '01:00', endTime: '05:00' },
    }
    await cluster.apply(withMetadata(serverPlan({ ...shared, version: OLD }), { name: 'masters' }))
    await cluster.apply(policy({ planNames: ['masters'] }))

    const { out } = await cluster.run(WRITE)

    expect(cluster.writes()).toEqual(['create agent-plan', 'patch masters'])
    expect(cluster.plan('agent-plan')?.spec).toMatchObject({
      ...shared,
      prepare: { image: shared.upgrade.image, args: ['prepare', 'masters'] },
    })
    expect(out).toContain('No RolloutPolicy applies to the new Plan agent-plan.')
  })
})

describe('existing Plans', () => {
  test("get a note if Drover's image checks their machines only after the cordon", async () => {
    const cluster = await createCluster()
    const upgrade = { image: 'registry.example/drover-rke2-upgrade' }
    await cluster.apply(serverPlan({ upgrade, version: OLD, concurrency: 1 }))

    const { out } = await cluster.run(WRITE)

    expect(flat(out).match(/Plan \S+ checks each machine only after the cordon/g)).toEqual([
      'Plan server-plan checks each machine only after the cordon',
    ])
  })

  test('get the version and lose the channel, and nothing else changes', async () => {
    const cluster = await createCluster({ outside: channels({ stable: OLD }) })
    const channel = { version: undefined, channel: 'https://channels.example/stable' }
    const plans = [
      withMetadata(serverPlan(channel), { name: 'a' }),
      withMetadata(agentPlan({ ...channel, prepare: undefined }), { name: 'b' }),
    ]
    for (const plan of plans) await cluster.apply(JSON.parse(JSON.stringify(plan)))

    const dryRun = await cluster.run(`--to ${NEW} --dry-run`)
    const { code, out } = await cluster.run(WRITE)

    expect(code).toBe(0)
    expect(cluster.writes()).toEqual(['patch b', 'patch a'])
    for (const { metadata, spec } of plans)
      expect(cluster.plan(metadata.name)?.spec).toEqual({
        ...spec,
        channel: undefined,
        version: NEW,
      })
    expect(dryRun.out).toContain(`Update Plan a: channel ${channel.channel} -> ${NEW}`)
    expect(out).toContain('The Plans will no longer follow their channel.')
  })

  test('get a channel even if the nodes run its version, with a warning', async () => {
    const cluster = await createCluster({ outside: channels({ 'v1.33': OLD }) })
    await cluster.apply(serverPlan({ version: OLD }))
    await cluster.apply(agentPlan({ version: OLD }))

    const { code, out } = await cluster.run('--channel 1.33 --yes')

    expect(code).toBe(0)
    const { version, channel } = cluster.plan('server-plan')?.spec ?? {}
    expect([version, channel]).toEqual([
      undefined,
      'https://update.rke2.io/v1-release/channels/v1.33',
    ])
    expect(flat(out)).toContain('installs every new release of this channel without asking')
  })

  test('are printed without status, state and the marks of their owner', async () => {
    const cluster = await createCluster()
    const labels = { team: 'platform' }
    const plan = withMetadata(serverPlan({ version: OLD }), { labels, annotations: undefined })
    await cluster.apply(
      withMetadata(plan, {
        labels: {
          ...labels,
          'kustomize.toolkit.fluxcd.io/name': 'upgrades',
          'kustomize.toolkit.fluxcd.io/namespace': 'flux-system',
        },
        annotations: { 'drover.io/paused': 'true', 'kubectl.kubernetes.io/x': '{}' },
      }),
    )
    await cluster.wait(() => cluster.plan('server-plan')?.status !== undefined)

    const { code, out, err } = await cluster.run(PRINT)

    expect(code).toBe(0)
    expect(err).toContain('Plan server-plan is paused, but is printed without drover.io/paused.')
    expect(documents(out)).toEqual([{ ...plan, spec: { ...plan.spec, version: NEW } }])
    expect(flat(err)).toContain(
      'managed by Flux. Change the version in the source of Kustomization flux-system/upgrades.',
    )
    expect(err).toContain(
      'No Plan selects these nodes, so they will not be upgraded: agent-1, agent-2.',
    )
  })

  test('with an opt-in label that no node has are not duplicated', async () => {
    const cluster = await createCluster()
    const nodeSelector = { matchExpressions: [{ key: 'rke2-upgrade', operator: 'Exists' }] }
    await cluster.apply(serverPlan({ version: OLD, nodeSelector }))

    const { code, err } = await cluster.run(WRITE)

    expect([code, cluster.writes()]).toEqual([1, []])
    expect(err).toContain(
      'no Plan selects the nodes that need the upgrade: agent-1, agent-2, server-1',
    )
  })

  test('with their own image count if their policy verifies the kubelet', async () => {
    const cluster = await createCluster({ cluster: { agents: 0 } })
    await cluster.apply(serverPlan({ version: OLD, upgrade: { image: 'busybox' } }))
    expect(flat((await cluster.run(PRINT)).err)).toContain(
      `Plan server-plan names ${OLD}, but is not recognized`,
    )

    await cluster.apply(policy({ planNames: ['server-plan'], verify: { version: 'Kubelet' } }))

    expect(namesIn((await cluster.run(PRINT)).out)).toEqual(['server-plan'])
  })
})

describe('nothing is written', () => {
  test('if the nodes run the version, even though a Plan has another', async () => {
    const cluster = await createCluster()
    await cluster.apply(serverPlan({}, { 'drover.io/paused': 'true' }))

    const { code, out } = await cluster.run(`--to ${OLD} --yes`)

    expect([code, cluster.writes()]).toEqual([0, []])
    expect(out).toContain(`All nodes already run ${OLD}.`)
    expect(out).toContain(`Plan server-plan still targets ${NEW}`)
  })

  test('if the answer is no, which comes after what a drain deletes', async () => {
    const cluster = await createCluster()
    let shown = ''
    const run = cluster.start(`--to ${NEW}`, { confirm: () => (shown = flat(run.out)) === '' })

    expect([(await run.done()).code, cluster.writes()]).toEqual([1, []])
    expect(shown).toContain('Drains delete emptyDir data and pods without a controller')
  })

  test('after no or Ctrl-C at the question, and says so', async () => {
    const cluster = await createCluster()

    const { code, out } = await cluster.run(`--to ${NEW}`, {
      confirm: () => Promise.resolve(false),
    })

    expect([code, cluster.writes()]).toEqual([1, []])
    expect(out).toMatch(/\nNothing was changed.\n$/)
  })

  test('for a user who may read only Plans of the namespace, and is told so', async () => {
    const allow = (user: string, { verb, resource, namespace }: RequestAttributes): boolean =>
      user !== 'operator' || resource !== 'plans' || (verb !== 'create' && namespace !== '')
    const cluster = await createCluster({ sandbox: { allow } })

    expect(flat((await cluster.run(PRINT)).err)).toContain(
      'you lack permission to read them: Plans in other namespaces',
    )
    const { code, err } = await cluster.run(WRITE)
    expect([code, cluster.writes()]).toEqual([1, []])
    expect(err).toMatch(/refuses to create Plan server-plan: .*forbidden/)
  })

  test('by a dry run, which shows the check, the rehearsal and the changes', async () => {
    const cluster = await createCluster({ installed: false })

    const { code, out } = await cluster.run(`--to ${NEW} --dry-run --yes`)

    expect([code, cluster.writes()]).toEqual([0, []])
    expect(out).toMatch(/not installed.*Ready for.*agent-plan +agent-1.*Create Plan server-plan/s)
  })

  test('if the check finds an error, unless that is ignored', async () => {
    const cluster = await createCluster()
    const args = '--to v1.35.6+rke2r1 --yes --no-wait'

    const { code, out } = await cluster.run(args)
    expect([code, cluster.writes()]).toEqual([3, []])
    expect(out).toMatch(/cannot go directly to v1\.35\.6.*--step-through-minors/s)
    expect((await cluster.run(`${args} --dry-run`)).code).toBe(3)

    expect((await cluster.run(`${args} --ignore-check-errors`)).code).toBe(0)
    expect(cluster.writes()).toHaveLength(2)
  })

  test('if admission refuses the Plan that would be written last', async () => {
    const admit = (user: string, { name }: { name: string }) =>
      user === 'operator' && name === 'server-plan'
        ? { webhook: 'freeze', message: 'frozen' }
        : undefined
    const cluster = await createCluster({ sandbox: { admit } })
    await cluster.apply(serverPlan({ version: OLD }))

    const { code, err } = await cluster.run(WRITE)

    expect([code, cluster.writes()]).toEqual([1, []])
    expect(err).toMatch(/refuses to update Plan server-plan: .*frozen/)
  })

  test('if a Plan is added while the question is on the screen', async () => {
    const cluster = await createCluster()
    let answer: ((yes: boolean) => void) | undefined
    const run = cluster.start(`--to ${NEW}`, {
      confirm: () => new Promise((resolve) => (answer = resolve)),
    })
    await cluster.wait(() => answer !== undefined)
    await cluster.apply(withMetadata(serverPlan({ version: OLD }), { name: 'theirs' }))
    answer?.(true)

    expect([(await run.done()).code, cluster.writes()]).toEqual([1, []])
    expect(run.err).toContain('the Plans have changed since they were shown')
  })
})

describe('writing', () => {
  const isWrite = ({ method, query }: { method: string; query?: object }): boolean =>
    method !== 'GET' && !('dryRun' in (query ?? {}))

  test('that stops halfway changes no node, and a second run completes it', async () => {
    const cluster = await createCluster({ cluster: { servers: 3, machine: splitRoles } })

    for (const written of ['agent-plan', 'etcd-plan']) {
      let left = 1
      const { code, err } = await cluster.run(`--to ${NEW} --yes`, {
        send: (request, send) =>
          isWrite(request) && left-- === 0 ? Promise.reject(new Error('killed')) : send(),
      })
      await cluster.wait(() => false, 120_000)
      expect([code, cluster.writes().at(-1)]).toEqual([1, `create ${written}`])
      expect(err).toContain('(PartlyWritten). Run the same command again')
      expect(cluster.versions()).toEqual([OLD])
    }

    expect((await cluster.run(`--to ${NEW} --yes`)).code).toBe(0)
    expect([cluster.versions(), cluster.writes().length]).toEqual([[NEW], 3])
  })

  test('continues after a lost response', async () => {
    const cluster = await createCluster()

    const { code } = await cluster.run(WRITE, {
      send: (request, send) =>
        isWrite(request) ? send().then(() => Promise.reject(new Error('lost'))) : send(),
    })

    expect([code, cluster.writes()]).toEqual([0, ['create agent-plan', 'create server-plan']])
  })

  test.each([
    ['an edit of the spec', { spec: { concurrency: 2 } }, 1, OLD],
    ['a change of an annotation', { metadata: { annotations: { a: 'b' } } }, 0, NEW],
  ])('at the same moment as %s', async (_, body, code, version) => {
    const cluster = await createCluster({ cluster: { agents: 0 } })
    await cluster.apply(serverPlan({ version: OLD }))
    const path = `${PLANS}/server-plan`
    const edit = {
      method: 'PATCH',
      path,
      body,
      contentType: 'application/merge-patch+json',
    } as const

    const run = await cluster.run(WRITE, {
      async send(request, send) {
        if (isWrite(request))
          await cluster.sandbox.as('admin').send(edit, new AbortController().signal)
        return send()
      },
    })

    expect([run.code, cluster.plan('server-plan')?.spec['version']]).toEqual([code, version])
  })
})
