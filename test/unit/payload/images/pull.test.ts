/**
 * An RKE2 server gets the images of its new control plane before the restart, so that its etcd is
 * away for seconds.
 */
import { describe, expect, test } from '@jest/globals'
import {
  BINARY,
  carry,
  lastingSteps,
  NEW,
  OLD,
  rke2Machine,
  run,
} from '../../../support/payload/kit.ts'
import { imagesOf, type Machine, program } from '../../../support/payload/machine.ts'
import { archiveOf } from './archive.ts'

const RELEASE = { version: NEW, etcd: 'v3.5.26-k3s1-build20251201' }
const IMAGES = imagesOf(RELEASE)
const FOLDER = '/var/lib/rancher/rke2/agent/images'
const CRICTL =
  '/var/lib/rancher/rke2/bin/crictl --config /var/lib/rancher/rke2/agent/etc/crictl.yaml'

const pulled = (machine: Machine) =>
  machine.state.ran
    .filter((command) => command.startsWith(`${CRICTL} pull `))
    .map((command) => command.slice(`${CRICTL} pull `.length))

/** Returns for how long no etcd ran, in milliseconds. */
function outage(machine: Machine): () => number {
  let [last, away] = [machine.host.clock.mono(), 0]
  machine.state.onTime = () => {
    const now = machine.host.clock.mono()
    if (![...machine.procs.values()].some(({ comm }) => comm === 'etcd')) away += now - last
    last = now
  }
  return () => away
}

test('before the restart, from the registry in force: etcd is away for seconds although a pull takes 45 s', async () => {
  const machine = rke2Machine('server', OLD, undefined, 'registry.example.com/mirror/')
  machine.state.pullMs = 45_000
  const away = outage(machine)
  carry(machine, RELEASE)

  const { result, said } = await run(machine)

  expect(result.result).toBe('Upgraded')
  expect(away()).toBeLessThan(5000)
  const names = [IMAGES.etcd, IMAGES['kube-apiserver'], IMAGES.runtime].map(
    (image) => `registry.example.com/mirror/${image}`,
  )
  expect(pulled(machine)).toEqual(names)
  expect(said).toContain(`pulling ${names[0]}`)
})

test('before the cordon, if there is a prepare container; upgrade then pulls nothing', async () => {
  const machine = rke2Machine('server')
  carry(machine, RELEASE)

  expect((await run(machine, 'prepare')).result.result).toBe('Prepared')
  expect(pulled(machine)).toHaveLength(3)
  expect(lastingSteps(machine)).toEqual([
    `folder ${FOLDER}/runtime.drover-export`,
    'folder /var/lib/rancher/rke2/server/db/snapshots',
  ])
  expect((await run(machine)).result.result).toBe('Upgraded')
  expect(pulled(machine)).toHaveLength(3)
})

test('a server without etcd does not need the image of etcd', async () => {
  const machine = rke2Machine('server', OLD, ['kube-apiserver'])
  machine.state.missing = [`index.docker.io/${IMAGES.etcd}`]
  carry(machine, RELEASE)
  expect((await run(machine)).result.result).toBe('Upgraded')
  expect(pulled(machine)).toEqual(
    [IMAGES['kube-apiserver'], IMAGES.runtime].map((image) => `index.docker.io/${image}`),
  )
})

test('nothing is pulled for a static pod that runs an image of another repository', async () => {
  const machine = rke2Machine('server')
  const path = '/var/lib/rancher/rke2/agent/pod-manifests/etcd.yaml'
  const manifest = machine.host.machine.text(path) ?? ''
  machine.file(path, manifest.replace('rancher/hardened-etcd', 'own/etcd'))
  carry(machine, RELEASE)
  expect((await run(machine, 'prepare')).result.result).toBe('Prepared')
  expect(pulled(machine)).toEqual(
    [IMAGES['kube-apiserver'], IMAGES.runtime].map((image) => `index.docker.io/${image}`),
  )
})

