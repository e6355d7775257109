/** A folder with stand-ins for a K3s machine's programs, on which a real shell runs the restore. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect } from '@jest/globals'
import { carry, run } from '../../../support/payload/kit.ts'
import {
  A,
  B,
  BINARY,
  DATA,
  DB,
  type K3sSetup,
  k3sMachine,
  OLD,
} from '../../../unit/payload/k3s-machine.ts'

export const NEW = 'v1.34.1+k3s1'
export const SNAPSHOT = `${DB}/snapshots/before`
export const TOKEN_FILE = `${dirname(DB)}/token`
export const PASSWORD = `it's "%s" #1`
export const TOKEN = `K10abc::server:${PASSWORD}`
export const REJOIN = '/etc/rancher/k3s/config.yaml.d/zz-drover-rejoin.yaml'

let root = ''

export const pathOf = (path: string): string => root + path

/** Moves every absolute path of the machine into the test's folder. */
const moved = (text: string): string =>
  text.replaceAll(/(?<=^|[\s=:'"])\/(?=(?:usr\/l|var|etc|run|srv|opt))/g, `${root}/`)

export function write(path: string, content: string | Uint8Array): void {
  fs.mkdirSync(dirname(pathOf(path)), { recursive: true })
  fs.writeFileSync(pathOf(path), typeof content === 'string' ? moved(content) : content, {
    mode: 0o755,
  })
}

export const read = (path: string): string | undefined =>
  fs.existsSync(pathOf(path))
    ? fs.readFileSync(pathOf(path), 'utf8').replaceAll(root, '')
    : undefined

export const remove = (path: string): void => fs.rmSync(pathOf(path), { recursive: true })

/** `actions` are what the stand-ins were asked to do. */
export function paste(text = '', variables: Readonly<Record<string, string>> = {}) {
  write('/var/actions', '')
  const env = { ...variables, PATH: `${root}/stubs:${root}/usr/local/bin:${process.env['PATH']}` }
  const { status, stdout, stderr } = spawnSync('sh', ['-c', moved(text)], { env, encoding: 'utf8' })
  const actions = (read('/var/actions') ?? '').split('\n').slice(0, -1)
  return { status, actions, said: (stdout + stderr).replaceAll(root, '') }
}

export const launcher = (version: string, hash: string): string => `#!/bin/sh
# ${hash}.tar.zst
[ "$1" = --version ] && echo "\${0##*/} version ${version} (0123abc)" && exit
[ "$2" = --drover-check ] && { grep -sh level=fatal "$K3S_CONFIG_FILE" || echo level=fatal "$2"; } && exit 1
echo reset with ${version} >> /var/actions
printf '%s\\n' "$@" > /var/reset-arguments
env > /var/reset-environment
for last; do :; done
cp "\${last#*=}" /var/restored
`

const SYSTEMCTL = `#!/bin/sh
unit() { cat /etc/systemd/system/"$1".service /usr/local/lib/systemd/system/"$1".service /run/systemd/system/"$1".service.d/* 2>/dev/null; }
case "$1 $3" in
cat*) unit "$2" ;;
'show Environment') unit "$4" | grep ^Environment= ;;
'show EnvironmentFiles') unit "$4" | sed -n 's/^EnvironmentFile=\\(.*\\)/EnvironmentFiles=\\1 (ignore_errors=no)/p' ;;
*) echo "$*" >> /var/actions ;;
esac
`

export function snapshotFor(password: string): Buffer {
  const key = createHash('sha256').update(password).digest('hex').slice(0, 12)
  const pages = Buffer.from(`/bootstrap/${key}`.padEnd(4096, '\0'))
  return Buffer.concat([pages, createHash('sha256').update(pages).digest()])
}

/** Gives each test a server that has been upgraded. */
export function useShellMachine(): void {
  beforeEach(() => {
    root = fs.mkdtempSync(join(tmpdir(), 'drover-rollback-'))
    write('/stubs/systemctl', SYSTEMCTL)
    write('/stubs/rc-service', '#!/bin/sh\necho "rc-service $*" >> /var/actions\n')
    write(
      `${BINARY}-killall.sh`,
      '#!/bin/sh\necho killall >> /var/actions\necho "$K3S_DATA_DIR" > /var/killed\nexit 1\n',
    )
    write(BINARY, launcher(NEW, B))
    write(`${BINARY}.drover-previous`, launcher(OLD, A))
    write(TOKEN_FILE, `${TOKEN}\n`)
    write(SNAPSHOT, snapshotFor(PASSWORD))
    for (const hash of [A, B]) write(`${DATA}/${hash}/bin/cni`, hash)
    write(`${DATA}/cni/own`, 'plugin')
    fs.symlinkSync(pathOf(`${DATA}/${B}`), pathOf(`${DATA}/current`))
    fs.symlinkSync(pathOf(`${DATA}/${B}/bin/cni`), pathOf(`${DATA}/cni/flannel`))
  })
  afterEach(() => fs.rmSync(root, { recursive: true }))
}

/** Runs the payload on a simulated machine, and copies its files into the folder. */
export async function upgradeWithPayload(setup: K3sSetup): Promise<void> {
  const machine = k3sMachine(setup)
  machine.file(SNAPSHOT, '')
  carry(machine, { version: NEW, carries: B }, 'k3s')
  expect((await run(machine)).result.result).toBe('Upgraded')
  const own = machine.names('/var/lib/drover').map((name) => `/var/lib/drover/${name}`)
  for (const path of [...own, '/etc/systemd/system/k3s.service', '/etc/rancher/k3s/config.yaml'])
    write(path, machine.inodeAt(path)?.data ?? '')
}

export function expectOldRelease(): void {
  expect(read(BINARY)).toBe(launcher(OLD, A))
  expect([read(`${DATA}/current/bin/cni`), read(`${DATA}/cni/flannel`)]).toEqual([A, A])
  expect(read(`${DATA}/cni/own`)).toBe('plugin')
}
