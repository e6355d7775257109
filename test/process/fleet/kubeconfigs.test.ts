/** The built command, with kubeconfigs as RKE2, K3s and Rancher write them. */
import { execFile } from 'node:child_process'
import { delimiter, join } from 'node:path'
import { afterEach, beforeEach, expect, test } from '@jest/globals'
import { planCRD } from '../../../src/api/plan/crd.ts'
import { plansPath } from '../../../src/api/names.ts'
import { createClient } from '../../../src/kube/client/client.ts'
import { knownContexts } from '../../../src/kube/client/kubeconfig-contexts.ts'
import { createSandbox, type Sandbox } from '../../../src/sandbox/cluster.ts'
import { apply, standardCluster } from '../../../src/sandbox/standard-cluster.ts'
import { folderWith } from '../../support/cli/folder.ts'
import { planWith, v } from '../../support/fleet/kit.ts'

let sandboxes: Sandbox[]
let urls: string[]

beforeEach(async () => {
  sandboxes = [1, 2, 3].map(() => createSandbox({ clock: 'real' }))
  urls = await Promise.all(
    sandboxes.map(async (sandbox) => {
      await standardCluster(sandbox, { servers: 1, agents: 0, version: v('33.4') })
      await apply(sandbox, planCRD as never)
      const { apiVersion, kind, spec } = planWith()
      const plan = { apiVersion, kind, spec, metadata: { name: 'all' } }
      await createClient(sandbox.process('admin')).create(plansPath('system-upgrade'), plan)
      return (await sandbox.listen()).url
    }),
  )
})
afterEach(() => Promise.all(sandboxes.map((sandbox) => sandbox.stop())))

const stock = (server = 'https://example.com', context = 'default'): string => `apiVersion: v1
clusters:
- cluster:
    server: ${server}
  name: default
contexts:
- context:
    cluster: default
    user: default
  name: ${context}
current-context: ${context}
kind: Config
users:
- name: default
  user:
    token: me
`

const drover = (line: string, KUBECONFIG = '') =>
  new Promise<{ code: unknown; out: string; err: string }>((resolve) =>
    execFile(
      process.execPath,
      ['dist/main.js', ...line.split(' ')],
      { env: { KUBECONFIG } },
      (error, out, err) => resolve({ code: error?.code ?? 0, out, err }),
    ),
  )

const rows = async (flags: string, kubeconfig?: string) =>
  JSON.parse((await drover(`status -o json --timeout 1m ${flags}`, kubeconfig)).out).clusters

const paused = () =>
  sandboxes.map(({ server }) => {
    const plan = server.peek('plans.upgrade.cattle.io', 'all', 'system-upgrade')
    return plan?.metadata.annotations?.['drover.io/paused'] !== undefined
  })

const listOf = (files: Record<string, string>): string[] => {
  const folder = folderWith(files)
  return Object.keys(files).map((name) => join(folder, name))
}

const three = () =>
  folderWith({
    'shop-1.yaml': stock(urls[0]),
    'shop-2/k3s.yaml': stock(urls[1]),
    'shop-3.example.com': stock(urls[2]),
    'README.md': '# Shops',
    '.shop-1.yaml.swp': 'junk',
  })

test('a folder of three unedited files shows three clusters, and pause --all pauses three', async () => {
  const folder = three()
  expect(await rows(`--kubeconfig ${folder}`)).toMatchObject(
    ['shop-1', 'shop-2', 'shop-3.example.com'].map((cluster) => ({ cluster })),
  )
  const { code, out } = await drover(`pause --all --yes --timeout 1m --kubeconfig ${folder}`)
  expect([code, out]).toEqual([0, expect.stringContaining('Changed 3 of 3 clusters')])
  expect(paused()).toEqual([true, true, true])
})

test('--context picks one cluster of a folder, and printed commands name its file', async () => {
  const folder = three()
  const { out } = await drover(`pause all --context shop-2 --kubeconfig ${folder}`)
  expect(paused()).toEqual([false, true, false])
  expect(out).toContain(`kubectl --context default --kubeconfig ${folder}/shop-2/k3s.yaml -n`)
})

test('a command for one cluster does not guess among those of a folder', async () => {
  const { code, err } = await drover(`holds --kubeconfig ${three()}`)
  expect([code, err]).toEqual([
    2,
    expect.stringContaining('one of: shop-1, shop-2, shop-3.example'),
  ])
})

test('a renamed context reaches the cluster of its own file', async () => {
  const files = listOf({ 'a.yaml': stock(urls[0], 'staging'), 'b.yaml': stock(urls[1], 'shop') })
  expect(await rows('--context *', files.join(delimiter))).toHaveLength(2)
  await drover('pause all --context shop', files.join(delimiter))
  expect(paused()).toEqual([false, true, false])
})

const config = (context: string, name: string, cluster: object, user: object = {}): string =>
  JSON.stringify({
    'current-context': 'team',
    clusters: [{ name, cluster }],
    users: [{ name: 'me', user }],
    contexts: [{ name: context, context: { cluster: name, user: 'me' } }],
  })

