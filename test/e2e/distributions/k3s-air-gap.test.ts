/**
 * Follows "Without a registry" in docs/reference/air-gap.md.
 *
 * Cluster: one server with SQLite, one agent, CoreDNS, no registry.
 *
 * The guide's steps upgrade the cluster from archives. While the agent lacks CoreDNS's image,
 * nothing is cordoned, and the message names both.
 */
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { toTagForm } from '../../../src/api/releases/version.ts'
import type { Node, Pod } from '../../../src/kube/objects/types.ts'
import { FOLDER_VARIABLE, layout } from '../nodes/layout.ts'
import { isReady, SCENARIO_MS, withCluster } from './cluster.ts'
import { expectRunning, expectUpgraded } from './expectations.ts'
import type { RealMachine } from './machine.ts'
import { NODE_IMAGE } from './prepared.ts'
import { FILES, findReleases, type RealRelease } from './releases.ts'
import { until } from './until.ts'

const { previousPatch: from, newest: to } = findReleases().k3s
const LIST = join(to.folder, 'k3s-images.txt')

interface Descriptor {
  readonly digest: string
  readonly annotations?: Readonly<Record<string, string>>
}

/** Stands in for `docker save`. Returns the path of an archive with one image of the store. */
function save(image: string): string {
  const { registry, folder } = layout(process.env[FOLDER_VARIABLE] ?? '')
  const read = (path: string) => JSON.parse(readFileSync(join(registry, path), 'utf8'))
  const blobOf = ({ digest }: Descriptor): string => `blobs/${digest.replace(':', '/')}`
  const manifests = (read('index.json').manifests as Descriptor[]).filter(
    ({ annotations }) => annotations?.['io.containerd.image.name'] === image,
  )
  const blobs = manifests.flatMap((manifest) => {
    const { config, layers } = read(blobOf(manifest))
    return [manifest, config, ...layers].map(blobOf)
  })
  const work = mkdtempSync(join(folder, 'saved-'))
  const archive = `${work}.tar`
  writeFileSync(join(work, 'index.json'), JSON.stringify({ schemaVersion: 2, manifests }))
  const files = ['-C', work, 'index.json', '-C', registry, 'oci-layout', ...blobs]
  execFileSync('tar', ['-cf', archive, ...files])
  rmSync(work, { recursive: true })
  return archive
}

function copy(archive: string, machine: RealMachine, name: string): void {
  const folder = machine.path(`${machine.dataDir}/agent/images`)
  mkdirSync(folder, { recursive: true })
  copyFileSync(archive, join(folder, name))
}

const copyRelease = ({ folder, version }: RealRelease, machine: RealMachine): void =>
  copy(join(folder, FILES.k3s.images), machine, `k3s-airgap-images-${version}.tar.zst`)

/** The check must then leave out the images of Traefik and Helm. */
const NO_CHARTS = 'disable+: [traefik]\ndisable-helm-controller: true\n'

function installFromArchive(machine: RealMachine): void {
  copyRelease(from, machine)
  if (machine.role === 'server')
    machine.write('/etc/rancher/k3s/config.yaml.d/no-charts.yaml', NO_CHARTS)
}

test(
  'K3s is upgraded from archives, once the agent has the image of CoreDNS too',
  () =>
    withCluster(
      {
        release: from,
        parts: ['sqlite', 'agent'],
        supervise: 'NotInstalled',
        networkAddOns: true,
        registry: 'None',
        beforeStart: installFromArchive,
      },
      async (cluster) => {
        const [server, agent] = [cluster.machine('server-1'), cluster.machine('agent-2')]
        const coreDNS = /^\S*coredns\S*$/m.exec(readFileSync(LIST, 'utf8'))?.[0]
        const needed = await cluster
          .drover('check', '--to', to.version, '--list-images')
          .exitsWith(0)
        expect(needed.trim().split('\n')).toEqual([
          expect.stringMatching(/^docker\.io\/library\/node:/),
          `docker.io/rancher/k3s-upgrade:${toTagForm(to.version)}`,
        ])
        const node = save(NODE_IMAGE)
        for (const machine of cluster.machines) {
          copy(node, machine, 'drover-node.tar')
          copy(join(to.folder, FILES.k3s.upgradeImage), machine, `k3s-upgrade-${to.version}.tar`)
        }
        copyRelease(to, server)
        await cluster.drover('install', '--yes', '--base-image', NODE_IMAGE).exitsWith(0)

        const upgrade = ['upgrade', '--to', to.version, '--images', LIST, '--yes']
        const stalled = cluster.drover(...upgrade)
        await stalled.exitsWith(3)
        expect(stalled.output()).toContain(`agent-2 lacks ${coreDNS}`)
        const nodes = await cluster.list<Node>('nodes')
        expect(nodes.filter(({ spec }) => spec?.unschedulable)).toEqual([])
        await expectRunning(cluster, server, from)

        copyRelease(to, agent)
        await until('the server is claimed', async () => {
          const plan = ['--namespace=system-upgrade', 'get', 'plan', 'server-plan']
          return (
            (await cluster.kubectl(...plan, '-o=jsonpath={.status.nodeCounts.inFlight}')) === '1'
          )
        })
        await cluster.drover(...upgrade).exitsWith(0)
        await expectUpgraded(cluster, to)
        await until('the new CoreDNS is Ready', async () => {
          const pods = await cluster.list<Pod>('pods', '-n=kube-system', '-l=k8s-app=kube-dns')
          return pods.some(
            ({ spec, status }) =>
              isReady(status) && coreDNS?.endsWith(spec?.containers[0]?.image ?? '?'),
          )
        })
      },
    ),
  SCENARIO_MS,
)