describe('an agent that has downloaded its runtime image', () => {
  const agent = (): Machine => {
    const machine = rke2Machine()
    machine.file(
      `${FOLDER}/runtime-image.txt`,
      `registry.example.com/mirror/${imagesOf({ version: OLD }).runtime}\n`,
    )
    carry(machine, RELEASE)
    return machine
  }

  test('pulls only the new runtime image, from the same registry', async () => {
    const machine = agent()
    expect((await run(machine, 'prepare')).result.result).toBe('Prepared')
    expect(pulled(machine)).toEqual([`registry.example.com/mirror/${IMAGES.runtime}`])
  })

  test('is upgraded without running tools that another user can change', async () => {
    const machine = agent()
    machine.folder('/var/lib/rancher/rke2/bin')
    machine.state.access.set('/var/lib/rancher/rke2/bin', { user: 1000, group: 0, mode: 0o755 })

    const { result, said } = await run(machine)

    expect(result.result).toBe('Upgraded')
    expect(
      machine.state.ran.filter((command) => command.startsWith('/var/lib/rancher/rke2/bin/')),
    ).toEqual([])
    expect(said).toContainEqual(
      expect.stringMatching(
        /^cannot pull images before the restart: .* can be changed by user 1000/,
      ),
    )
  })
})

describe('an image that the registry does not have', () => {
  const image = `index.docker.io/${IMAGES['kube-apiserver']}`
  const lacking = (machine = rke2Machine('server')): Machine => {
    machine.state.missing = [image]
    carry(machine, RELEASE)
    return machine
  }

  test.each(['prepare', 'upgrade'] as const)(
    '%s refuses, and nothing is changed',
    async (command) => {
      const machine = lacking()

      const { code, result } = await run(machine, command)

      expect(result).toMatchObject({
        result: 'ImageMissing',
        final: true,
        message: expect.stringContaining(`does not have ${image}`),
      })
      expect(code).toBe(31)
      expect(command === 'prepare' ? lastingSteps(machine) : machine.state.steps).toEqual([])
      expect(machine.inodeAt(BINARY)?.data).toBe(program({ version: OLD }))
    },
  )

  test.each([
    [
      'an archive on the machine may have it',
      `${FOLDER}/rke2-images.linux-amd64.tar.zst`,
      'images',
    ],
    [
      'the settings name another registry by now',
      '/etc/rancher/rke2/config.yaml.d/1.yaml',
      'system-default-registry: registry.example.com\n',
    ],
  ])('%s: it goes on', async (_, path, text) => {
    const machine = lacking()
    machine.file(path, text)

    const { said } = await run(machine)

    expect(said).toContainEqual(
      expect.stringMatching(/^cannot pull .*hardened-kubernetes.*: .*not found$/),
    )
    expect(machine.state.steps).toContain('systemctl restart')
  })

  test('the archive of the installed release does not have it', async () => {
    const machine = lacking()
    machine.file(`${FOLDER}/rke2-images.linux-amd64.tar`, archiveOf('rancher/hardened-etcd:old'))
    expect((await run(machine)).result.result).toBe('ImageMissing')
  })

  test('an archive of an earlier upgrade does not have it', async () => {
    const machine = lacking()
    machine.file(`${FOLDER}/rke2-images.linux-amd64.drover-v1.33.4-rke2r1.tar.zst`, 'old images')
    expect((await run(machine)).result.result).toBe('ImageMissing')
  })
})

describe('it goes on and says why', () => {
  test('the pull takes too long', async () => {
    const machine = rke2Machine('server')
    machine.state.pullMs = 300_000
    machine.state.onTime = () => {
      machine.state.pullMs = 0
    }
    carry(machine, RELEASE)

    const { result, said } = await run(machine)

    expect(said).toContainEqual(
      expect.stringMatching(
        /^cannot pull .*hardened-etcd.*: pulling the images took longer than 240 s/,
      ),
    )
    expect(result.result).toBe('Upgraded')
  })

  test('the registry does not answer', async () => {
    const machine = rke2Machine('server')
    machine.state.programs.set(`${CRICTL} pull`, {
      code: 1,
      stdout: '',
      stderr: 'E1 remote_image.go\nFATA[0030] pulling image: i/o timeout\n',
    })
    carry(machine, RELEASE)

    const { result, said } = await run(machine)

    expect(said).toContainEqual(
      expect.stringMatching(/^cannot pull .*: FATA\[0030\] pulling image: i\/o timeout$/),
    )
    expect(result.result).toBe('Upgraded')
  })
})