test.each(['pause all', 'pause all --context team', 'pause all --yes --timeout 1m --context t*'])(
  '%s follows an override in the first file as kubectl does, and says so',
  async (line) => {
    const files = listOf({
      mine: config('mine', 'prod', { server: urls[0] }),
      team: config('team', 'prod', { server: urls[1] }),
    })
    const { err } = await drover(line, files.join(delimiter))
    expect(paused()).toEqual([true, false, false])
    expect(err).toContain(`the cluster "prod" of ${files[0]} overrides that of ${files[1]}`)
  },
)

test('an override does not leave out one of two selected clusters', async () => {
  const files = listOf({
    mine: config('mine', 'local', { server: urls[0] }),
    team: config('team', 'local', { server: urls[1] }),
  })
  await drover('pause all --yes --timeout 1m --context *', files.join(delimiter))
  expect(paused()).toEqual([true, true, false])
})

test('a leftover cluster called default does not redirect the context of another file', async () => {
  const mine = JSON.parse(config('mine', 'other', { server: urls[2] }))
  mine.clusters.push({ name: 'default', cluster: { server: urls[0] } })
  const files = listOf({
    mine: JSON.stringify(mine),
    team: config('team', 'default', { server: urls[1] }),
  })
  await drover('pause all', files.join(delimiter))
  expect(paused()).toEqual([false, true, false])
})

const at = (server: string, authority?: string) => ({
  server,
  'certificate-authority-data': authority,
})
const certificate = (data: string) => ({ 'client-certificate-data': data })

test.each([
  ['a tunnel', 'prod', at('tunnel', 'A'), certificate('team'), 'merged'],
  ['a tunnel without an authority', 'prod', at('tunnel'), certificate('team'), 'merged'],
  ['a new authority', 'prod', at('a', 'B'), certificate('team'), 'merged'],
  ['a personal certificate', 'prod', at('a', 'A'), certificate('mine'), 'merged'],
  ['a token for several clusters', 'lab', at('b', 'B'), { token: 'mine' }, 'merged'],
  ['another cluster of the same name', 'prod', at('b', 'B'), certificate('team'), 'apart'],
  ["another cluster's certificate", 'lab', at('b', 'B'), certificate('mine'), 'apart'],
])('a context after a file with %s', (_, name, cluster, user, expected) => {
  const files = listOf({
    mine: config('mine', name, cluster, user),
    team: config('team', 'prod', at('a', 'A'), certificate('team')),
  })
  const [, team] = knownContexts(files)
  expect([team?.name, team?.files ? 'apart' : 'merged']).toEqual(['team', expected])
})

test("Rancher's contexts for one cluster count once, even if a server is down", async () => {
  const servers = {
    shop: 'http://127.0.0.1:1/k8s/clusters/c-1',
    'shop-server-1': urls[0],
    'shop-server-2': 'http://127.0.0.1:1',
    'shop-server-3': urls[0],
  }
  const names = Object.keys(servers)
  const [file] = listOf({
    config: JSON.stringify({
      clusters: Object.entries(servers).map(([name, server]) => ({ name, cluster: { server } })),
      users: [{ name: 'shop', user: { token: 'me' } }],
      contexts: names.map((name) => ({ name, context: { cluster: name, user: 'shop' } })),
    }),
  })
  expect(await rows('--context *', file)).toMatchObject([
    { cluster: 'shop-server-1', contexts: names },
  ])
  const { code, out } = await drover('pause --all --yes --timeout 1m --context *', file)
  expect([code, out]).toEqual([0, expect.stringContaining('Changed 1 of 1 cluster;')])
})

test('files that hide each other give all their clusters, and copies count once', () => {
  const files = listOf({
    'override.yaml': 'users: [{ name: default, user: { token: new } }]',
    'a/k3s.yaml': stock('https://a'),
    'b/k3s.yaml': stock('https://b'),
    'copy.yaml': stock('https://a'),
    'c.yaml': stock('https://c', 'shop'),
    'd.yaml': stock('https://d', 'shop'),
  })
  expect(knownContexts(files).map(({ name, files: own }) => [name, own])).toEqual([
    ['default', undefined],
    ['b', [files[2]]],
    ['shop', [files[4]]],
    ['shop@d', [files[5]]],
  ])
})

test.each(['\r\n', '\r'])('a file whose lines end with %j gives the same cluster', (end) => {
  const folder = folderWith({ 'shop.yaml': stock().replaceAll('\n', end) })
  expect(knownContexts([folder])).toMatchObject([{ name: 'shop', context: 'default' }])
})

test.each([
  [{ 'a.yaml': stock(), 'b.yaml': '' }, /b\.yaml: the file has no context/],
  [{ 'a.yaml': stock(), 'b.yaml': 'clusters: [' }, /b\.yaml: /],
  [{ 'a/b/k3s.yaml': stock() }, /a\/b: .* only one level of subfolders/],
  [{ 'README.md': '' }, /the folder has no kubeconfig/],
])('no file of a folder is left out unnoticed: %#', (files, message) => {
  expect(() => knownContexts([folderWith(files)])).toThrow(message)
})