test('stopped from outside while it pulls: nothing is changed afterwards', async () => {
  const machine = rke2Machine('server')
  const stop = new AbortController()
  machine.state.programs.set(`${CRICTL} pull`, { code: 0, stdout: '', effect: () => stop.abort() })
  carry(machine, RELEASE)
  expect((await run(machine, 'upgrade', {}, stop.signal)).result.result).toBe('Interrupted')
  expect(machine.state.steps).toEqual([])
})

test('nothing is pulled if the registry is unknown, or if the upgrade image contains the images', async () => {
  const [agent, server, carried] = [rke2Machine(), rke2Machine('server'), rke2Machine('server')]
  for (const machine of [agent, server]) carry(machine, RELEASE)
  carry(carried, RELEASE, 'rke2', { 'rke2-images.linux-amd64.tar.zst': 'new images' })
  for (const machine of [agent, server, carried])
    expect((await run(machine)).result.result).toBe('Upgraded')
  expect([agent, server, carried].map((machine) => pulled(machine).length)).toEqual([0, 3, 0])
})

describe("kube-proxy's image", () => {
  const MIRROR = 'registry.example.com'
  const image = `${MIRROR}/${IMAGES['kube-apiserver']}`
  const runtime = `${MIRROR}/${IMAGES.runtime}`
  const SAME = `system-default-registry: ${MIRROR}\n`

  function withProxy(role: 'agent' | 'server', config = ''): Machine {
    const pods = role === 'agent' ? (['kube-proxy'] as const) : (['etcd', 'kube-proxy'] as const)
    const machine = rke2Machine(role, OLD, pods, `${MIRROR}/`)
    machine.file('/etc/rancher/rke2/config.yaml', config)
    carry(machine, { version: NEW })
    return machine
  }

  test.each([
    ['agent', '', [image, runtime]],
    ['server', '', [image, runtime]],
    ['agent', 'disable-kube-proxy: true', [image, runtime]],
    ['server', 'disable-kube-proxy: true', [runtime]],
    ['server', 'kube-proxy-image: own/proxy:1', [runtime]],
    ['agent', 'kube-proxy-image: own/proxy:1', []],
    ['agent', 'runtime-image: own/runtime:1', [image]],
  ] as const)('%s with %j pulls %j', async (role, config, names) => {
    const machine = withProxy(role, config)
    expect((await run(machine, 'prepare')).result.result).toBe('Prepared')
    expect(pulled(machine)).toEqual(names)
  })

  test.each([
    ['agent', '', 'ImageMissing'],
    ['agent', SAME, 'ImageMissing'],
    ['agent', 'system-default-registry: other.example.com', 'Prepared'],
    ['server', SAME, 'ImageMissing'],
    ['server', `${SAME}etcd-image: own/etcd:1`, 'ImageMissing'],
    ['server', '', 'Prepared'],
  ] as const)('is not in the registry: %s with %j gives %s', async (role, config, expected) => {
    const machine = withProxy(role, config)
    machine.state.missing = [image]
    expect((await run(machine, 'prepare')).result.result).toBe(expected)
  })

  test('may come from an archive', async () => {
    const machine = withProxy('agent')
    machine.state.missing = [image]
    machine.file(`${FOLDER}/rke2-images.linux-amd64.tar`, archiveOf(image))
    expect((await run(machine, 'prepare')).result.result).toBe('Prepared')
  })

  test('must be at hand for a rollback', async () => {
    const machine = rke2Machine('agent', NEW, ['kube-proxy'])
    machine.state.programs.set(`${CRICTL} pull`, { code: 1, stdout: '', stderr: 'i/o timeout' })
    carry(machine, { version: OLD })
    const { result } = await run(machine, 'prepare', { rollbackFrom: NEW })
    expect(result.message).toMatch(/^the older release needs \S+hardened-kubernetes/)
  })
})

test('a server with its own image of the API server does not need that of the release', async () => {
  const machine = rke2Machine('server')
  machine.state.missing = [`index.docker.io/${IMAGES['kube-apiserver']}`]
  machine.file('/etc/rancher/rke2/config.yaml', 'kube-apiserver-image: own/kubernetes:1\n')
  carry(machine, RELEASE)
  expect((await run(machine, 'prepare')).result.result).toBe('Prepared')
})
